// The users of the code that is not rewritten. Each resolves once it has been served.
import type { EventEmitter } from 'node:events';
import { ignore, type Twin } from './twin.js';

export const BYSTANDERS: Readonly<Record<string, (twin: Twin, id: string) => Promise<unknown>>> = {
  'the health check': (twin) => twin.post('health'),
  'a request of HTTP/2': (twin) => twin.post('health', {}, { isHttp2: true }),
  'a call of the partner': (twin) => twin.post('partner'),
  'a read of the cache': (twin) => twin.post('cache'),
  'a read of another table': (twin) => twin.post('parts'),
  'a write in the limiter': (twin, id) => twin.post('limited', { id }),
  'background work': (twin, id) => twin.post('chore', { id }).then(() => twin.waitFor(`broadcast ${id}`)),
  'the event stream': (twin, id) => twin.post('stream', { id }).then(() => twin.waitFor(`data: ${id}`)),
  'the WebSocket': async (twin, id) => {
    await new Promise((resolve, reject) => twin.socket.send(id, (error) => (error ? reject(error) : resolve(id))));
    await twin.waitFor(`broadcast ${id}`);
  },
  'the other consumer': (twin, id) => {
    twin.send('pings', { id });
    return twin.waitFor(`message ${id}`);
  },
  'an upload that its client cuts': async (twin, id) => {
    const upload = twin.request(`upload/${id}`);
    upload.write('part');
    await twin.waitFor(`broadcast begun-${id}`);
    upload.destroy();
    await twin.waitFor(`broadcast ${id}`);
  },
  'an upload that the service cuts': (twin) => {
    const upload = twin.request('too-large');
    return sendUntilClosed(upload, () => upload.write('part'));
  },
  'a WebSocket that the service ends': async (twin) => {
    const socket = await twin.openSocket();
    await sendUntilClosed(socket, () => socket.send('kick', ignore));
  },
};

async function sendUntilClosed(connection: EventEmitter, send: () => unknown): Promise<void> {
  const timer = setInterval(send, 2);
  await new Promise((resolve) => connection.on('close', resolve));
  clearInterval(timer);
}
