// A way to a server on this machine that takes time, and can be cut.
import { once } from 'node:events';
import { connect, createServer } from 'node:net';

/** Listens on `port`, and passes everything on to `findTarget()` and back, in `roundTripMs` together. While it is cut, it refuses connections. */
export async function openLink(port, findTarget, roundTripMs) {
  const sockets = new Set();
  const pass = (from, to, delayMs) => {
    sockets.add(from);
    // Timers of one duration fire in their order.
    from.on('data', (chunk) => setTimeout(() => to.write(chunk), delayMs));
    from.on('error', () => undefined);
    from.on('close', () => setTimeout(() => (sockets.delete(from), to.end()), delayMs));
  };
  const server = createServer({ noDelay: true }, (near) => {
    const far = connect({ port: findTarget(), host: '127.0.0.1', noDelay: true });
    pass(near, far, Math.ceil(roundTripMs / 2));
    pass(far, near, Math.floor(roundTripMs / 2));
  });
  const link = {
    mend: () => once(server.listen(port, '127.0.0.1'), 'listening'),
    cut() {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
  await link.mend();
  return link;
}
