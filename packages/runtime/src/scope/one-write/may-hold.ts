// Decides whether a scope of one write may keep the caller's write uncommitted. If not, it still stores its messages.
import { propertyOf } from '../../common/reflection.js';
import { settings } from '../../common/settings.js';
import { installHooks } from '../../output/install.js';
import type { Frame } from '../../core/state/scope.js';

/** Patches of 0.9 count on all output being held. `update` mends them, and then raises the package's `minVersion`. */
export const needsUpdate = String(propertyOf(settings, 'minVersion')).startsWith('0.9.');

export function mayHoldWrite(frame: Frame | null, messageCount: number): boolean {
  if (needsUpdate || isUnmarked(frame) || frame?.options.sendFirst === true) return false;
  if (frame?.level?.unheldAt === messageCount) return false;
  if (!installHooks() && needsHooks(frame)) return false;
  const holds = frame?.options.holds;
  return holds === undefined || (holds === 'until-send' && messageCount === 0);
}

/** True outside `holdWrites`, in a scope that has `holdsOnly`. */
export function isUnmarked(frame: Frame | null): boolean {
  return frame?.options.holdsOnly !== undefined && frame.isMarked !== true;
}

/** True if a level may make calls that its rewrite could not follow. A stated gap does not tell. */
function needsHooks(frame: Frame | null): boolean {
  if (frame === null) return false;
  const { protection } = frame.options;
  const stated: readonly unknown[] = typeof protection === 'object' ? Object.values(protection) : [protection];
  return protection === 'gap' || stated.includes('conditional') || needsHooks(frame.parent);
}
