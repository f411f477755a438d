// An app that answers each call at once.
//   node app.js PORT
'use strict';
const runs = require('./runs');

const [port] = process.argv.slice(2).map(Number);
runs.serve(port, (request, response) => {
  runs.ran(Date.parse(request.headers['ce-time']));
  response.end();
});
