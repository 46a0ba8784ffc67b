import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { onTestFinished } from 'vitest';

/** Connects a socket to a peer that calls `look` at its first bytes. `seen` is that result, or 'closed' if none came. */
export async function connectPeer(look) {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const socket = connect(server.address().port, '127.0.0.1');
  const [[peer]] = await Promise.all([once(server, 'connection'), once(socket, 'connect')]);
  onTestFinished(() => void [socket.destroy(), peer.destroy(), server.close()]);
  const seen = new Promise((resolve) => {
    peer.once('data', (bytes) => resolve(look(String(bytes))));
    peer.on('error', () => resolve('closed')).on('close', () => resolve('closed'));
  });
  return { socket, seen };
}
