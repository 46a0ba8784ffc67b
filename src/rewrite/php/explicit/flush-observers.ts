import { refuse } from '../../engine/refusal.js';
import type { PhpCode } from '../reading/trace/code.js';
import { findFlushObserver } from '../reading/trace/observing-bundles.js';

/** Refuses a transaction around a flush that a package reports to others, which it would then do before the commit. */
export function guardFlushObserver(code: PhpCode): void {
  const observer = findFlushObserver(code);
  if (observer !== null)
    refuse(
      'hook',
      `A listener of ${observer} tells other systems of each flush, and would do so before the commit. Leave out '--form explicit'.`,
    );
}
