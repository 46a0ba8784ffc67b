/**
 * Applies the shared rules to the explicit form. This form asks no questions, defers no calls and sets no savepoints,
 * so it refuses wherever a rule needs one of these. The rules work on steps: the queries, publishes and external calls
 * that the tracer finds in some statements and their callees.
 */
import type { Finding } from '../../../core/finding.js';
import { isWithin } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import { decoratorsOf, findIn, type FunctionNode } from '../../../editing/ast.js';
import { bindingNames } from '../../../editing/scope.js';
import type { CodemodContext } from '../../engine/codemod.js';
import type { RefusalCode } from '../../engine/reasons.js';
import { refuse } from '../../engine/refusal.js';
import { Verdict } from '../../engine/verdict.js';
import { isLogging } from '../reading/calls/observing-calls.js';
import { Code } from '../reading/code/code.js';
import {
  describe,
  isInFailurePath,
  isPublish,
  isQuery,
  isWrite,
  levelsOf,
  rangeOf,
  type QueryStep,
  type TraceStep,
} from '../reading/code/steps.js';
import { useOf } from '../reading/code/uses.js';
import type { PlanState, RegionEdits } from '../rules/plan-state.js';
import { checkRetries } from '../subscriber-rules/retries.js';
import { checkSwallowedWork } from '../subscriber-rules/swallowed-work.js';
import { flowOf } from '../reading/trace/flow.js';
import { Tracer } from '../reading/trace/tracer.js';
import { placeExternalCalls } from '../transaction-rules/external-places.js';
import { checkThrows } from '../transaction-rules/failure-rules.js';
import { enlistQueries } from '../transaction-rules/query-rules.js';
import { checkService } from '../transaction-rules/service-checks.js';
import { findHazards } from '../transaction-rules/shared-transaction.js';
import { mentionsHandle, usesDatabase } from './calls.js';
import { fieldOf } from './transaction/members.js';

/** A handler or subscriber that is to be judged. */
export interface Subject {
  readonly kind: 'handler' | 'subscriber';
  readonly file: string;
  readonly name: string;
  readonly fn: FunctionNode;
  readonly findings: readonly Finding[];
  readonly context: CodemodContext;
}

const USE_CAPTURED = "Use '--form captured'.";

/** The refusal code that replaces a rule's question, by the first part of the question's id. */
const REFUSAL_OF_QUESTION: Readonly<Record<string, RefusalCode>> = {
  cache: 'external-await',
  database: 'several-data-sources',
  external: 'external-await',
  failure: 'catch-in-span',
  removal: 'publisher-does-more',
  retry: 'subscriber-shape',
  swallowed: 'catch-in-span',
  throw: 'exit-in-span',
  unawaited: 'write-not-awaited',
};

/** Traces some nodes of the subject or of a callback in it, and returns the state that the shared rules work on. */
export function traceNodes(subject: Subject, statements: readonly ts.Node[], fn = subject.fn): PlanState {
  const { kind, file, name, findings } = subject;
  const code = new Code(subject.context);
  const verdict = new Verdict({}, { takesDefaults: false });
  const tracer = new Tracer(code, findings, verdict, kind === 'subscriber');
  const steps = tracer.trace({ parent: null, site: null, kind: 'root', fn, statements });
  const edits: RegionEdits = {
    isEnlisted: (step) => step.orm.id !== 'typeorm' || !hasKnownConnection(step),
    // `waitFor` comes with a question, and the form binds the queries itself.
    wrap: () => undefined,
    defer(node) {
      if (verdict.questions.length > 0) return;
      const isAnswer = steps.some((step) => step.kind === 'external' && step.role === 'answer');
      verdict.refuse(
        isAnswer && kind === 'subscriber' ? 'acknowledge-in-span' : 'external-await',
        `${describe(node)} would run before the commit, and the explicit form cannot defer it. ${USE_CAPTURED}`,
      );
    },
  };
  const region = { fn, statements, isReturned: false };
  const host = subject.fn;
  return { code, subject: { file, name, span: rangeOf(host) }, findings, host, kind, region, steps, verdict, edits };
}

