/**
 * Decides whether a call can be repeated from a row, outside its request: its arguments are plain data, and its function
 * needs nothing else of the request. A value of unknown origin passes, since the runtime checks each one again.
 */
import { ts } from '../../../core/typescript.js';
import { callsIn, enclosingFunction, findIn, isFunctionNode, unwrap, type FunctionNode } from '../../../editing/ast.js';
import { bindingNames, findVariable } from '../../../editing/scope.js';
import { onlyObserves } from '../shared/calls/observing-calls.js';
import { findPackage } from '../shared/calls/outside-effects.js';
import { findChain } from '../shared/code/chains.js';
import type { Code } from '../shared/code/code.js';
import { methodOf } from '../shared/code/method-name.js';
import { fileOf } from '../shared/code/steps.js';
import { importOf } from '../shared/values/client-source.js';
import { findExits } from '../shared/values/exits.js';
import { bare, calleeFunctions, valuesOf } from '../shared/values/origins.js';
import { isDecimalField, isDecimalModel, returnsDecimal } from './decimals.js';

/** The ORMs whose rows are instances of classes, or hold an `ObjectId`. */
const RETURNS_INSTANCES = /^(?:sequelize|typeorm|mongoose|mongodb|mikro-orm)$/;
const CONTEXT_PACKAGES = /async_hooks|\bcls\b|continuation-local-storage|(?:http|request)-context|^next\/headers$/;
const KEEPS_ELEMENTS = /^(?:filter|slice|concat|flat|sort|reverse)$/;
const PLAIN_PROTOTYPES: readonly object[] = [String, Number, Array, Date, Buffer].map(({ prototype }) => prototype);

export function hasPlainArguments(code: Code, call: ts.CallExpression, fn: FunctionNode): boolean {
  const seen = new Set<ts.Node>();
  const given = [...call.arguments, ...fn.parameters.slice(0, call.arguments.length)];
  return !given.some((each) => ts.isSpreadElement(each) || hasBehaviour(code, each, seen));
}

/** True if the source shows that a value is, or holds, a function or an instance of a class. */
function hasBehaviour(code: Code, written: ts.Node, seen: Set<ts.Node>): boolean {
  const node = bare(written);
  if (seen.has(node)) return false;
  seen.add(node);
  const any = (nodes: readonly (ts.Node | undefined)[]): boolean =>
    nodes.some((each) => each !== undefined && hasBehaviour(code, each, seen));
  if (isFunctionNode(node) || ts.isClassLike(node) || node.kind === ts.SyntaxKind.ThisKeyword) return true;
  if (ts.isNewExpression(node)) return node.expression.getText() !== 'Date';
  if (ts.isParameter(node)) return callsMethodOf(code, node, new Set());
  if (ts.isTypeNode(node)) return findIn(node, (each) => namesClass(code, each)) !== undefined;
  if (ts.isObjectLiteralExpression(node)) return any(node.properties);
  if (ts.isArrayLiteralExpression(node)) return any(node.elements);
  if (ts.isPropertyAssignment(node)) return any([node.initializer]);
  if (ts.isShorthandPropertyAssignment(node)) return any([node.name]);
  if (ts.isConditionalExpression(node)) return any([node.whenTrue, node.whenFalse]);
  if (ts.isBinaryExpression(node))
    return /^(?:\?\?|\|\|)$/.test(node.operatorToken.getText()) && any([node.left, node.right]);
  if (ts.isPropertyAccessExpression(node)) {
    const isObjectId = node.name.text === '_id' && code.context.service.database === 'mongodb';
    if (isDecimalField(code, node.name.text) && any([node.expression])) return true;
    return isObjectId || any(valuesOf(code, node).filter((each) => !ts.isGetAccessor(each)));
  }
  // A copy loses the class of its original, but keeps the decimals of Prisma.
  if (ts.isSpreadAssignment(node)) return code.context.service.orm === 'prisma' && any([node.expression]);
  if (ts.isSpreadElement(node)) return any([node.expression]);
  if (ts.isCallExpression(node)) return returnsInstances(code, node) || any(listSources(code, node));
  if (!ts.isIdentifier(node)) return false;
  const variable = findVariable(node, node.text);
  if (variable !== null && ts.isParameter(variable)) return any([variable, variable.type]);
  const loop = variable?.parent.parent;
  if (loop !== undefined && ts.isForOfStatement(loop)) return any([loop.expression]);
  const pushes = callsIn(enclosingFunction(node) ?? node).filter(
    (call) => call.expression.getText() === `${node.text}.push`,
  );
  return any([...valuesOf(code, node), ...pushes.flatMap((call) => [...call.arguments])]);
}

