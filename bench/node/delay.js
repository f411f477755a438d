// Makes Redis servers distant. Port 7001 leads to the first, 7002 to the second, and so on.
//   node delay.js MILLISECONDS-EACH-WAY HOST…
'use strict';
const net = require('net');

const [delay, ...hosts] = process.argv.slice(2);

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

hosts.forEach((host, index) =>
  net
    .createServer(client => {
      const server = net.connect(6379, host);
      forward(client, server);
      forward(server, client);
    })
    .listen(7001 + index),
);
