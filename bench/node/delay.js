// Makes Redis servers distant. Each route names where this program listens, and then the server.
//   node delay.js MILLISECONDS-EACH-WAY ADDRESS:PORT:HOST:PORT…
'use strict';
const net = require('net');

const [delay, ...routes] = process.argv.slice(2);

/**
 * Passes on everything that one socket receives, and its end, after the delay.
 * @param {net.Socket} from
 * @param {net.Socket} to
 */
function forward(from, to) {
  from.setNoDelay();
  from.on('data', data => setTimeout(() => to.write(data), Number(delay)));
  from.on('close', () => setTimeout(() => to.destroy(), Number(delay)));
  from.on('error', () => from.destroy());
}

for (const route of routes) {
  const [address, port, host, serverPort] = route.split(':');
  net
    .createServer(client => {
      const server = net.connect(Number(serverPort), host);
      forward(client, server);
      forward(server, client);
    })
    .listen(Number(port), address);
}
