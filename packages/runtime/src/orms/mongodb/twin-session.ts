// Earlier releases ran a transaction of the code on a second session, the twin, and export these from here.
export { watchSessions, written } from './scope-sessions.js';
export type { SessionConnection } from './scope-sessions.js';

/** Returns null: a transaction of the code runs on the code's own session. */
export function twinOf(): null {
  return null;
}
