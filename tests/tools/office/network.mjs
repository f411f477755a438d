// The network of an office, on the loopback of a namespace: name server, proxy, private authority, Redis and a robot.

import { execFileSync, spawn } from 'node:child_process';
import dgram from 'node:dgram';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import net from 'node:net';

/** Paths that have reached the app or the robot. */
export const arrived = new Set();

execFileSync('sh', ['-ec', `
  ip link set lo up
  printf 'nameserver 127.0.0.1\\nsearch slow.test\\noptions ndots:2\\n' >resolv.conf
  mount --bind resolv.conf /etc/resolv.conf
  issue() {
    name=$1; shift
    $clock openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout $name.key -out $name.crt \\
      -subj /CN=$name -addext 'subjectAltName=DNS:*.office.test,DNS:robot.abroad.test,IP:127.0.0.1' "$@"
  }
  issue ca; issue self
  issue signed -CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE
  clock='faketime 2001-01-01'; issue expired`], { stdio: 'pipe' });

// Each name under office.test is this machine. The first address of "two" is closed.
const names = dgram.createSocket('udp4').bind(53, '127.0.0.1');
await once(names, 'listening');
names.on('message', (query, from) => {
  const end = query.indexOf(0, 12);
  const name = query.toString('latin1', 13, end).replace(/[^\w-]/g, '.');
  const isKnown = name.endsWith('office.test');
  const hosts = isKnown && query[end + 2] === 1 ? (name.startsWith('two.') ? [2, 1] : [1]) : [];
  const head = [query[0], query[1], 0x81, isKnown ? 0x80 : 0x83, 0, 1, 0, hosts.length, 0, 0, 0, 0];
  const records = hosts.flatMap(host => [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 9, 0, 4, 127, 0, 0, host]);
  const answer = Buffer.from([...head, ...query.subarray(12, end + 5), ...records]);
  setTimeout(() => names.send(answer, from.port, from.address), name.includes('slow.') ? 2500 : 0);
});

function join(near, ...place) {
  const far = net.connect(...place).on('error', () => near.destroy());
  near.on('error', () => far.destroy()).pipe(far).pipe(near);
}
net.createServer(near => join(near, 'api.sock')).listen(6443, '127.0.0.1');

const LOGIN = `Basic ${btoa('me:se@same')}`;
function robot(request, response) {
  const { pathname, search } = new URL(request.url, 'http://robot');
  const isIn = search !== '?login' || request.headers.authorization === LOGIN;
  if (isIn) arrived.add(pathname);
  response.writeHead(isIn ? 200 : 401).end('{}');
}
const pair = name => ({ key: readFileSync(`${name}.key`), cert: readFileSync(`${name}.crt`) });
http.createServer(robot).listen(80, '127.0.0.1');
https.createServer(pair('signed'), robot).listen(443, '127.0.0.1');
https.createServer({ ...pair('self'), maxVersion: 'TLSv1.2' }, robot).listen(444, '127.0.0.1');

// Only the proxy knows the names under abroad.test.
const proxy = http.createServer(robot).listen(3128, '127.0.0.1');
proxy.on('connect', (request, near) => {
  if (request.headers['proxy-authorization'] !== LOGIN) return near.end('HTTP/1.1 407 Login\r\n\r\n');
  near.write('HTTP/1.1 200 OK\r\n\r\n');
  return join(near, Number(request.url.split(':')[1]), '127.0.0.1');
});

const tls = (port, name, clients = 'no') =>
  `port 0\ntls-port ${port}\ntls-cert-file ${name}.crt\ntls-key-file ${name}.key\ntls-ca-cert-file ca.crt\ntls-auth-clients ${clients}`;
const servers = [
  ['user me on >se@same ~* &* +@all'],
  [tls(6380, 'signed')],
  [tls(6381, 'signed', 'yes')],
  [tls(6382, 'self')],
  [tls(6383, 'expired')],
  ['sentinel monitor main 127.0.0.1 6379 1', '--sentinel'],
];
for (const [index, [settings, ...flags]] of servers.entries()) {
  writeFileSync(`${index}.conf`, `bind 127.0.0.1\n${settings}\n`);
  spawn('redis-server', [`${index}.conf`, ...flags], { stdio: 'ignore' });
}
// A provider whose list of addresses lacks ours.
const provider = net
  .createServer(near => near.on('error', () => {}).once('data', () => near.end('-ERR illegal address\r\n')))
  .listen(6384, '127.0.0.1');
await once(provider, 'listening');