function returnsInstances(code: Code, call: ts.CallExpression): boolean {
  const orm = findChain(code, call)?.orm.id;
  if (orm === undefined || /^(?:count\w*|exists|query|toJSON|toString)$/.test(methodOf(call))) return false;
  return (
    RETURNS_INSTANCES.test(orm) ||
    (orm === 'prisma' && returnsDecimal(code, call)) ||
    findPackage(code, call) === 'objection' ||
    /^(?:transaction|connect)$/.test(methodOf(call))
  );
}

/** Lists what the result of a call is made of: what its function or its mapping returns, or the lists that it draws on. */
function listSources(code: Code, call: ts.CallExpression): readonly (ts.Node | undefined)[] {
  const method = methodOf(call);
  if (call.expression.getText() === 'Promise.all') return call.arguments;
  if (ts.isPropertyAccessExpression(call.expression) && KEEPS_ELEMENTS.test(method))
    return [call.expression.expression, ...(method === 'concat' ? call.arguments : [])];
  const mappings = /^(?:map|flatMap)$/.test(method)
    ? call.arguments.flatMap((each) => [each, ...valuesOf(code, each)])
    : [];
  return [...calleeFunctions(code, call), ...mappings].filter(isFunctionNode).flatMap((fn) => {
    if (fn.body === undefined || !ts.isBlock(fn.body)) return [fn.body];
    return findExits(fn, [fn.body]).map((exit) => (ts.isReturnStatement(exit) ? exit.expression : undefined));
  });
}

/** True for the type `Order` if that is a class or comes from a package, but not for `Order['id']`. */
function namesClass(code: Code, type: ts.Node): boolean {
  if (ts.isFunctionTypeNode(type)) return true;
  if (!ts.isTypeReferenceNode(type) || ts.isIndexedAccessTypeNode(type.parent)) return false;
  const [name = ''] = type.typeName.getText().split('.');
  if (isDecimalModel(code, name)) return true;
  const imported = importOf(code, type.getSourceFile(), name);
  const declaration = new RegExp(String.raw`\bclass ${name.replaceAll('$', '\\$')}\b`);
  if (imported === null) return /^(?:Map|Set|Error|URL)$/.test(name) || declaration.test(type.getSourceFile().text);
  const file = 'file' in imported ? imported.file : code.project.resolve(imported.package, fileOf(type));
  if (file === null) return !('package' in imported && imported.package === '@prisma/client');
  // That file may only export it again.
  return code.project
    .filesMentioning(`class ${name}`, '.')
    .some((each) => declaration.test(code.project.text(each) ?? ''));
}

/** True if a function, or one that it passes the parameter to, calls it or a method that plain data lacks. */
function callsMethodOf(code: Code, parameter: ts.ParameterDeclaration, seen: Set<ts.Node>): boolean {
  if (seen.has(parameter)) return false;
  seen.add(parameter);
  const names = bindingNames(parameter.name);
  return callsIn(parameter.parent).some((call) => {
    const root = /^([\w$]+)[\w$.?!\s]*$/.exec(call.expression.getText())?.[1] ?? '';
    if (names.includes(root))
      return root === methodOf(call) || !PLAIN_PROTOTYPES.some((each) => methodOf(call) in each);
    const position = call.arguments.findIndex((each) => names.includes(unwrap(each).getText()));
    const functions = position < 0 ? [] : calleeFunctions(code, call).filter(isFunctionNode);
    return functions.flatMap((fn) => fn.parameters[position] ?? []).some((each) => callsMethodOf(code, each, seen));
  });
}

/** True if a function, or one that it calls other than to log, reads an async context or lives for one request. */
export function readsRequest(code: Code, start: FunctionNode): boolean {
  const functions = new Set<ts.Node>([start]);
  for (const fn of functions) {
    const owner = ts.findAncestor(fn, ts.isClassLike);
    if (owner !== undefined && /\bScope\.REQUEST\b|@Inject\((?:REQUEST|CONTEXT)\)/.test(owner.getText())) return true;
    for (const call of callsIn(fn).filter((each) => !onlyObserves(code, each))) {
      if (methodOf(call) === 'getStore' || CONTEXT_PACKAGES.test(findPackage(code, call) ?? '')) return true;
      // The callbacks that other callers pass to a helper do not run here.
      const isCallback = (each: ts.Node): boolean =>
        ts.isCallExpression(each.parent) && enclosingFunction(each) !== null;
      for (const callee of calleeFunctions(code, call).filter((each) => !isCallback(each))) functions.add(callee);
    }
  }
  return false;
}
