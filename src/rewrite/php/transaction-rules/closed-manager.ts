/**
 * The rule for code that goes on using Doctrine after a scope has failed:
 *   try { $this->place($order); } catch (\Exception) { $em->persist($failure); $em->flush(); }
 * A scope that rolls back after a flush closes the entity manager, which would otherwise treat the rolled-back changes
 * as saved. The `flush` above works today, and would then throw.
 */
import { oncePerObject } from '../../../core/memo.js';
import { classNameOf } from '../../../frontends/php/names.js';
import { childOfType, childrenOfType, fieldOf, type PhpNode } from '../../../frontends/php/syntax.js';
import { PHP_KEEP, PHP_CLOSE, closedText } from '../../engine/questions/errors.js';
import type { Decision } from '../../engine/verdict.js';
import { callsOf, methodAround } from '../reading/trace/call-graph.js';
import { flushesAfterRequest } from '../rules/late-flushes.js';
import { isCommittedBetween } from '../rules/partial-commits.js';
import { answerTo, idOf, type ScopePlan } from '../rules/plan-state.js';
import { leavesFunction } from '../reading/source/flow.js';
import {
  ancestorsOf,
  contains,
  describe,
  enclosingFunction,
  isCall,
  nameOf,
  oncePerNode,
  unwrap,
  type Located,
} from '../reading/source/nodes.js';
import { classAround, createdClass } from '../reading/source/project.js';
import type { PhpCode } from '../reading/trace/code.js';
import { hasOwnMiddleware } from '../reading/trace/routing.js';
import {
  catchAround,
  isWrite,
  mayPrecede,
  picking,
  rethrows,
  swallowersOf,
  type TraceStep,
} from '../reading/trace/steps.js';
import { traceBody } from '../reading/trace/traces.js';
import { assumeKeep } from './throws.js';

/**
 * Asks if code may use the entity manager after such a failure. With `partial.keeps` the scope commits despite an
 * error, so only one that aborts the transaction counts.
 */
export function checkClosedManager(plan: ScopePlan): void {
  const { code, region, steps, partial } = plan;
  const [first] = region.statements;
  const mayFail = oncePerObject(
    (step: TraceStep) => mayFailAfterFlush(plan, step) && (partial?.keeps !== true || abortsTransaction(plan, step)),
  );
  if (first === undefined || !steps.some(mayFail)) return;
  const findCause = (clause: Located): TraceStep | undefined =>
    steps.find((step) => mayReach(code, step, clause) && mayFail(step));
  const clause = findContinuingClause({ code, findCause, seen: new Set() }, { file: region.file, node: first });
  const cause = clause && findCause(clause);
  if (clause === undefined || cause === undefined) return;
  const canKeep =
    partial !== undefined &&
    !partial.keeps &&
    answerTo(plan, 'throw') === undefined &&
    !steps.some((step) => abortsTransaction(plan, step) && mayFail(step));
  const question: Decision = {
    id: idOf(plan, 'closed'),
    text: closedText(describe(clause), describe(cause)),
    choices: canKeep ? [PHP_CLOSE, PHP_KEEP] : [PHP_CLOSE],
  };
  if (!canKeep) plan.verdict.decide(question);
  // In a transaction that is open already, the owner is asked. Otherwise `keep` is assumed.
  else if (plan.isAlwaysInTransaction) partial.keeps = plan.verdict.decide(question) === PHP_KEEP.value;
  else partial.keeps = assumeKeep(plan, question, cause);
}

/** On PostgreSQL a failed statement aborts the transaction, unless one of the code's own is around it. */
function abortsTransaction({ code }: ScopePlan, { kind, transactions }: TraceStep): boolean {
  return kind === 'statement' && transactions.length === 0 && !code.isOnMysql;
}

const flushesAndPublishes = picking('flush', 'publish');

/**
 * Whether a step can throw after an uncommitted flush or publish, and so newly close the entity manager. A flush that
 * fails does not count: that closes it today, too.
 */
