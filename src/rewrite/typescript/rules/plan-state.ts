/**
 * Defines `PlanState`, which every rule receives, with look-ups in its steps and the ids of its questions.
 *
 * A rule that cannot decide by itself asks the user, who answers with `--answer <id>=<choice>`. An id is made of file
 * and function names, so that it survives edits to the code.
 */
import type { Finding } from '../../../core/finding.js';
import { oncePerObject } from '../../../core/memo.js';
import type { Choice } from '../../../core/outcome.js';
import { isWithin, type Span } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import { isFunctionNode, type FunctionNode } from '../../../editing/ast.js';
import { questionId, type Verdict } from '../../engine/verdict.js';
import type { Code } from '../reading/code/code.js';
import { fileOf, rangeOf, sharesLoop, type TraceStep, type QueryStep } from '../reading/code/steps.js';
import type { Region } from '../reading/region/region.js';
import { cannotFollow } from '../reading/trace/branches.js';
import { indexOf } from '../reading/trace/step-index.js';

/** The state that all rules share while one handler or subscriber is planned. */
export interface PlanState {
  readonly code: Code;
  /** The handler or subscriber. */
  readonly subject: { readonly file: string; readonly name: string; readonly span: Span };
  /** The dual writes in the region. */
  readonly findings: readonly Finding[];
  /** The function that gets the scope: the handler, or a caller whose transaction it runs in. */
  readonly host: FunctionNode;
  /** What `host` is. In a subscriber's scope the transaction is open from the start. */
  readonly kind: 'handler' | 'caller' | 'subscriber';
  readonly region: Region;
  /** The region's queries, publishes and external calls, including those of its callees, in execution order. */
  readonly steps: readonly TraceStep[];
  /** Collects refusals, questions for the user and notes. */
  readonly verdict: Verdict;
  readonly edits: RegionEdits;
}

export type Statements = readonly [ts.Statement, ...ts.Statement[]];

/** The edits that rules can request. Each form (style of rewrite) implements them. */
export interface RegionEdits {
  /** Wraps a node: `enlist(db)` puts a query into the transaction, and `waitFor(promise)` delays the commit for unawaited work. */
  wrap(node: ts.Node, name: 'enlist' | 'waitFor'): void;
  /** Defers a call until after the commit. */
  defer(node: ts.Node, mode: SendMode): void;
  /** Defers consecutive statements until after the commit. Undefined if the form does not support it. */
  deferBlock?(statements: Statements, mode: SendMode): void;
  /** Commits the work so far before a statement. Undefined if the form does not support it. */
  commitBefore?(statement: ts.Node): void;
  isEnlisted(step: QueryStep): boolean;
}

/** Returns the writes that may have run before a step: from the first of them on, the transaction is open. */
export function writesBefore(state: PlanState, step: TraceStep): readonly TraceStep[] {
  return indexOf(state.steps).writes.all.filter((write) => mayPrecede(state, write, step));
}

/** True if a write that passes `test` may have run before a step. */
export function followsWrite(
  state: PlanState,
  step: TraceStep,
  test: (write: TraceStep) => boolean = () => true,
): boolean {
  return indexOf(state.steps).writes.all.some((write) => mayPrecede(state, write, step) && test(write));
}

function mayPrecede({ steps }: PlanState, write: TraceStep, step: TraceStep): boolean {
  const { positionOf } = indexOf(steps);
  if (positionOf(write) < positionOf(step)) return !cannotFollow(write, step);
  // A later write may have run in an earlier round of a loop.
  return write !== step && sharesLoop(write, step);
}

export function publishesAfter({ steps }: PlanState, step: TraceStep): readonly TraceStep[] {
  return indexOf(steps).publishes.after(step);
}

/** Whether the scope can commit in the middle of its work, or after an error. */
export function canCommitSoFar({
  code,
  kind,
  region,
}: Pick<PlanState, 'code' | 'kind'> & { readonly region?: Region }): boolean {
  return region?.isInTransaction !== true && kind !== 'caller' && code.isJoined;
}

/** Returns the id under which the user's answer is stored, for a question about this handler and optionally one call that it reaches. */
export function handlerQuestionId({ subject: handler }: PlanState, kind: string, call?: ts.Node): string {
  if (call === undefined) return questionId(kind, handler.file, handler.name);
  const file = fileOf(call) === handler.file ? [] : fileOf(call).split('/').slice(-1);
  return questionId(kind, handler.file, handler.name, ...file, calleeOf(call));
}

/**
 * Returns the question id for a call, normally shared by all handlers that reach it. Returns the handler's own id if that
 * has an answer, or if the shared answer is not among `choices`.
 */
function findCallId(state: PlanState, kind: string, call: ts.Node, choices: readonly Choice[]): string {
  const handlerId = handlerQuestionId(state, kind, call);
  // A call in a helper gets an id by that helper's name, so that one answer serves all of its callers.
  const holders = ancestorNames(call);
  const isOwnCall = (node: ts.Node): boolean => isWithin(rangeOf(node), state.subject.span);
  if (isOwnCall(call) || holders === '') return handlerId;
  const sharedId = questionId(kind, fileOf(call), holders, calleeOf(call));
  const { verdict, steps } = state;
  const hasValidAnswer = (id: string): boolean => choices.some(({ value }) => value === verdict.answerTo(id));
  // True if a call in the handler's body has the same id, so that the answer under `handlerId` may be about that call.
  const isTaken = (): boolean =>
    steps.some(
      (step) =>
        step.kind === 'external' && isOwnCall(step.node) && handlerQuestionId(state, kind, step.node) === handlerId,
    );
  const usesOwnAnswer =
    verdict.answerTo(handlerId) !== undefined &&
    (!isTaken() || (hasValidAnswer(handlerId) && !hasValidAnswer(sharedId)));
  if (usesOwnAnswer) return handlerId;
  const canShare = verdict.answerTo(sharedId) === undefined || hasValidAnswer(sharedId) || sharedId in verdict.answered;
  return canShare ? sharedId : handlerId;
}

/** Returns the question id for a call. Calls of one function share it, unless its answer is not among this call's `choices`. */
export function callQuestionId(state: PlanState, kind: string, call: ts.Node, choices: readonly Choice[]): string {
  const id = findCallId(state, kind, call, choices);
  const values = choices.map(({ value }) => value);
  const answer = state.verdict.answered[id];
  if (answer === undefined || values.includes(answer)) return id;
  const isRepeat =
    state.steps.filter(({ node }) => node === call).length > 1 && (answer === 'after' || values.includes('after'));
  // A call that is reached twice cannot both stay and be deferred, so it keeps one id. Others get their choices as a suffix.
  return isRepeat ? id : `${id}:${values.join('.')}`;
}

/** Returns the names of the class, function or variable that hold a node, as in `Mailer.send`. */
const ancestorNames = oncePerObject((node: ts.Node): string => {
  const names: string[] = [];
  for (let each = node.parent; !ts.isSourceFile(each); each = each.parent) {
    const name = isFunctionNode(each) || ts.isClassLike(each) ? ts.getNameOfDeclaration(each) : undefined;
    if (name !== undefined) names.unshift(name.getText());
  }
  return names.join('.');
});

/** Returns `mailer.send` for `this.mailer.send(mail)`. */
const calleeOf = oncePerObject((call: ts.Node): string => call.getText().replace(/^this\.|\([^]*/g, ''));

/** How the legacy code treats a deferred call: it awaits it and lets errors propagate, catches its errors, or does not await it. */
export type SendMode = 'awaited' | 'caught' | 'unawaited';
