/** Completes the explicit form that a user has written: applies the rules of a rewrite, adds the routes, and states the protection. */
import { note } from '../../../../core/note.js';
import type { CodemodResult, Protection } from '../../../../core/outcome.js';
import { weakestOf } from '../../../../core/protection.js';
import { recordMessage } from '../../../../core/rewrite-record.js';
import { fieldOf, sourceOf } from '../../../../frontends/php/syntax.js';
import type { CodemodContext, HandlerFindings } from '../../../engine/codemod.js';
import { refuse } from '../../../engine/refusal.js';
import { undoRecords } from '../../../engine/undo-records.js';
import { argumentValues, cite, contains, describe, type Located } from '../../reading/source/nodes.js';
import { PhpCode } from '../../reading/trace/code.js';
import { anchorOf, findOutboxCalls } from '../../reading/trace/regions.js';
import { mayPrecede, publishesAmong, rootOf, viaText, type TraceStep } from '../../reading/trace/steps.js';
import { expectsDispatch, findStores } from '../../reading/trace/store-calls.js';
import { describeSubject, type Plan, type ScopePlan } from '../../rules/plan-state.js';
import { checkGeneratedCode } from '../../rules/service.js';
import { findRowWrites, isUnresolved } from '../../rules/barriers.js';
import { describeOutage } from '../../rules/failed-sends.js';
import { hasUntracedWrites, toHandlerPlan } from '../../rules/handler-plan.js';
import { findSender, withRecord } from '../../writing/capture/record.js';
import {
  blocked,
  checkMessages,
  describeDeployment,
  isBlocked,
  readFunction,
  toResult,
} from '../../writing/capture/scope.js';
import { checkRules, guardFlushed } from '../dual-publish.js';
import { judgeStore } from '../misuse.js';
import { guardInsertId } from '../mysql.js';
import { guardBus, guardEarlyListeners, guardFlushObserver } from '../surroundings.js';
import { findRunner, findTransaction } from './transaction.js';

const NO_CALLS = { portCalls: [], clientCalls: [] };