function mayFailAfterFlush({ code, steps, partial }: ScopePlan, step: TraceStep): boolean {
  // A middleware of the project may throw during the dispatch.
  const isChecked =
    step.kind === 'publish' && [...code.settings.messenger.buses.keys()].some((bus) => hasOwnMiddleware(code, bus));
  return (
    (isChecked || ['throw', 'external', 'statement', 'library'].includes(step.kind)) &&
    swallowersOf(step, /^(?:Throwable|Exception)$/).length === 0 &&
    !step.transactions.some(closesManager) &&
    flushesAndPublishes(steps).some(
      (each) => mayPrecede(each, step) && !isCommittedBetween(partial?.points ?? [], each, step),
    )
  );
}

function closesManager({ file, node }: Located): boolean {
  return isCall(node) && nameOf(file, node) === 'wrapInTransaction';
}

const caughtClasses = oncePerNode(({ file, node }) =>
  (fieldOf(node, 'type')?.children ?? []).map((type) => classNameOf(file, type.children[0] ?? type)),
);

/**
 * Whether the error of a step may reach a clause. A `catch` of the project's own exception classes takes only what a
 * `throw` of the project makes.
 */
function mayReach({ project }: PhpCode, step: TraceStep, clause: Located): boolean {
  const caught = caughtClasses(clause);
  if (caught.length === 0 || caught.some((name) => project.findClass(name) === null)) return true;
  const [thrown] = step.kind === 'throw' ? step.node.children : [];
  if (thrown === undefined) return false;
  const type = createdClass({ file: step.file, node: unwrap(thrown) });
  // What a `catch` throws again is a step of its own.
  if (type === null) return catchAround(step) === undefined;
  return project.lineage(type).some((name) => caught.includes(name));
}

/** Whether a `catch` returns from a controller's action or a command, after which nothing of the project writes. */
function endsEntry(code: PhpCode, method: Located, clause: PhpNode): boolean {
  const owner = classAround(method)?.name ?? '';
  return (
    code.project.lineage(owner).some((name) => /Controller$|\\Console\\Command\\Command$/.test(name)) &&
    callsOf(code, method).length === 0 &&
    enclosingFunction(clause) === method.node &&
    leavesFunction(fieldOf(clause, 'body') ?? clause) &&
    !flushesAfterRequest(code)
  );
}

interface Search {
  readonly code: PhpCode;
  /** Returns the first step whose failure a clause may see. */
  readonly findCause: (clause: Located) => TraceStep | undefined;
  /** The methods whose callers have been searched. */
  readonly seen: Set<PhpNode>;
}

/**
 * Returns a `catch` or `finally` around a place, or around a call that leads there, after which the entity manager may
 * be used.
 */
function findContinuingClause(search: Search, place: Located): Located | undefined {
  const { code, findCause, seen } = search;
  const { file } = place;
  const method = methodAround(place);
  if (method === undefined) return undefined;
  const writesIn = (clause: PhpNode): boolean => traceBody(code, { file, node: clause }).some(isWrite);
  const mayGoOn = (clause: PhpNode): boolean => !rethrows(clause) && !endsEntry(code, method, clause);
  for (const node of ancestorsOf(place.node, method.node)) {
    if (closesManager({ file, node })) return undefined;
    if (node.type !== 'try_statement') continue;
    const body = fieldOf(node, 'body');
    if (body === undefined) continue;
    const catches = contains(body, place.node) ? childrenOfType(node, 'catch_clause') : [];
    const clause = catches.find(
      (each) => findCause({ file, node: each }) !== undefined && (mayGoOn(each) || writesIn(each)),
    );
    if (clause !== undefined) return { file, node: clause };
    const last = childOfType(node, 'finally_clause');
    if (last !== undefined && !contains(last, place.node) && writesIn(last)) return { file, node: last };
  }
  if (seen.has(method.node)) return undefined;
  seen.add(method.node);
  for (const call of callsOf(code, method)) {
    const site = code.project.locate(call.span);
    if (site === null || code.isGenerated(site.file.path)) continue;
    const found = findContinuingClause(search, site);
    if (found !== undefined) return found;
  }
  return undefined;
}
