interface ActiveHandle {
  readonly listening?: boolean;
  readonly remotePort?: number;
}

/**
 * Whether something besides the database keeps this process running: a server, or a connection to a second port. A script
 * without one may rely on its pool to close idle connections, and frequent polls would keep those open for ever.
 */
export function hasOtherWork(): boolean {
  const { _getActiveHandles: getHandles } = process as { _getActiveHandles?: () => readonly ActiveHandle[] };
  // A worker of a cluster lives on its channel to the primary.
  if (getHandles === undefined || (process.connected && process.listenerCount('disconnect') > 0)) return true;
  const handles: readonly ActiveHandle[] = getHandles.call(process);
  const ports = new Set(handles.map(({ remotePort }) => remotePort).filter((port) => port !== undefined));
  return ports.size > 1 || handles.some(({ listening }) => listening === true);
}
