// A sample app: it answers the calls of its schedules. The first report fails, and then each third one.
const http = require('http');

let reports = 0;
const routes = {
  '/migrate': () => 200,
  '/restock': () => 200,
  '/report': () => (reports++ % 3 === 0 ? 500 : 200),
  '/clean-up': async () => {
    await new Promise(resolve => setTimeout(resolve, 3000));
    return 200;
  },
};

const server = http.createServer(async (request, response) => {
  const status = (await routes[request.url]?.()) ?? 404;
  // `cabloy dev` would print the body of a success in a second line.
  response.writeHead(status).end(status === 500 ? 'the printer has no paper' : '');
});
module.exports = server.listen(7012, '127.0.0.1');
