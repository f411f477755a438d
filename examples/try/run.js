// Starts the sample app, and then the command in the arguments with `--port` of that app. Both end together.
const { spawn } = require('node:child_process');

// The sample has no types, and the type checker would follow a literal path.
/** @type {import('node:http').Server} */
const server = require(`${__dirname}/app.js`);

const [program, ...args] = process.argv.slice(2);

// If another program has the usual port, such as a second `make try`, the agents must not call that one.
server.once('error', () => server.listen(0, '127.0.0.1'));

server.once('listening', () => {
  const { port } = /** @type {import('node:net').AddressInfo} */ (server.address());
  const command = spawn(program, [...args, '--port', String(port)], { stdio: 'inherit' });
  command.on('exit', code => process.exit(code ?? 1));
  // The app keeps answering until the agents have finished their calls.
  process.on('SIGINT', () => command.kill('SIGINT'));
  process.on('SIGTERM', () => command.kill('SIGTERM'));
});
