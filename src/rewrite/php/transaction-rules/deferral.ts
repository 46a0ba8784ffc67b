/**
 * Finds the statements that can move out of a transaction, into `$outbox->afterCommit(fn () => $mailer->send($mail))`.
 * Only those that send a notification (the effect `notice`) or clear a cache can, and only if nothing that stays behind
 * depends on them. A deferral is such a statement with its traced steps.
 */
import { childrenOfType, type PhpNode } from '../../../frontends/php/syntax.js';
import { methodAround } from '../reading/trace/call-graph.js';
import { followsOpenWrite, statementsAround, type Deferral } from '../rules/partial-commits.js';
import type { ScopePlan } from '../rules/plan-state.js';
import { isImplemented } from '../rules/implementations.js';
import { doesMoreThanLog } from '../rules/sends.js';
import { isJump } from '../reading/source/flow.js';
import { ancestorsOf, contains, findAll, isLoop, ofType } from '../reading/source/nodes.js';
import { referenceTakers } from '../reading/source/references.js';
import { mentionsIn, Variable } from '../reading/source/variables.js';
import { outsideEffectOf } from '../reading/trace/outside-effects.js';
import { mayChangeState } from '../reading/trace/state-changes.js';
import { isWrite, mayPrecede, rootOf, swallowersOf, type TraceStep } from '../reading/trace/steps.js';

/**
 * Returns the statements around these external calls that can wait for the commit. An external call that is not among
 * `calls` stays in its place, and so do those before it.
 */
export function findDeferrals(plan: ScopePlan, calls: readonly TraceStep[]): readonly Deferral[] {
  // The scope can only commit as a whole, or runs inside a flush.
  if (plan.partial === undefined || plan.isInFlush === true) return [];
  const wanted = calls.filter((call) => /^(?:notice|cache-clear)$/.test(outsideEffectOf(plan.code, call)));
  if (wanted.length === 0 || !isImplemented(plan, 'afterCommit')) return [];
  const found = wanted
    .flatMap((call) => findAround(plan, call) ?? [])
    .filter(({ steps }) => steps.every((step) => step.kind !== 'external' || calls.includes(step)));
  const distinct = [...new Map(found.map((each) => [each.statement, each])).values()];
  let deferrals = distinct.filter(
    (each) => !distinct.some((outer) => outer !== each && contains(outer.statement, each.statement)),
  );
  // A statement that has to stay may hold back others, so repeat until none drops out.
  for (;;) {
    const waiting = new Set(deferrals.flatMap(({ steps }) => steps));
    const staying = plan.steps.filter((step) => !waiting.has(step));
    const free = deferrals.filter(
      ({ steps }) =>
        !steps.some((call) => call.kind === 'external' && staying.some((step) => dependsOn(plan, step, call))),
    );
    if (free.length === deferrals.length) return free;
    deferrals = free;
  }
}

/** Whether a step that stays in the transaction counts on a call having run, or decides it. */
function dependsOn(plan: ScopePlan, step: TraceStep, call: TraceStep): boolean {
  const effect = step.kind === 'external' || step.kind === 'cache-read' ? outsideEffectOf(plan.code, step) : 'none';
  if (effect === 'cache-read') return outsideEffectOf(plan.code, call) !== 'notice' && followsOpenWrite(plan, step);
  return (
    (effect !== 'none' || isWrite(step) || /^(?:change|clear|lock|unlock)$/.test(step.kind)) && mayPrecede(call, step)
  );
}

/** Returns the smallest statement that can wait and has the reads that decide a call. */
function findAround(plan: ScopePlan, call: TraceStep): Deferral | undefined {
  const reads = ({ steps }: Deferral): number =>
    steps.filter((step) => outsideEffectOf(plan.code, step) === 'cache-read').length;
  return statementsAround(plan, call)
    .flatMap((statement) => toDeferral(plan, statement) ?? [])
    .toSorted((a, b) => reads(b) - reads(a))[0];
}

const isMovable = ofType('expression_statement', 'if_statement', 'try_statement', 'foreach_statement');
const leavesOrPrints = ofType('return_statement', 'yield_expression', 'echo_statement');

/** Returns a statement as a deferral, or null if running it after the commit could change what the code does. */
function toDeferral(plan: ScopePlan, statement: PhpNode): Deferral | null {
  const { code, region } = plan;
  const steps = plan.steps.filter((step) => contains(statement, rootOf(step).node));
  const canWait = (step: TraceStep): boolean => {
    if (step.transactions.length > 0) return false;
    if (step.kind === 'external') return /^(?:notice|cache-\w+|none)$/.test(outsideEffectOf(code, step));
    return /^(?:library|read|cache-read)$/.test(step.kind);
  };
  if (!isMovable(statement) || !steps.every(canWait)) return null;
  const reacts = (node: PhpNode): boolean =>
    node.type === 'catch_clause' && doesMoreThanLog({ file: region.file, node });
  if (findAll([statement], (node) => isJump(node) || leavesOrPrints(node) || reacts(node)).length > 0) return null;
  const isContained = (step: TraceStep): boolean =>
    swallowersOf(step, /^(?:Throwable|Exception)$/).some((clause) => contains(statement, rootOf(clause).node));
  const mayThrow = steps.some((step) => step.kind === 'external' && !isContained(step));
  if ((mayThrow && isFailureHandled(plan, statement)) || seesOtherState(plan, statement)) return null;
  const uses = findUses(plan, statement);
  if (uses === null) return null;
  return { statement, steps, uses, mayThrow };
}

/** Whether a `catch` or a redelivery answers the failure of a statement. */
function isFailureHandled({ code, region: { file } }: ScopePlan, statement: PhpNode): boolean {
  const method = methodAround({ file, node: statement })?.node;
  return (
    ancestorsOf(statement).some((node) => childrenOfType(node, 'catch_clause').length > 0) ||
    code.context.analysis.result.subscribers.some(({ span }) => span.file === file.path && span.end === method?.end)
  );
}

/** Whether a statement, or the code that would overtake it, changes an object. */
function seesOtherState({ code, region }: ScopePlan, statement: PhpNode): boolean {
  const from = ancestorsOf(statement).findLast((node) => isLoop(node) && contains(region, node)) ?? statement;
  const seen = new Set<PhpNode>();
  return findAll(region.statements, ({ start }) => start >= from.start).some((node) =>
    mayChangeState(code, { file: region.file, node }, seen),
  );
}

/** Returns the variables that a closure around a statement copies; null if copies would not do. */
function findUses({ code, region: { file, fn } }: ScopePlan, statement: PhpNode): readonly string[] | null {
  const mentions = mentionsIn(file, fn, referenceTakers(code.project));
  const inside = mentions.filter(({ node }) => contains(statement, node));
  const uses: string[] = [];
  for (const name of new Set(inside.map((each) => each.name))) {
    const variable = new Variable(
      file,
      fn,
      name,
      mentions.filter((each) => each.name === name),
    );
    const isCaught = (node: PhpNode): boolean =>
      ancestorsOf(node, fn).some(
        (clause) => clause.type === 'catch_clause' && variable.mentions.some((each) => each.node.parent === clause),
      );
    const isOnlyRead = inside.every((each) => each.name !== name || each.access === 'read');
    if (isOnlyRead) {
      if (statement.type !== 'expression_statement' && !variable.isSetAt(statement)) return null;
      uses.push(name);
      continue;
    }
    const isSeenOutside =
      variable.declaration !== undefined ||
      variable.mentions.some(({ node }) => !contains(statement, node) && !isCaught(node));
    if (isSeenOutside) return null;
  }
  return uses;
}
