import { once } from 'node:events';
import { connect, createServer } from 'node:net';

/** Resolves to the port of a proxy that delays each answer of a server by 1 ms. */
export async function startNetwork({ hostname: host, port }) {
  const network = createServer({ noDelay: true }, (near) => {
    const far = connect({ host, port, noDelay: true });
    near.pipe(far).on('data', (bytes) => setTimeout(() => near.write(bytes), 1));
    for (const socket of [near, far]) socket.on('error', () => [near.destroy(), far.destroy()]);
  });
  await once(network.listen(0, '127.0.0.1'), 'listening');
  return network.address().port;
}
