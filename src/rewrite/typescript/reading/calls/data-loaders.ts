/**
 * Reads the calls on a `DataLoader`. One that this call of the handler has made only runs its batch function, and
 * remembers rows that nobody else sees. Any other, a request's too, may be shared with parallel calls: it is a cache in
 * memory, and their query may answer its `load`, without the write that this scope holds.
 */
import { ts } from '../../../../core/typescript.js';
import { enclosingFunction, isFunctionNode, unwrap, type FunctionNode } from '../../../../editing/ast.js';
import { mayGuess } from '../../../engine/guesses.js';
import type { Code } from '../code/code.js';
import { methodOf } from '../code/method-name.js';
import { levelsOf, type TraceFrame } from '../code/steps.js';
import { follow } from '../values/constants.js';
import { endsOf, packageExportOf } from '../values/origins.js';
import { findPackage } from './outside-effects.js';
import { OUTBOX_SCOPE_NAMES } from '../../../../core/scope-names.js';

/** True for `clear`, `clearAll` and `prime`. A loader that comes with the request has no known type. */
export function changesLoader(code: Code, call: ts.Node): boolean {
  if (!ts.isCallExpression(call) || !/^(?:clear(?:All)?|prime)$/.test(methodOf(call))) return false;
  const origin = findPackage(code, call);
  if (origin !== undefined) return origin === 'dataloader';
  return (
    /loaders?(?:\??\.\w+){1,2}$/i.test(call.expression.getText()) &&
    code.project.dependency(code.context.service.root, 'dataloader') !== null &&
    mayGuess(code.context, 'computing-call')
  );
}

/** Returns the batch function of a call's loader, if a running function has made that. Otherwise null. */
export function findOwnBatch(code: Code, call: ts.CallExpression, frame: TraceFrame): FunctionNode | null {
  const callee = unwrap(call.expression);
  if (!ts.isPropertyAccessExpression(callee)) return null;
  const { node } = follow(code, { node: callee.expression, frame });
  if (!ts.isNewExpression(node) || packageExportOf(code, node.expression)?.module !== 'dataloader') return null;
  const isMadeHere = levelsOf({ frame, node: call }).some(({ frame: { fn } }) =>
    [fn, findScopeHost(code, fn)].includes(enclosingFunction(node) ?? node),
  );
  const [given, options] = node.arguments ?? [];
  const [batch, other] = given === undefined ? [] : endsOf(code, given);
  const hasOwnSchedule =
    options !== undefined &&
    (!ts.isObjectLiteralExpression(options) || /\.\.\.|batchScheduleFn|cacheMap/.test(options.getText()));
  const isPlain = isMadeHere && !hasOwnSchedule && other === undefined;
  return isPlain && batch !== undefined && isFunctionNode(batch) ? batch : null;
}

/** Returns the function that a scope's callback runs in, once for each of its calls. For any other function, that itself. */
function findScopeHost(code: Code, fn: FunctionNode): ts.Node {
  const isOfScope = OUTBOX_SCOPE_NAMES.includes(code.generatedName(fn.parent) ?? '');
  return (isOfScope ? enclosingFunction(fn.parent) : null) ?? fn;
}
