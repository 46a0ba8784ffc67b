/**
 * Checks a subscriber's error handling against its inbox, which rolls the work back after an error:
 *
 *   try { await work(); } catch { await markFailed(); channel.nack(message); }
 *
 * This `catch` may build on writes that `work` made before it failed. The scope then needs `keep: true`, which commits
 * them even after an error. A subscriber has `via` if a wrapper of the project calls it, and not the broker's client.
 */
import type { Subscriber } from '../../../core/finding.js';
import { note } from '../../../core/note.js';
import { isWithin } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import { isInside } from '../../../editing/ast.js';
import { freeName, takenNames } from '../../../editing/scope.js';
import { indentAt } from '../../../editing/style.js';
import type { Code } from '../reading/code/code.js';
import {
  describe,
  fileOf,
  isInFailurePath,
  isPublish,
  isWrite,
  levelsOf,
  rangeOf,
  type TraceStep,
} from '../reading/code/steps.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import { askAboutCompensation } from '../rules/compensating-catches.js';
import { canCommitSoFar, type PlanState } from '../rules/plan-state.js';
import { checkSwallowedWork, isWork } from '../subscriber-rules/swallowed-work.js';
import { checkCommitError } from '../transaction-rules/commit-errors.js';
import { keepChoice } from '../transaction-rules/failure-rules.js';
import { isAnswer } from './acknowledgement.js';
import { classifyAnswer, findDoneCallback } from './broker-answers.js';
import { listLeafCalls } from './reachable-calls.js';

/** These clients handle an error of a subscriber. */
const CATCHING_BUSES = /^(?:bullmq|kafkajs|nest-clientproxy|golevelup-rabbitmq|aws-sqs)$/;

/** Whether a step, or the subscriber's call that leads to it, is inside a node. */
export function standsIn(step: TraceStep, node: ts.Node | undefined): boolean {
  return isInside((levelsOf(step).at(-1) ?? step).node, node);
}

/**
 * Returns a `catch` that surrounds all of the work, writes, and answers the broker (itself or in its `finally`). It
 * stays outside the inbox, because it has to see a failed commit, too.
 */
export function findAnsweringCatch(code: Code, steps: readonly TraceStep[]): ts.CatchClause | undefined {
  const clauses = steps
    .filter(isWrite)
    .flatMap((step) => ts.findAncestor(levelsOf(step).at(-1)?.node, ts.isCatchClause) ?? []);
  const found = clauses.find((clause) => {
    const { tryBlock, finallyBlock } = clause.parent;
    const work = steps.filter((step) => isWork(step) && !standsIn(step, clause));
    return (
      steps.some((step) => isAnswer(step) && (standsIn(step, clause) || standsIn(step, finallyBlock))) &&
      work.some(isWrite) &&
      work.every((step) => standsIn(step, tryBlock))
    );
  });
  if (!canCommitSoFar({ code, kind: 'subscriber' })) return undefined;
  return found;
}

/** Returns whether the scope needs `keep: true`. `around` is the result of `findAnsweringCatch`. */
export function checkFailures(state: PlanState, { bus, via }: Subscriber, around: ts.CatchClause | undefined): boolean {
  const { steps, verdict } = state;
  const writesOnFailure = steps.some((step) => isWrite(step) && isInFailurePath(step));
  for (const step of steps.filter(isPublish)) askAboutCompensation(state, step);
  const isHandled = via === undefined && CATCHING_BUSES.test(bus);
  if (!isHandled && writesOnFailure) checkCommitError(state);
  if (around === undefined) return checkSwallowedWork(state);
  const sites = state.findings.flatMap(({ writes }) => writes.flatMap((write) => [write, ...write.path]));
  if (sites.some(({ span }) => isWithin(span, rangeOf(around))))
    verdict.refuse(
      'catch-in-span',
      `${describe(around)} both writes after a publish and answers the broker. Write in an inner 'catch' that throws the error on.`,
    );
  verdict.notes.add(
    `${describe(around)} runs after the transaction, and no longer for a failed send. It may build on the writes before the error, so the scope has 'keep: true'. ${keepChoice(state).text} A copy can run before that 'catch' has written.`,
  );
  return true;
}

/** Returns the `catch` clauses around the region that do not throw, innermost first. */
function listSwallowingCatches({ region: { fn, statements } }: PlanState): readonly ts.CatchClause[] {
  const clauses: ts.CatchClause[] = [];
  for (let node = statements[0] ?? fn; node !== fn; node = node.parent) {
    const clause =
      ts.isTryStatement(node.parent) && node.parent.tryBlock === node ? node.parent.catchClause : undefined;
    if (clause?.block.statements.some(ts.isThrowStatement) === false) clauses.push(clause);
  }
  return clauses;
}

/**
 * Lets an error of the inbox itself pass each such `catch`, so that the client retries the message. Returns false if
 * the client would not handle it, or if the subscriber answers the broker itself.
 */
export function rethrowPastCatch(state: ScopeState, subscriber: Subscriber): boolean {
  const { code, edits, region } = state;
  const answers = listLeafCalls(code, region.fn).some((call) => classifyAnswer(subscriber, call) !== null);
  const takesCallback = findDoneCallback(code, subscriber, region.fn) !== null;
  const isHandled = subscriber.via === undefined && CATCHING_BUSES.test(subscriber.bus) && !answers && !takesCallback;
  const clauses = listSwallowingCatches(state);
  const areNamed = clauses.every(
    ({ variableDeclaration: error }) => error === undefined || ts.isIdentifier(error.name),
  );
  if (!isHandled || !areNamed) return false;
  for (const { variableDeclaration, block } of clauses) {
    const { file, text, style } = edits.set.open(fileOf(block));
    const name = variableDeclaration?.name.getText() ?? freeName(['error', 'inboxError'], takenNames(region.fn));
    if (variableDeclaration === undefined) edits.set.insert(file, block.getStart(), `(${name}) `);
    const isOneLine = !/^\{[ \t]*\r?\n/.test(block.getText());
    const start = isOneLine ? ' ' : style.eol + indentAt(text, block.getStart()) + style.indent;
    edits.set.insert(
      file,
      block.getStart() + 1,
      `${start}rethrowInboxError(${name})${isOneLine ? ';' : style.semicolon}`,
    );
    edits.need(block, 'rethrowInboxError', 'with-inbox');
  }
  return true;
}

/** Work that needed no database can now fail because of one, and a `catch` around the inbox gets that error. */
export function warnOfCaughtInboxError(state: PlanState): void {
  const [clause] = listSwallowingCatches(state);
  if (clause === undefined) return;
  state.verdict.notes.add(
    note(
      'warning',
      `While the database is down, the inbox throws and the work does not run. The 'catch' of ${describe(clause.parent)} gets that error. Unless it rethrows or rejects the message, the message is lost.`,
    ),
  );
}
