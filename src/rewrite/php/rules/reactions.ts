/**
 * Finds a reaction: a `catch` or `finally` that answers an error with effects of its own, such as
 *   try { $bus->dispatch($placed); } catch (\Throwable) { $em->remove($order); $em->flush(); }
 * It may undo or repeat the work, so a rewrite must not hide the error from it or send the event all the same.
 */
import { childrenOfType, fieldOf, sourceOf, type PhpNode } from '../../../frontends/php/syntax.js';
import { mayGuess } from '../../engine/guesses.js';
import {
  ancestorsOf,
  argumentValues,
  contains,
  findOwn,
  isLoop,
  nameOf,
  type Located,
} from '../reading/source/nodes.js';
import type { PhpCode } from '../reading/trace/code.js';
import { isUnknownCall } from '../reading/trace/external-calls.js';
import { outsideEffectOf } from '../reading/trace/outside-effects.js';
import { caughtTypes, isWrite, rethrows, rootOf, type TraceStep } from '../reading/trace/steps.js';
import { traceBody } from '../reading/trace/traces.js';
import { callsOf, methodAround } from '../reading/trace/call-graph.js';
import { SEND_ERRORS } from './sends.js';

/**
 * Returns a `catch` that reacts to a failed send, in the handler or below it. `calls` lead from the handler to the
 * send.
 */
export function findSendReaction(code: PhpCode, calls: readonly Located[]): Located | undefined {
  return findAround({ code, types: SEND_ERRORS, seen: 'error-stops' }, calls.toReversed());
}

/** Returns a `catch` or `finally` that reacts to any error of a call, in its function or in a known caller. */
export function findReaction(code: PhpCode, call: Located): Located | undefined {
  return findAround({ code, types: /^/, seen: new Set() }, [call]);
}

interface Search {
  readonly code: PhpCode;
  /** The short names of the classes that the error may have. */
  readonly types: RegExp;
  /** The methods whose callers have been searched. With `error-stops`, neither callers nor a `finally` count. */
  readonly seen: Set<PhpNode> | 'error-stops';
}

/**
 * Follows an error outwards through the `try` statements around `places`, and then through the callers. Returns the
 * first clause that reacts. `places` are the calls that the error passes, innermost first.
 */
function findAround({ code, types: given, seen }: Search, places: readonly Located[]): Located | undefined {
  let types = given;
  for (const { file, node } of places)
    for (const statement of ancestorsOf(node).filter(({ type }) => type === 'try_statement')) {
      const catches = childrenOfType(statement, 'catch_clause').filter(
        (clause) =>
          contains(fieldOf(statement, 'body') ?? statement, node) &&
          caughtTypes({ file, node: clause }).some((type) => types.test(type)),
      );
      const finallies = childrenOfType(statement, 'finally_clause').filter((clause) => !contains(clause, node));
      const clauses = seen === 'error-stops' ? catches : [...catches, ...finallies];
      // Where the error of an outage stops at the send, no attempt follows, and recovery makes the next one.
      const send = seen === 'error-stops' ? { file, node } : undefined;
      const found = clauses.find((clause) => reacts(code, { file, node: clause }, send));
      if (found !== undefined) return { file, node: found };
      // The error ends here if a `catch` takes everything, and none passes it on by a `throw` or a returned value.
      const takesAll = (clause: PhpNode): boolean =>
        caughtTypes({ file, node: clause }).some((type) => /^(?:Throwable|Exception)$/.test(type));
      const throws = (clause: PhpNode): boolean =>
        findOwn([clause], ({ type }) => type === 'throw_expression').length > 0;
      const returnsValue = (clause: PhpNode): boolean =>
        findOwn([clause], ({ type, children }) => type === 'return_statement' && children.length > 0).length > 0;
      if (catches.some(takesAll) && !catches.some(throws) && !catches.some(returnsValue)) return undefined;
      // It may throw another class.
      if (catches.some(throws)) types = /^/;
    }
  const method = methodAround(places.at(-1) as Located);
  if (seen === 'error-stops' || method === undefined || seen.has(method.node)) return undefined;
  seen.add(method.node);
  for (const call of callsOf(code, method)) {
    const site = code.project.locate(call.span);
    if (site === null || code.isGenerated(site.file.path)) continue;
    // Messenger wraps the errors of a handler.
    const next = { code, types: call.deliveries === undefined ? types : /^/, seen };
    const found = findAround(next, [site]);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Whether a `catch` or `finally` does more than log and clean up. Another attempt at `send` does not count. */
function reacts(code: PhpCode, clause: Located, send: Located | undefined): boolean {
  const steps = traceBody(code, clause);
  if (clause.node.type === 'finally_clause') return steps.some((step) => isWrite(step) || step.kind === 'publish');
  const isRetry = (step: TraceStep): boolean =>
    send !== undefined &&
    ((step.kind === 'publish' && toText(rootOf(step)) === toText(send)) ||
      /^u?sleep$/.test(nameOf(step.file, step.node)));
  if (steps.some((step) => hasEffect(code, step) && !isRetry(step))) return true;
  return !rethrows(clause.node) && (mayRepeatWork(code, clause, send) || leavesItToLater(code, clause));
}

/** Logging, reporting and cleaning up do not count. */
function hasEffect(code: PhpCode, step: TraceStep): boolean {
  if ((step.kind === 'external' || step.kind === 'library') && isReport(step) && mayGuess(code.context, 'metric-call'))
    return false;
  if (step.kind === 'external') return outsideEffectOf(code, step) === 'unknown';
  if (step.kind === 'library') return isUnknownCall(code, step);
  return isWrite(step) || step.kind === 'publish' || step.kind === 'change';
}

function toText({ file, node }: Located): string {
  return sourceOf(file, node).replace(/\s/g, '');
}

/** True for a call that counts a failure, or whose name says that it reports the error that it is given. */
function isReport({ file, node }: Located): boolean {
  const name = nameOf(file, node);
  if (/^(?:h?incr(?:by)?|inc|increment\w*|count\w*)$/i.test(name))
    return /fail|error|retr(?:y|ies)|metric|stat(?:s|istic)|monitor/i.test(sourceOf(file, node));
  const isGivenError = /^\$(?:e|ex|t|err\w*|\w*[eE]xception|throwable)$/.test(sourceOf(file, argumentValues(node)[0]));
  return isGivenError && /^(?:report|notice|notify|capture|track|record|log)/.test(name);
}

/** Whether a loop may try again after a `catch`, and then does more than send. */
function mayRepeatWork(code: PhpCode, clause: Located, send: Located | undefined): boolean {
  const loop = ancestorsOf(clause.node).find((node) => isLoop(node) && node.type !== 'foreach_statement');
  const method = methodAround(clause);
  if (loop === undefined) return false;
  if (send === undefined || method === undefined) return true;
  const isWork = (step: TraceStep): boolean => isWrite(step) || step.kind === 'change';
  return traceBody(code, method).some((step) => isWork(step) && contains(loop, rootOf(step).node));
}

/** Whether a later write may depend on what a `catch` has assigned. */
function leavesItToLater(code: PhpCode, clause: Located): boolean {
  const method = methodAround(clause);
  return (
    method !== undefined &&
    findOwn([clause.node], ({ type }) => type === 'assignment_expression').length > 0 &&
    traceBody(code, method).some((step) => isWrite(step) && rootOf(step).node.start >= clause.node.end)
  );
}
