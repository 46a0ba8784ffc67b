/**
 * Looks at the callers of a handler: which of them hold a transaction around it, and which flush after it. The first
 * decides when a stored message commits. The second is a hazard: if a caller runs
 * `$service->place($order); $em->flush();`, a scope in `place` would commit the message before its write.
 */
import { transactionsOf, type ResolvedCall, type TransactionSite } from '../../../core/finding.js';
import { isSameSpan } from '../../../core/place.js';
import { sourceOf, type PhpNode } from '../../../frontends/php/syntax.js';
import {
  ancestorsOf,
  describe,
  findOwn,
  isCall,
  nameOf,
  ofType,
  spanOf,
  type Located,
} from '../reading/source/nodes.js';
import { isOneWriteScope, RUNS_TRANSACTION } from '../reading/trace/actions.js';
import { callsOf, methodAround } from '../reading/trace/call-graph.js';
import type { PhpCode } from '../reading/trace/code.js';
import { handlesInTransaction } from '../reading/trace/routing.js';
import { isWrite, rootOf } from '../reading/trace/steps.js';
import { traceBody } from '../reading/trace/traces.js';
import { mayLeaveFlush } from './flushes.js';
import { describeSubject, type Plan, type ScopePlan } from './plan-state.js';

/** Returns the transactions that a caller, a middleware or a flush may have open around a region. */
export function findOuterTransactions({ steps, findings }: ScopePlan): readonly TransactionSite[] {
  const own = steps.flatMap(({ transactions }) => transactions).map(spanOf);
  return findings
    .flatMap(({ writes }) => writes.flatMap(transactionsOf))
    .filter((site) => site !== null)
    .filter((site) => !own.some((span) => isSameSpan(span, site.span)));
}

/**
 * A handler that only persists leaves the flush to its callers. Where one of them has no transaction, a scope in the
 * handler would commit the message before the write.
 */
export function checkFlushingCallers(plan: Plan, handler: Located): void {
  if (!mayLeaveFlush(traceBody(plan.code, handler))) return;
  const flush = findPlainFlush(plan.code, { fn: handler, flush: null }, new Set());
  if (flush !== null)
    plan.verdict.refuse(
      'transaction-handed-in',
      `${describeSubject(plan)} can end without a flush, and ${describe(flush)} can do so outside a transaction, after the message would be stored. Put the scope around both, in that function.`,
    );
}

/**
 * Searches the call graph upwards from `fn` for a path to an entry point on which no transaction is open. Returns the
 * first flush after the call on that path, or null if there is none. `flush` is the one that has been passed so far.
 */
function findPlainFlush(
  code: PhpCode,
  { fn, flush }: { readonly fn: Located; readonly flush: Located | null },
  seen: Set<string>,
): Located | null {
  const key = `${fn.file.path}:${fn.node.end}`;
  if (seen.has(`${key} ${flush === null}`)) return null;
  seen.add(`${key} ${flush === null}`);
  const calls = callsOf(code, fn);
  const isConsumer = code.context.analysis.result.subscribers.some(({ span }) => `${span.file}:${span.end}` === key);
  // Nothing calls it, so this is an entry point.
  if (calls.length === 0) return isConsumer ? null : flush;
  for (const call of calls) {
    const site = code.project.locate(call.span);
    if (site === null) continue;
    const caller = methodAround(site);
    if (caller === undefined || isInTransaction(site, call)) continue;
    const later = traceBody(code, caller).find((step) => isWrite(step) && rootOf(step).node.start >= site.node.end);
    if (later !== undefined && later.transactions.length > 0) continue;
    const ownFlush = later === undefined ? null : rootOf(later);
    const found = findPlainFlush(code, { fn: caller, flush: flush ?? ownFlush }, seen);
    if (found !== null) return found;
  }
  return null;
}

/** Whether a known caller, or with `countsBuses` a bus on the way from it, runs a function in a transaction. */
export function hasCallerWithTransaction(
  code: PhpCode,
  fn: Located,
  countsBuses = true,
  seen = new Set<PhpNode>(),
): boolean {
  if (seen.has(fn.node)) return false;
  seen.add(fn.node);
  return callsOf(code, fn).some((call) => {
    const site = code.project.locate(call.span);
    if (site === null) return false;
    const isDefault = ancestorsOf(site.node).some((node) => isOneWriteScope({ file: site.file, node }));
    if ((countsBuses ? isInTransaction(site, call) : isInOwnTransaction(site)) && !isDefault) return true;
    const caller = methodAround(site);
    return caller !== undefined && hasCallerWithTransaction(code, caller, countsBuses, seen);
  });
}

/**
 * Finds a call on the way to a function that stands in a `catch`, before a `throw`. Unless a bus has the transaction, one
 * that its `try` opens or rolls back has ended by then.
 */
export function findRethrowingCaller(code: PhpCode, fn: Located, isUnderBus: boolean): Located | undefined {
  const functions = new Map([[fn.node, fn]]);
  for (const callee of functions.values())
    for (const site of callsOf(code, callee).flatMap(({ span }) => code.project.locate(span) ?? [])) {
      const clause = ancestorsOf(site.node).find(ofType('catch_clause'));
      const throws = findOwn(clause?.children ?? [], ofType('throw_expression'));
      const hasEnded = (): boolean => /transaction|rollback/i.test(sourceOf(site.file, clause?.parent ?? undefined));
      if (throws.some(({ start }) => start >= site.node.end) && (isUnderBus || !hasEnded())) return site;
      const caller = methodAround(site);
      if (caller !== undefined && !functions.has(caller.node)) functions.set(caller.node, caller);
    }
  return undefined;
}

function isInTransaction(site: Located, call: ResolvedCall): boolean {
  return handlesInTransaction(call) || isInOwnTransaction(site);
}

function isInOwnTransaction({ file, node }: Located): boolean {
  return ancestorsOf(node).some((each) => isCall(each) && RUNS_TRANSACTION.test(nameOf(file, each)));
}
