/** Refuses a handler whose scopes would store rows that never deliver an event, or store them beside its transaction. */
import type { Write } from '../../../core/finding.js';
import { isWithin } from '../../../core/place.js';
import type { ts } from '../../../core/typescript.js';
import type { HandlerFindings } from '../../engine/codemod.js';
import { describeUseless } from '../../engine/questions/protection.js';
import type { Verdict } from '../../engine/verdict.js';
import { describe, isUnder, isWrite, levelsOf, rangeOf, type PublishStep } from '../reading/code/steps.js';
import type { OneWriteScope } from './capture.js';
import { hasOuterTransaction } from './draft.js';
import { isGapByPrecaution } from './obstacles.js';
import type { Part } from './regions.js';

/**
 * Refuses scopes that would save no event: with a gap a crash loses it, and with `withdraw` an outage does. A gap that is
 * only a precaution is left to the owner's answer.
 */
export function refuseUseless(
  parts: readonly Part[],
  scopes: readonly OneWriteScope[],
  cause: string | null,
  verdict: Verdict,
): void {
  const withdrawals = scopes.flatMap(({ failedSend }) => ('cause' in failedSend ? failedSend.cause : []));
  const protectsAny = parts.some(({ protections }) => [...protections.values()].some((each) => each !== 'gap'));
  const [withdrawal] = withdrawals;
  const [send] = parts.flatMap(({ draft }) => draft.sends);
  if (withdrawal === undefined || send === undefined) return;
  const recoversAny = withdrawals.length < scopes.length;
  if (recoversAny || protectsAny || parts.some(({ draft, rejected = draft }) => isGapByPrecaution(rejected))) return;
  const call = parts.flatMap(({ gaps }) => gaps).find((gap) => gap.cause === null && gap.isCertain);
  const publish = describe(findMovableCall(parts, send.step));
  let gap = cause ?? '';
  let move = `Move ${publish} to directly after the commit of its write.`;
  if (call !== undefined) {
    gap = `The write has to commit before ${describe(call.node)}.`;
    move =
      'Move that call before the write, or after the publish. Or move it and the publish into one function with plain arguments, whose call can be stored if it may run twice.';
  }
  verdict.refuse('nothing-to-protect', describeUseless(gap, withdrawal, move));
}

/** Returns the outermost call that leads to a publish and to no write. Moving a write out of its transaction would make a dual write. */
function findMovableCall(parts: readonly Part[], publish: PublishStep): ts.Node {
  const writes = parts.flatMap(({ draft }) => draft.state.steps.filter(isWrite));
  return levelsOf(publish).findLast((call) => !writes.some((write) => isUnder(write, call)))?.node ?? publish.call;
}

/**
 * A scope around a publish alone does not notice the transaction of its write. Its row would commit first, on a second
 * connection, for which each request would wait while it holds one.
 */
export function refuseSecondConnection(parts: readonly Part[], cause: string | null, verdict: Verdict): void {
  const part = parts.find(
    ({ draft, findings }) => !draft.isInOuterTransaction && isBesideTransaction(draft.region, findings),
  );
  const [send] = part?.draft.sends ?? [];
  if (send === undefined || verdict.reasons.length > 0) return;
  verdict.refuse('transaction-shape', {
    cause:
      `${describe(send.step.call)} runs in a transaction in which its event cannot be stored. ${cause ?? ''}`.trim(),
    advice: 'Publish after that transaction.',
  });
}

/** True if some publish of a region runs in a transaction that has begun, and written, before the region. */
export function isBesideTransaction(
  region: { readonly statements: readonly ts.Node[] },
  findings: HandlerFindings,
): boolean {
  const isInRegion = ({ span, path }: Write): boolean =>
    [span, ...path.map((each) => each.span)].some((each) =>
      region.statements.some((node) => isWithin(each, rangeOf(node))),
    );
  return findings.some(
    (finding) =>
      !finding.writes.some(isInRegion) &&
      hasOuterTransaction(region, [{ ...finding, writes: finding.writes.filter(({ order }) => order === 'pending') }]),
  );
}
