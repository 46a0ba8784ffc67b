// Reads which sockets and servers keep this process running.

export interface ActiveHandle {
  readonly listening?: boolean;
  readonly remotePort?: number;
  readonly bytesWritten?: number;
}

export function findHandles(): readonly ActiveHandle[] | null {
  return (process as { _getActiveHandles?: () => readonly ActiveHandle[] })._getActiveHandles?.() ?? null;
}

export function hasServer(): boolean {
  // A worker of a cluster lives on its channel to the primary.
  if (process.connected && process.listenerCount('disconnect') > 0) return true;
  return findHandles()?.some(({ listening }) => listening === true) ?? true;
}
