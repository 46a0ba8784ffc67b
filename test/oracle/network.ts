import { once } from 'node:events';
import { connect, createServer } from 'node:net';

const server = createServer((socket) => socket.on('error', () => undefined).resume());
await once(server.listen(0, '127.0.0.1').unref(), 'listening');

/** Resolves when a byte has left through a real socket. So the runtime can hold a stand-in's call like a client's. */
export function leaveProcess(): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = connect(server.address().port, '127.0.0.1').on('error', reject);
    socket.write('.', (error) => (error ? reject(error) : resolve(void socket.end())));
  });
}
