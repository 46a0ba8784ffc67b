// The runtime has no listener for a signal: with one, SIGTERM cannot end a busy process. These functions remain because
// earlier releases export them.

/** Does nothing. */
export function watchSignals(): void {
  // A stop costs a few duplicates instead. A service with a shutdown of its own closes its pool, which waits for sends.
}

/** Does nothing. */
export const setStopping: (value: boolean) => void = watchSignals;

/** Always false. */
export function isStopping(): boolean {
  return false;
}

/** Always false. */
export const isBeingKilled: () => boolean = isStopping;

/** Only waits for `kill`. */
export function stopSendsDuring(kill: Promise<void>): Promise<void> {
  return kill;
}

/** Resolves at once. */
export const waitForKill: (unsent: readonly { readonly id: string }[]) => Promise<void> = () => Promise.resolve();
