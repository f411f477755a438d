// Runs `cabloy` through an API server whose pod proxy reaches nothing, as behind a network policy.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import net from 'node:net';

const proxy = spawn('kubectl', ['proxy', '--port=0']);
const port = Number(String(await once(proxy.stdout, 'data')).split(':').at(-1));
const front = net.createServer(near => {
  const far = net.connect(port, '127.0.0.1').on('error', () => near.destroy());
  near.on('error', () => far.destroy()).on('data', data => (data.includes('/proxy/') ? near.destroy() : far.write(data)));
  far.pipe(near);
});
await once(front.listen(0, '127.0.0.1'), 'listening');
const [program, ...args] = process.argv.slice(2);
const command = spawn(program, [...args, `--server=http://127.0.0.1:${front.address().port}`], { stdio: 'inherit' });
const [code] = await once(command, 'exit');
proxy.kill();
process.exit(code);