/** Whether a handler stores a message for its dispatch, with a `store` that no rewrite has written. */
export function hasPatchByHand(findings: HandlerFindings, context: CodemodContext): boolean {
  const [{ handler }] = findings;
  if (!/->\s*store\(/.test(context.workspace.read(handler.file) ?? '')) return false;
  const method = new PhpCode(context).project.functionAt(handler.span);
  if (method === null || findOutboxCalls(method, /^(?:dualPublish|storeOnly|storeForRelay)$/).length > 0) return false;
  const isStored = findings.some(({ stage }) => stage === 'dual-publish');
  if (!findStores(method).some((node) => isStored || expectsDispatch({ file: method.file, node }))) return false;
  // The patch of a record leads back, so it removes what the rewrite has added.
  return !undoRecords(context.workspace)
    .filter(({ file, name }) => file === handler.file && name === handler.name)
    .some(({ files }) => files.some(({ patch }) => /^-.*->store\(/m.test(patch)));
}

export function planCompletion(state: Plan, findings: HandlerFindings): CodemodResult {
  const { code, verdict } = state;
  const handler = readFunction(state, findings[0].handler.span);
  if (handler === null) return blocked(state);
  checkGeneratedCode(state, 'outbox');
  if (!isBlocked(state)) checkStores(state, handler);
  if (verdict.reasons.length > 0) return blocked(state);
  const plan = toHandlerPlan(state, handler, findings);
  const stored = findings.filter(({ stage }) => stage !== 'legacy');
  const dispatches = stored.flatMap((finding) => {
    const call = anchorOf(code, handler, finding.publish);
    const publish = publishesAmong(plan?.steps ?? []).find((step) => rootOf(step).node === call);
    return publish === undefined ? [] : { finding, publish };
  });
  if (plan === null || dispatches.length === 0 || dispatches.length < stored.length)
    refuse(
      'publish-not-found',
      `No dispatch of ${describeSubject(state)} is seen to get a stored message. Declare the outbox's type, and dispatch the instance that 'store' was given, after the commit.`,
    );
  checkRules(plan, handler, dispatches);
  for (const { publish } of stored) guardBus(code, publish.route.client ?? code.settings.messenger.defaultBus);
  const messages = checkMessages({ ...plan, findings: stored }, NO_CALLS);
  const entries = dispatches.map(({ finding, publish }) => {
    const { protection, writes } = findProtection(plan, handler, publish);
    return { ...recordMessage(finding, protection, findSender(finding)), writes: writes.slice(-1).map(cite) };
  });
  const left = findings.filter((each) => !stored.includes(each));
  const notes = [
    ...left.map(({ publish }) =>
      note('limit', `The message at ${publish.file}:${publish.line} is not stored, so a crash can still lose it.`),
    ),
    describeOutage(code),
    ...describeDeployment(code),
  ];
  const result = isBlocked(plan) ? blocked(plan) : toResult(plan, [], [{ ...NO_CALLS, messages }], notes);
  const protection = weakestOf(entries.map((each) => each.protection)) ?? 'all-writes';
  return withRecord(
    plan,
    result.kind === 'edits' ? { ...result, untouched: left.map(({ id }) => id) } : result,
    { form: 'explicit', options: [], protection, messages: entries },
    Object.fromEntries(entries.map((each) => [each.finding ?? '', each.protection])),
  );
}

/** Refuses each mistake that `check` reports. */
function checkStores({ code, verdict }: Plan, { file, node }: Located): void {
  for (const store of findStores({ file, node })) {
    if (code.resolved({ file, node: store })?.callee.kind === 'unknown')
      verdict.refuse(
        'not-injectable',
        `The type of '${sourceOf(file, fieldOf(store, 'object'))}' is not known. Take it in the constructor, as a '${code.generatedClass('OutboxInterface')}'.`,
      );
    const message = sourceOf(file, argumentValues(store)[0]);
    const isDispatched = findOutboxCalls({ file, node }, /^dispatch$/).some(
      (each) => each.start >= store.end && sourceOf(file, argumentValues(each)[0]) === message,
    );
    if (isDispatched && !expectsDispatch({ file, node: store }))
      verdict.refuse(
        'transaction-shape',
        `${describe({ file, node: store })} leaves its row to a relay, and recovery does not send it. Add 'alsoSends: true'.`,
      );
    for (const { problem = '', fix = '' } of judgeStore(code, { file, node: store }))
      verdict.refuse('transaction-shape', `${problem} ${fix}`);
  }
}

/** Returns the protection of a dispatch, and the writes that commit with its `store`. Refuses a write between the two. */
function findProtection(
  plan: ScopePlan,
  handler: Located,
  publish: TraceStep,
): { readonly protection: Protection; readonly writes: readonly TraceStep[] } {
  const { code, steps } = plan;
  const node = findStores(handler).findLast(({ end }) => end <= rootOf(publish).node.start) ?? handler.node;
  const store = { file: handler.file, node };
  const transaction = findTransaction(code, store, handler);
  guardInsertId(plan, { publish });
  if (plan.isAlwaysInTransaction) return { protection: 'all-writes', writes: [] };
  if (transaction === undefined)
    refuse(
      'transaction-shape',
      `${describe(store)} does not always run in a transaction. Put it into 'transactional' with the write.`,
    );
  const isInside = (step: TraceStep): boolean => contains(transaction, rootOf(step).node);
  const apart = findRowWrites(steps).filter((step) => !isInside(step) && mayPrecede(step, publish));
  const late = apart.find((step) =>
    contains({ start: transaction.end, end: rootOf(publish).node.end }, rootOf(step).node),
  );
  if (late !== undefined)
    refuse(
      'transaction-shape',
      `${describe(late)}${viaText(late)} writes between the commit and the dispatch, so a crash can leave the message without that write. Move it into the transaction, or behind the dispatch.`,
    );
  const runner = findRunner(code, store, handler);
  if (runner !== undefined) guardFlushed(plan, runner, [{ publish }]);
  if (runner !== undefined && /outbox/i.test(sourceOf(handler.file, fieldOf(runner, 'object'))))
    guardListeners(code, steps.filter(isInside));
  const mayWrite = steps.some((step) => !isInside(step) && mayPrecede(step, publish) && isUnresolved(plan, step));
  const isWhole = apart.length === 0 && !mayWrite && !hasUntracedWrites(plan, handler);
  return { protection: isWhole ? 'all-writes' : 'last-write', writes: findRowWrites(steps).filter(isInside) };
}

function guardListeners(code: PhpCode, steps: readonly TraceStep[]): void {
  if (!findRowWrites(steps).some(({ kind }) => kind === 'flush')) return;
  guardFlushObserver(code);
  guardEarlyListeners(code, false);
}
