import { openFrame } from '../../packages/runtime/src/core/state/frames.js';

/** Has the running scope send its messages with their ids, which in a test it does only after a write. */
export function countWrite(): void {
  const frame = openFrame();
  if (frame !== null) frame.scope.transaction.writes += 1;
}