/**
 * Whether a query needs no check of its connection: it uses that of the call which opened its transaction, or the one
 * that Nest injects by type.
 */
function hasKnownConnection({ enlistment, root }: QueryStep): boolean {
  const field = fieldOf(root);
  const isByType =
    field !== null && ts.isParameter(field) && /^[\w\s]+: (?:DataSource|EntityManager)$/.test(field.getText());
  return (
    enlistment === 'handle' || enlistment === 'session' || (isByType && decoratorsOf(field.parent.parent).length > 0)
  );
}

/** Whether a step runs in one of some nodes of the subject, directly or through calls. */
export function runsIn(step: TraceStep, nodes: readonly ts.Node[]): boolean {
  return levelsOf(step).some(({ node }) => nodes.some((each) => isWithin(rangeOf(node), rangeOf(each))));
}

/** Refuses with the first reason of a verdict, or else with its first question. */
export function enforce({ reasons, questions }: Verdict, ignored: readonly string[] = []): void {
  const reason = reasons.find(({ code }) => !ignored.includes(code));
  if (reason !== undefined) refuse(reason.code as RefusalCode, reason.message);
  const [question] = questions;
  if (question === undefined) return;
  refuse(
    REFUSAL_OF_QUESTION[question.id.split(':')[0] ?? ''] ?? 'no-codemod',
    `${question.text} The explicit form asks no questions. ${USE_CAPTURED}`,
  );
}

/**
 * Applies the rules to the nodes that a new transaction will hold, without the statements that the rewrite deletes
 * (`removed`). Returns their queries.
 */
export function judgeNewTransaction(
  subject: Subject,
  nodes: readonly ts.Node[],
  removed: readonly ts.Node[] = [],
): readonly QueryStep[] {
  const traced = traceNodes(subject, nodes);
  const state = { ...traced, steps: traced.steps.filter((step) => !runsIn(step, removed)) };
  const { code, steps, verdict } = state;
  placeExternalCalls(state, new Set());
  enlistQueries(state);
  checkThrows(state);
  if (subject.kind === 'subscriber') {
    checkRetries(state);
    checkSwallowedWork(state);
  }
  enforce(verdict);
  for (const step of steps) guardPlainStep(code, step);
  judgeService(state, []);
  // `true`: this form's transaction is open from its first statement.
  const { deadlock, blindCheck, tiedTimes, staleRead } = findHazards(code, steps, true);
  // This form asks no questions, so a question at the end of the text is cut off.
  const hazard = deadlock ?? (blindCheck ?? tiedTimes)?.text.replace(/ [^.]*\?$/, '') ?? null;
  if (hazard !== null) refuse('shared-transaction', `${hazard} ${USE_CAPTURED}`);
  if (staleRead !== null)
    refuse(
      'shared-transaction',
      `In one transaction, ${staleRead} would miss what other calls have committed since an earlier read. ${USE_CAPTURED}`,
    );
  return steps.filter(isQuery);
}

/** Returns a note for the user if a new transaction can fail after its first write, which is then rolled back. */
export function rollbackNotes(nodes: readonly ts.Node[], queries: readonly QueryStep[]): readonly string[] {
  const start = queries[0] === undefined ? 0 : (levelsOf(queries[0]).at(-1)?.node.end ?? 0);
  const isLaterCall = (node: ts.Node): boolean => ts.isCallExpression(node) && node.pos >= start && !isLogging(node);
  const mayFail = queries.length > 1 || nodes.some((node) => findIn(node, isLaterCall) !== undefined);
  if (!mayFail) return [];
  return ['An error between the first write and the commit now rolls all of these writes back.'];
}

/**
 * Refuses a step that this form cannot hold. Its transaction is open from the first statement, has no savepoints, and
 * passes its manager to a query only through plain, awaited calls.
 */
