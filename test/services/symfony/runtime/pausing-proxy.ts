import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';

export interface PausingProxy {
  /** The server's address, with the proxy's port. */
  readonly url: string;
  /** How many connections were opened during a pause. */
  connections(): number;
  /** Goes on accepting connections and bytes, and passes nothing on. */
  pause(): void;
  pauseAtNextConnection(): Promise<void>;
  resume(): void;
}

/** A proxy behind which a server falls silent, and loses nothing. It closes when the test ends. */
export async function pausingProxy(serverUrl: string): Promise<PausingProxy> {
  const { host, hostname, port } = new URL(serverUrl);
  const sockets: Socket[] = [];
  let connections = 0;
  let held: (() => unknown)[] | null = null;
  const pass = (step: () => unknown): unknown => (held === null ? step() : held.push(step));
  const pause = (): void => void (held ??= []);
  const server = createServer({ noDelay: true }, (client) => {
    const upstream = connect({ host: hostname, port: Number(port), noDelay: true });
    if (held !== null) connections += 1;
    for (const [from, to] of [
      [client, upstream],
      [upstream, client],
    ] as const) {
      sockets.push(from);
      from.on('data', (chunk) => pass(() => to.write(chunk)));
      from.on('close', () => pass(() => to.end())).on('error', () => undefined);
    }
  }).listen(0, '127.0.0.1');
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  await once(server, 'listening');
  return {
    url: serverUrl.replace(host, `127.0.0.1:${(server.address() as AddressInfo).port}`),
    connections: () => connections,
    pause,
    pauseAtNextConnection: () =>
      new Promise((resolve) => server.prependOnceListener('connection', () => resolve(pause()))),
    resume() {
      const steps = held ?? [];
      held = null;
      for (const step of steps) step();
    },
  };
}
