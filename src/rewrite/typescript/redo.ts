/**
 * Finds earlier rewrites that `outboxify status` should advise the user to redo. A scope without `quiet` is one
 * transaction, and in two cases that is known to change what its handler does:
 * - a `catch` outside it takes back a write that the scope has already rolled back;
 * - a call was moved into `afterCommit(…)` by default, and not by the user's answer.
 */
import type { Place } from '../../core/place.js';
import { ts } from '../../core/typescript.js';
import { callsIn, enclosingFunction, lineOf, type FunctionNode } from '../../editing/ast.js';
import { contextFor, type RewriteInput } from '../engine/context.js';
import { findCatchWithEffects } from './scope/compensation.js';
import { Code } from './reading/code/code.js';
import { findScopeDecorator, isDefaultScope } from './reading/code/scope-syntax.js';
import { describe, fileOf } from './reading/code/steps.js';
import { findScopes, reachedFrom, workOf } from './undo/other-scopes.js';

/** Calls that have to follow the send, such as closing a client or answering a request. Moving them is always right. */
const FOLLOWS_SEND = /\.(?:close|disconnect|quit|connect|ack|flush|drain)\(|^(?:res|response|reply)\.|^resolve\(/;

export function findScopesToRedo(input: RewriteInput): readonly (Place & { readonly reason: string })[] {
  return findScopes(input.workspace).flatMap((scope) => {
    const call = ts.isCallExpression(scope) ? scope : findScopeDecorator(scope);
    if (call === null || isDefaultScope(call) || call.expression.getText() === 'withInbox') return [];
    const options = call.arguments[0]?.getText() ?? '';
    const code = new Code(contextFor(input, fileOf(scope), {}), true);
    const repeatedUndo = /\bkeep: true\b/.test(options) ? null : findRepeatedUndo(code, scope);
    const reasons = [repeatedUndo, ...workOf(scope).map((work) => findDefaultMove(code, work))];
    return reasons
      .filter((reason) => reason !== null)
      .map((reason) => ({ file: fileOf(scope), line: lineOf(scope), reason }));
  });
}

/**
 * Describes a `catch` around the scope, or around a call of its function, that may undo a write. Null if there is none.
 */
function findRepeatedUndo(code: Code, scope: ts.Node): string | null {
  const fn = ts.isCallExpression(scope) ? enclosingFunction(scope) : (scope as FunctionNode);
  const callers = fn === null ? [] : code.callersOf(fn);
  const calls: readonly ts.Node[] = ts.isCallExpression(scope) ? [scope, ...callers] : callers;
  const [found] = calls
    .filter((call) => enclosingFunction(call) !== null)
    .flatMap((call) => findCatchWithEffects(code, call) ?? []);
  if (found === undefined) return null;
  return `the 'catch' at ${fileOf(found)}:${lineOf(found)} may take back a write that the scope has rolled back already`;
}

/** Describes a call in `afterCommit(…)` for which no answer `after` is recorded. Null if there is none. */
function findDefaultMove(code: Code, work: FunctionNode): string | null {
  const answered = Object.entries(code.context.answers).flatMap(([id, value]) => (value === 'after' ? id : []));
  const moved = [...reachedFrom(work, code.context)]
    .flatMap((fn) => callsIn(fn))
    .filter((call) => code.generatedName(call) === 'afterCommit')
    .flatMap(({ arguments: [callback] }) => (callback === undefined ? [] : callsIn(callback).slice(0, 1)))
    .find((call) => {
      const name = call.getText().replace(/^this\.|\([^]*/g, '');
      return !FOLLOWS_SEND.test(call.getText()) && !answered.some((id) => id.includes(`:${name}`));
    });
  if (moved === undefined) return null;
  return `${describe(moved)} was moved after the commit without a question`;
}