function guardPlainStep(code: Code, step: TraceStep): void {
  const named = describe(step.node);
  if (isPublish(step)) refuse('publish-in-span', `${named} would publish before the commit. ${USE_CAPTURED}`);
  if (step.kind === 'external' && !isInFailurePath(step))
    refuse('external-await', `${named} may reach outside the process, while the transaction is open. ${USE_CAPTURED}`);
  if (!isQuery(step)) return;
  if (step.action !== 'read' && step.action !== 'write')
    refuse('helper-own-transaction', `${named} has a transaction or connection of its own. ${USE_CAPTURED}`);
  if (isInFailurePath(step) || flowOf(step, true).swallowers.length > 0)
    refuse('catch-in-span', `${named} needs a savepoint, as the code goes on after a failed query. ${USE_CAPTURED}`);
  if (levelsOf(step).some(({ node }) => useOf(node).isStarted))
    refuse('parallel-writes', `${named} is not awaited by itself, where it stands. ${USE_CAPTURED}`);
  for (const { frame, node } of levelsOf(step)) {
    const call = code.resolved(node);
    if (frame.kind !== 'root' && frame.kind !== 'call')
      refuse('write-in-closure', `${named} is in a callback. Call it in a 'for … of' loop of the function itself.`);
    if (call === undefined || !usesDatabase(call))
      refuse('unknown-call', `${describe(node)} cannot be given the transaction's manager. ${USE_CAPTURED}`);
  }
}

/**
 * Applies the rules for the service as a whole. This form uses TypeORM's own transaction, so it ignores the refusals
 * about an ambient transaction and about SQLite.
 */
function judgeService(state: PlanState, ignored: readonly RefusalCode[]): void {
  const verdict = new Verdict({}, { takesDefaults: false });
  const isServer = (state.code.context.service.database ?? 'sqlite') !== 'sqlite';
  checkService({ ...state, verdict });
  enforce(verdict, [...ignored, 'transaction-handed-in', ...(isServer ? [] : ['database-unsupported'])]);
}

/**
 * Judges the steps of a transaction that exists. It stays as it is, so its writes only have to take part. `handle`
 * names its manager or query runner, and is null for an ambient one.
 */
export function judgeJoinedTransaction(subject: Subject, steps: readonly TraceStep[], handle: string | null): void {
  const queries = steps.filter(isQuery);
  for (const { span, file, line } of subject.findings.flatMap(({ writes }) => writes))
    if (!queries.some(({ node }) => isWithin(span, rangeOf(node))))
      refuse('unknown-call', `The write at ${file}:${line} cannot be followed from the transaction. Call it directly.`);
  const required = subject.kind === 'subscriber' ? queries : queries.filter(isWrite);
  for (const step of required) {
    if (flowOf(step, true).isUnawaited)
      refuse('write-not-awaited', `Nothing waits for ${describe(step.node)}, so the commit may not either. Await it.`);
    if (handle !== null) guardTakesPart(step, handle);
  }
  // The call that opens the transaction tells its connection. Hooks run in that transaction already.
  const whole = traceNodes(subject, [subject.fn.body ?? subject.fn]);
  judgeService({ ...whole, steps: whole.steps.filter((step) => isQuery(step) && step.orm.id === 'typeorm') }, ['hook']);
}

/**
 * Refuses a query that may not use the transaction. It follows the handle from argument to parameter, down to the
 * query.
 */
function guardTakesPart(step: QueryStep, handle: string): void {
  let handles = [handle];
  const isGiven = (node: ts.Node | undefined): boolean =>
    node !== undefined &&
    handles.some((name) => mentionsHandle(node, name) || (name === 'this' && /^super\./.test(node.getText())));
  for (const { frame, node } of levelsOf(step).toReversed()) {
    const { site, fn, kind } = frame;
    if (kind === 'call' && site !== null && ts.isCallExpression(site))
      handles = [
        ...fn.parameters.flatMap(({ name }, index) => (isGiven(site.arguments[index]) ? bindingNames(name) : [])),
        ...(isGiven(site.expression) ? ['this'] : []),
      ];
    if (!isGiven(node))
      refuse(
        'transaction-shape',
        `${describe(node)} stands in a transaction and is not given '${handle}', so it may not take part.`,
      );
  }
}
