import { once } from 'node:events';
import { connect } from 'node:net';

/** All releases share one build, so a variable stands for the `fileVersion` that a developer would raise. */
export const fileVersion = Number(process.env.FILE_VERSION ?? 1);

/** Appends a `Call` to the log of tests/src/testbed.rs. It uses no Redis client, because the preload would move that. */
export async function record(path: string, event: 'start' | 'end', more: { key?: string; tick?: Date } = {}) {
  const call = { at: Date.now(), pod: process.env.HOSTNAME, version: String(fileVersion), signed: false, path, event, ...more };
  const socket = connect(6379, process.env.AUDIT_HOST ?? 'audit');
  socket.write(`RPUSH calls '${JSON.stringify(call)}'\r\n`);
  await once(socket, 'data');
  socket.end();
}

/** Records a tick of a native schedule. The id of its job ends with the time at which it was due. */
export async function recordTick(schedule: string, tenant: string, job: { id: string }) {
  await record(`/${schedule}/${tenant}`, 'end', { tick: new Date(Number(job.id.split(':').pop())) });
}
