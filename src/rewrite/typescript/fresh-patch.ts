/** Keeps a rewrite from writing a patch that `check` would reject. */
import type { Reason } from '../../core/outcome.js';
import type { RewriteInput } from '../engine/context.js';
import { recheckEach, type FaultCause } from '../engine/scope-faults.js';
import type { Promised } from '../engine/verification.js';
import { recheckEvents } from './explicit/by-hand/recheck.js';
import { recheckExplicitForm } from './explicit/recheck.js';
import { recheckNodeHandler } from './scope/recheck.js';

/** `check` only warns of these. */
const DOUBTS: readonly FaultCause[] = ['unknown-wait', 'unknown-client', 'not-planned'];

/** Applies the tests of `check` to a handler's first patch. `after` is the project with that patch. */
export function checkFreshPatch(promised: Promised, after: RewriteInput): readonly Reason[] {
  if (promised.kind !== 'handler' || promised.stage !== 'dual-publish') return [];
  if (promised.findings.some(({ stage, event }) => stage !== 'legacy' || event !== undefined)) return [];
  const [given] = promised.findings;
  const own = after.analysis.result.findings.filter(
    ({ handler }) => handler.file === given?.handler.file && handler.name === given.handler.name,
  );
  const stored = own.filter(({ event }) => event !== undefined);
  const scoped = own.filter(({ statedProtection }) => statedProtection !== undefined);
  const fault = [
    ...recheckEach(after, stored, recheckExplicitForm),
    ...recheckEach(after, stored, recheckEvents),
    ...recheckEach(after, scoped, recheckNodeHandler),
  ].find(({ cause }) => !DOUBTS.includes(cause));
  if (fault === undefined) return [];
  const message = `'check' would reject this patch (${fault.cause}): ${fault.problem ?? fault.culprit.description}`;
  return [{ code: 'scan-differs', message }];
}
