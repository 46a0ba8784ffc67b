/** Lists what stands between an `outboxEvent` and its protection, beyond what a scan sees. Completion and `check` share it. */
import { ts } from '../../../../core/typescript.js';
import { enclosingFunction } from '../../../../editing/ast.js';
import { describe } from '../../reading/code/steps.js';
import { describeCallInWay, MOVE_BOTH } from '../../sending/broker-calls.js';
import { describeLostNotice, MOVE_NOTICE } from '../../sending/failure-notices.js';
import { describeCondition, listConditions, listMissing } from './conditions.js';
import { findChangedConditions } from './earlier-publish.js';
import { findWayFaults } from './helper-ways.js';
import { findSendFaults } from './send-faults.js';
import { findTransactionFaults } from './transaction-faults.js';
import { listOptions, listSteps, toFault, type PatchFault, type WrittenEvent } from './written-event.js';

export function findPatchFaults(event: WrittenEvent): readonly PatchFault[] {
  const { call } = event;
  if (enclosingFunction(call) === null)
    return [
      toFault(
        'no-sound-place',
        call,
        `All runs share ${describe(call)}, and send each other's messages.`,
        'Make it in the handler.',
      ),
    ];
  const all = [
    ...findTransactionFaults(event),
    ...findLostNotices(event),
    ...findCallsInWay(event),
    ...findSendFaults(event),
    ...findUnstoredRuns(event),
    ...findWayFaults(event),
    ...findChangedConditions(event),
  ];
  return [...new Map(all.map((each) => [each.problem, each])).values()];
}

function findLostNotices(event: WrittenEvent): readonly PatchFault[] {
  return listSteps(event, event.stores).flatMap((step) => {
    const problem = describeLostNotice(event, { step, isInTransaction: false, isPhantom: false });
    return problem === null ? [] : toFault('publish-in-catch', step.node, problem, MOVE_NOTICE);
  });
}

/** Only a publish that stood in the transaction has changed its place among the other calls to its broker. */
function findCallsInWay(event: WrittenEvent): readonly PatchFault[] {
  const { code, call, stores, findings } = event;
  if (!listOptions(call).includes('inTransaction')) return [];
  const publishes = findings.flatMap(({ publish }) => code.callAt(publish.span) ?? []).filter(ts.isCallExpression);
  return listSteps(event, stores).flatMap((step) =>
    publishes
      .flatMap((publish) => describeCallInWay(code, step, publish) ?? [])
      .map((inWay) => `The message of ${describe(step.node)} follows the commit, but ${inWay}.`)
      .map((problem) => toFault('publish-result-used', step.node, problem, MOVE_BOTH)),
  );
}

/** A run that skips the only `store` publishes from `send`, and has then committed its earlier writes without a row. */
function findUnstoredRuns({ stores: [store, other], sends, findings }: WrittenEvent): readonly PatchFault[] {
  const send = sends.find((each) => each.arguments.length > 0);
  if (store === undefined || other !== undefined || send === undefined) return [];
  const [condition] = listMissing(listConditions(store), listConditions(send)).filter(({ exit }) => exit === null);
  if (condition === undefined || findings.every(({ event }) => event?.protection === 'all-writes')) return [];
  const problem = `${describe(store)} runs only ${describeCondition(condition)}. Other runs write earlier, and a crash loses their message.`;
  return [
    toFault(
      'conditional-publish',
      store,
      problem,
      "Give their last write a 'store' too, or put all writes into one transaction.",
    ),
  ];
}
