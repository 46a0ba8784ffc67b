// Tells a service from a script, which recovery must not keep from ending.

import { findHandles, hasServer } from '../../common/active-handles.js';
import type { ActiveHandle } from '../../common/active-handles.js';

export { hasServer };

/** The remote ports that are known not to be the database's. */
const otherPorts = new Set<number | undefined>();

function findSockets(): readonly ActiveHandle[] {
  return (findHandles() ?? []).filter(({ remotePort }) => remotePort !== undefined);
}

export function hasConnection(): boolean {
  return findSockets().length > 0;
}

/**
 * Whether something besides the database keeps this process running: a server, or a connection to something else. A script
 * without one may rely on its pool to close idle connections, and frequent polls would keep those open forever.
 */
export function hasOtherWork(): boolean {
  const ports = new Set(findSockets().map(({ remotePort }) => remotePort));
  return ports.size > 1 || Array.from(ports).some((port) => otherPorts.has(port)) || hasServer();
}

/**
 * Runs a query, and records the ports to which nothing was written meanwhile. The only connection that a process shows may
 * be its broker's: Prisma's engine hides those to the database, and a Unix socket has no port.
 */
export async function learnPorts<T>(query: () => Promise<T>): Promise<T> {
  if (hasServer()) return query();
  const before = new Map(findSockets().map((socket) => [socket, socket.bytesWritten] as const));
  const result = await query();
  const sockets = findSockets();
  const used = sockets.filter((socket) => before.get(socket) !== socket.bytesWritten).map((each) => each.remotePort);
  for (const { remotePort } of sockets) if (!used.includes(remotePort)) otherPorts.add(remotePort);
  return result;
}
