/**
 * Recognises a library call that only runs a query which the service passes to it:
 *
 *     const page = await paginate(options, repository.createQueryBuilder());
 *
 * The tracer counts this as a read of the database, and not as an outside call. That needs `code.isJoined`: only a pool
 * passed to `joinPool` takes the library's queries into the transaction.
 */
import { factsOf, findOrmRewriter } from '../../../../adapters/orms.js';
import { isOutsideClient } from '../../../../adapters/outside-effects.js';
import { ts } from '../../../../core/typescript.js';
import { findIn, isFunctionNode, unwrap } from '../../../../editing/ast.js';
import { findVariable } from '../../../../editing/scope.js';
import { mayGuess } from '../../../engine/guesses.js';
import { findPackage } from '../calls/outside-effects.js';
import { findChain, isInvocation } from '../code/chains.js';
import { oncePerView, type Code } from '../code/code.js';
import { methodOf } from '../code/method-name.js';
import { useOf } from '../code/uses.js';
import { valuesOf } from '../values/origins.js';

/** Words in a package or method name which suggest that the call sends rows elsewhere, or changes them. */
const PASSES_ROWS_ON =
  /send|upload|export|sync|post|push|publish|stream|write|index|cache|mail|notify|dump|backup|save|insert|update|delete|remove/i;
const QUERY_TYPE = /^(?:\w+\.)?(?:\w*QueryBuilder|\w*Repository)\b/;

/** True for an awaited or returned library call that is passed a query object, and otherwise only plain data. */
export const isHandedQuery = oncePerView((code, call: ts.CallExpression): boolean => {
  if (!code.isJoined || !/^(?:awaited|returned)$/.test(useOf(call).kind)) return false;
  if (!call.arguments.some((argument) => isQueryObject(code, argument))) return false;
  const library = findPackage(code, call);
  if (library === undefined || isOutsideClient(library)) return false;
  if (PASSES_ROWS_ON.test(`${library} ${methodOf(call)}`)) return false;
  const getsNothingElse = call.arguments.every((each) => isQueryObject(code, each) || isPlainData(code, each, library));
  return getsNothingElse && mayGuess(code.context, 'database-name');
});

/** True for a query builder, a repository or a model, as opposed to the rows that one has returned. */
function isQueryObject(code: Code, written: ts.Node, depth = 0): boolean {
  const node = ts.isExpression(written) ? unwrap(written) : written;
  if (depth > 3 || ts.isAwaitExpression(node)) return false;
  if (isInvocation(node)) {
    const links = findChain(code, node)?.links ?? [];
    return links.length > 0 && links.every(({ call }) => call?.effects.write !== true);
  }
  const type = findDeclaredType(node);
  if (type !== undefined && QUERY_TYPE.test(type.getText())) return true;
  if (isModelOfClient(code, node)) return true;
  const values = valuesOf(code, node);
  return values.length > 0 && values.every((value) => isQueryObject(code, value, depth + 1));
}

function isModelOfClient({ context }: Code, node: ts.Node): boolean {
  return factsOf(context.service.orm).modelOfClient?.test(node.getText()) === true;
}

/** Returns the type that a variable, a parameter or a field of `this` is declared with, if any. */
export function findDeclaredType(node: ts.Node): ts.TypeNode | undefined {
  if (ts.isIdentifier(node)) {
    const declaration = findVariable(node, node.text);
    if (declaration === null || ts.isBindingElement(declaration)) return undefined;
    return declaration.type;
  }
  if (!ts.isPropertyAccessExpression(node) || node.expression.kind !== ts.SyntaxKind.ThisKeyword) return undefined;
  const members = ts.findAncestor(node, ts.isClassLike)?.members ?? [];
  const fields = members.flatMap((member): readonly (ts.ParameterDeclaration | ts.PropertyDeclaration)[] => {
    if (ts.isConstructorDeclaration(member)) return member.parameters;
    if (!ts.isPropertyDeclaration(member)) return [];
    return [member];
  });
  return fields.find(({ name }) => name.getText() === node.name.text)?.type;
}

/** False for a callback, and for the client of another package, through which the library could reach outside. */
function isPlainData(code: Code, argument: ts.Expression, library: string): boolean {
  const reachesOut = (node: ts.Node): boolean => {
    if (isFunctionNode(node)) return true;
    const isValue = ts.isIdentifier(node) && !ts.isPropertyAccessExpression(node.parent);
    const origin = isValue || node === argument ? findPackage(code, node) : undefined;
    return origin !== undefined && origin !== library && findOrmRewriter(origin) === undefined;
  };
  return !reachesOut(argument) && findIn(argument, reachesOut) === undefined;
}
