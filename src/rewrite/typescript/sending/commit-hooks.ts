/**
 * Reads the callbacks that run behind the code's own commit, before its caller goes on:
 *
 *     transaction.afterCommit(() => cache.del(key));   // if this fails, the transaction rejects although it has committed
 */
import { ts } from '../../../core/typescript.js';
import { callsIn, isFunctionNode, isInside, type FunctionNode } from '../../../editing/ast.js';
import { identifiersIn } from '../../../editing/scope.js';
import { refuse } from '../../engine/refusal.js';
import { amongReachedCalls } from '../reading/calls/reached-calls.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { findInSources, oncePerService } from '../reading/code/sources.js';
import { describe, type Level } from '../reading/code/steps.js';
import { calleeFunctions, endsOf } from '../reading/values/origins.js';
import { changedBy, changedByHelper, findLater } from '../rules/changed-values.js';
import { localsIn } from '../rules/deferral.js';
import { findCommitHooks } from '../rules/hooks.js';
import { levelAt } from './compensation.js';
import { isId } from '../rules/locked-values.js';
import { listOpenStretches, type Stretch } from '../rules/open-stretches.js';

function registersHook(call: ts.CallExpression): boolean {
  return ts.isPropertyAccessExpression(call.expression) && methodOf(call) === 'afterCommit';
}

const registrationsOf = amongReachedCalls((_, call) => registersHook(call));

/** Those of TypeORM and MikroORM, which hear of every commit. */
const listSubscribers = oncePerService((code, _: null) =>
  findInSources(code, /\bafterTransactionCommit\b/, ts.isMethodDeclaration).filter(
    ({ name }) => name.getText() === 'afterTransactionCommit',
  ),
);

/** Returns the hooks that the commit of these stretches runs. */
export function listCommitHooks(code: Code, stretches: readonly Stretch[]): readonly FunctionNode[] {
  const callbacks = stretches
    .flatMap(({ fn }) => callsIn(fn).flatMap((call) => registrationsOf(code, call)))
    .flatMap((call) => call.arguments.flatMap((each) => endsOf(code, each)));
  return [...callbacks, ...listSubscribers(code, null)].filter(isFunctionNode);
}

/** Says in a sentence which hook could keep the explicit form from its `send`, or returns null. A model may register one too. */
export const describeHookBeforeSend = oncePerService((code, _: null): string | null => {
  const registrations = findInSources(code, /\.afterCommit\(/, ts.isCallExpression);
  const [hook] = [...registrations.filter(registersHook), ...listSubscribers(code, null)];
  return hook === undefined ? null : `If ${describe(hook)} fails behind the commit, the send is not reached.`;
});

const waitsIn = amongReachedCalls((code, call) =>
  calleeFunctions(code, call).some((fn) => listPromiseHooks(code).some((hook) => isInside(hook, fn))),
);

function listPromiseHooks(code: Code): readonly ts.Node[] {
  return findCommitHooks(code, null).filter(({ text }) => text === 'executionPromise');
}

/** A scope can neither hold a commit that others wait for, nor store the message of a callback that follows it. */
export function checkExecutionPromise(code: Code, handler: FunctionNode): void {
  if (listPromiseHooks(code).length === 0) return;
  const hook =
    listPromiseHooks(code).find((each) => isInside(each, handler))?.parent ??
    callsIn(handler).flatMap((call) => waitsIn(code, call))[0];
  if (hook !== undefined)
    refuse('hook', `${describe(hook)} acts at a commit. Move that work behind the 'await' of the transaction.`);
}

/** Finds where a caller changes, before the commit, an object from which a callback reads more than ids. */
export function findChangeByCaller(code: Code, callback: Level): ts.Node | undefined {
  const read = localsIn(callback.node).filter(
    ({ name, declaration }) => !isId(name) && !isInside(declaration, callback.node),
  );
  if (read.length === 0) return undefined;
  const [, ...callers] = listOpenStretches(code, callback);
  for (const { site, end } of callers) {
    const result = ts.findAncestor(site, (node) => ts.isVariableDeclaration(node) || ts.isStatement(node));
    const handed = [
      ...(ts.isCallExpression(site) ? site.arguments : []),
      ...(result !== undefined && ts.isVariableDeclaration(result) ? [result.name] : []),
    ];
    const names = handed.flatMap(identifiersIn).map(({ text }) => text);
    const changes = (node: ts.Node): boolean => {
      const target = changedBy(node) ?? changedByHelper(code, node);
      return node.end <= end && names.includes(/^[\w$]+/.exec(target?.getText() ?? '')?.[0] ?? '');
    };
    const change = findLater(levelAt(site), changes);
    if (change !== undefined) return change;
  }
  return undefined;
}
