// Decides whether a scope of one write may keep the caller's write uncommitted. If not, it still stores its messages.
import { installHooks } from '../../output/install.js';
import type { Frame } from '../../core/state/scope.js';

export function mayHoldWrite(frame: Frame | null, messageCount: number): boolean {
  if (frame?.options.sendFirst === true) return false;
  if (frame?.level?.unheldAt === messageCount) return false;
  if (!installHooks() && needsHooks(frame)) return false;
  return frame?.options.holds === undefined;
}

/** True if a level may make calls that its rewrite could not follow. A stated gap does not tell. */
function needsHooks(frame: Frame | null): boolean {
  if (frame === null) return false;
  const { protection } = frame.options;
  const stated: readonly unknown[] = typeof protection === 'object' ? Object.values(protection) : [protection];
  return protection === 'gap' || stated.includes('conditional') || needsHooks(frame.parent);
}
