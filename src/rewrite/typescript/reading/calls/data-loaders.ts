/**
 * Reads the calls on a `DataLoader`. One that belongs to the request only runs its batch function, and remembers rows that
 * nobody else sees. One that requests share is a cache in memory, and another request's query may answer its `load`.
 */
import { ts } from '../../../../core/typescript.js';
import { enclosingFunction, isFunctionNode, unwrap, type FunctionNode } from '../../../../editing/ast.js';
import { findVariable } from '../../../../editing/scope.js';
import { mayGuess } from '../../../engine/guesses.js';
import { oncePerView, type Code } from '../code/code.js';
import { methodOf } from '../code/method-name.js';
import { findInSources, oncePerService } from '../code/sources.js';
import type { TraceFrame } from '../code/steps.js';
import { endsOf, packageExportOf } from '../values/origins.js';
import { findPackage } from './outside-effects.js';

const MAX_BATCHES = 20;

/** True for `clear`, `clearAll` and `prime`. A loader that comes with the request has no known type. */
export function changesLoader(code: Code, call: ts.Node): boolean {
  if (!ts.isCallExpression(call) || !/^(?:clear(?:All)?|prime)$/.test(methodOf(call))) return false;
  const origin = findPackage(code, call);
  if (origin !== undefined) return origin === 'dataloader';
  const isNamedSo = /loaders?(?:\??\.\w+){1,2}$/i.test(call.expression.getText());
  return isNamedSo && listAllCreations(code, null).length > 0 && mayGuess(code.context, 'unshared-state');
}

/** Returns the batch functions that a call may run, if its loader belongs to the request. Otherwise null. */
export function findOwnBatches(code: Code, call: ts.CallExpression, frame: TraceFrame): readonly FunctionNode[] | null {
  const callee = unwrap(call.expression);
  if (!ts.isPropertyAccessExpression(callee)) return null;
  const ends = endsOf(code, callee.expression);
  const isResolved = ends.length > 0 && ends.every((each) => isCreation(code, each));
  const creations = isResolved ? ends.filter(ts.isNewExpression) : listAllCreations(code, null);
  const batches = creations.map((creation) => findBatch(code, creation)).filter((each) => each !== null);
  if (batches.length === 0 || batches.length < creations.length || batches.length > MAX_BATCHES) return null;
  return comesWithRequest(callee.expression, frame) && mayGuess(code.context, 'unshared-state') ? batches : null;
}

function isCreation(code: Code, node: ts.Node): node is ts.NewExpression {
  return ts.isNewExpression(node) && packageExportOf(code, node.expression)?.module === 'dataloader';
}

const listAllCreations = oncePerService((code, _: null): readonly ts.NewExpression[] =>
  findInSources(code, /['"]dataloader['"]/, (node) => isCreation(code, node)),
);

/** Returns null for a loader that a module makes as it loads, or that waits before it runs its batch. */
const findBatch = oncePerView((code, creation: ts.NewExpression): FunctionNode | null => {
  const [given, options] = creation.arguments ?? [];
  const [batch, other] = given === undefined ? [] : endsOf(code, given);
  const host = enclosingFunction(creation);
  const isAtLoad =
    host === null
      ? ts.findAncestor(creation, ts.isPropertyDeclaration) === undefined
      : code.callersOf(host).some((call) => enclosingFunction(call) === null);
  const hasOwnSchedule =
    options !== undefined &&
    (!ts.isObjectLiteralExpression(options) || /\.\.\.|batchScheduleFn|cacheMap/.test(options.getText()));
  return batch !== undefined && other === undefined && isFunctionNode(batch) && !isAtLoad && !hasOwnSchedule
    ? batch
    : null;
});

/** True if a value is reached from a parameter of the handler, such as a resolver's context, or from an object made in this run. */
function comesWithRequest(value: ts.Expression, frame: TraceFrame): boolean {
  const node = unwrap(value);
  const { parent, site, kind, fn } = frame;
  const call = kind === 'call' && site !== null && ts.isCallExpression(site) ? site : null;
  if (ts.isPropertyAccessExpression(node)) return comesWithRequest(node.expression, frame);
  if (ts.isNewExpression(node)) return true;
  const variable = ts.isIdentifier(node) ? findVariable(node, node.text) : null;
  const declaration =
    variable && ts.findAncestor(variable, (each) => ts.isParameter(each) || ts.isVariableDeclaration(each));
  const isThis = node.kind === ts.SyntaxKind.ThisKeyword;
  const isOuter = isThis
    ? ts.isArrowFunction(fn) && !ts.isPropertyDeclaration(fn.parent)
    : enclosingFunction(declaration ?? fn) !== fn;
  if (!isThis && (!declaration || enclosingFunction(declaration) === null)) return false;
  if (isOuter && parent !== null) return comesWithRequest(node, parent);
  if (isThis) {
    const receiver = call === null ? null : unwrap(call.expression);
    return (
      parent !== null &&
      receiver !== null &&
      ts.isPropertyAccessExpression(receiver) &&
      comesWithRequest(receiver.expression, parent)
    );
  }
  if (declaration && ts.isVariableDeclaration(declaration)) {
    const { initializer } = declaration;
    return initializer !== undefined && initializer.end <= node.pos && comesWithRequest(initializer, frame);
  }
  if (parent === null) return true;
  const argument = call?.arguments[fn.parameters.findIndex((each) => each === declaration)];
  return argument !== undefined && comesWithRequest(argument, parent);
}
