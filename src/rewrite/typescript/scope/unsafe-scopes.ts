/** Finds the code in a written scope that the planner would have kept out of it, for `check` and `update`. */
import type { ts } from '../../../core/typescript.js';
import { lineOf, type FunctionNode } from '../../../editing/ast.js';
import type { Culprit, FaultCause, ScopeFault } from '../../engine/scope-faults.js';
import { describe, fileOf } from '../reading/code/steps.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import { listSharedLimiters } from '../writing/capture/shared-limiters.js';
import { findWaitForJob } from '../rules/awaited-jobs.js';
import { describeCallInWay, describeDoubledEvent, MOVE_BOTH } from '../sending/broker-calls.js';
import { findChangeByCaller } from '../sending/commit-hooks.js';
import { findStoredAhead, isEarlyPublish } from './early-publishes.js';
import { failsInPlace } from '../sending/failed-sends.js';
import { describeLostNotice, MOVE_NOTICE } from '../sending/failure-notices.js';
import { describeLockedValue } from '../rules/locked-values.js';
import type { Send } from '../sending/sends.js';
import { describeUnfitMessages } from '../rules/unfit-messages.js';
import { isBesideTransaction } from './useless-scopes.js';
import { isInCallOf, readOption, type WrittenScope } from './written-scopes.js';

interface TracedScope {
  readonly scope: WrittenScope;
  readonly state: ScopeState;
  readonly sends: readonly Send[];
}

export function findUnsafeCode(fn: FunctionNode, { scope, state, sends }: TracedScope): readonly ScopeFault[] {
  const { code } = state;
  const toFault = (cause: FaultCause, culprit: Culprit): ScopeFault => ({
    cause,
    culprit,
    handler: scope.findings[0].handler,
  });
  const following = readOption(scope, 'inTransaction') === 'false' ? [] : sends.filter((send) => send.isInTransaction);
  const moved = following.filter(({ ahead }) => ahead === null);
  const early =
    scope.findings.find((each) => following.length === 0 && isEarlyPublish(code, fn, each)) ??
    findStoredAhead(state, scope.findings, sends);
  const limiters = listSharedLimiters({ ...state, host: fn }).filter(({ isWrapped }) => !isWrapped);
  const waits = following.flatMap(({ step }) => findWaitForJob(code, step) ?? []);
  const faults = [
    ...limiters.map(({ call }) => toFault('shared-limiter', toCulprit(call.expression))),
    ...waits.map((wait) => toFault('awaited-job', toCulprit(wait))),
    ...moved.flatMap(({ step }) => {
      const inWay = waits.length > 0 ? null : describeCallInWay(code, step, step.call);
      const problem = `${describe(step.call)} follows the commit, but ${inWay ?? ''}.`;
      return inWay === null ? [] : { ...toFault('moved-send', toCulprit(step.call)), problem, fix: MOVE_BOTH };
    }),
    ...following.flatMap((each) => {
      const problem = describeLostNotice(state, each);
      return problem === null ? [] : { ...toFault('moved-send', toCulprit(each.step.call)), problem, fix: MOVE_NOTICE };
    }),
  ];
  const unfit = describeUnfitSends({ scope, state, sends }, moved);
  if (unfit !== null) faults.push(toFault('unfit-patch', { ...toCulprit(scope.work), description: unfit }));
  const [send] = sends;
  if (
    send !== undefined &&
    readOption(scope, 'inTransaction') !== 'true' &&
    isBesideTransaction(state.region, scope.findings)
  )
    faults.push(toFault('second-connection', toCulprit(send.step.call)));
  if (early === undefined) return faults;
  const { file, line } = early.publish;
  return [toFault('stored-ahead', { file, line, description: `a publish (${file}:${line})` }), ...faults];
}

function describeUnfitSends({ scope, state: { code }, sends }: TracedScope, moved: readonly Send[]): string | null {
  const [locked] = moved.flatMap(({ step }) => describeLockedValue(code, step) ?? []);
  if (locked !== undefined) return `Its message follows the commit, but ${locked}.`;
  const [change] = sends.flatMap(({ ahead }) =>
    ahead?.parent == null ? [] : (findChangeByCaller(code, { frame: ahead.parent, node: ahead.fn }) ?? []),
  );
  if (change !== undefined) return `Its message is built before ${describe(change)} changes its values.`;
  const isWithdrawn = ({ step }: Send): boolean =>
    readOption(scope, 'withdraw') !== null ||
    isInCallOf(
      step,
      (call) => code.generatedName(call) === 'sendAs' && /^.withdrawn/.test(call.arguments[0]?.getText() ?? ''),
    );
  const [doubled] = sends
    .filter((send) => failsInPlace(send) && !send.isScoped && !isWithdrawn(send))
    .flatMap(({ step }) => describeDoubledEvent(code, step, step.call) ?? []);
  return doubled ?? describeUnfitMessages(code, scope.findings);
}

function toCulprit(node: ts.Node): Culprit {
  return { file: fileOf(node), line: lineOf(node), description: describe(node) };
}
