/**
 * Finds how the handler can name the database object of a write that a function below it makes: through an argument,
 * an import, or a field of the object that it calls.
 */
import { ts } from '../../../core/typescript.js';
import { decoratorsOf, enclosingFunction, unwrap } from '../../../editing/ast.js';
import { declaredNames, findVariable, moduleNames, takenNames } from '../../../editing/scope.js';
import type { RouteImport } from '../../../outbox-code/node/route-file.js';
import { isJavaScript } from '../../engine/languages.js';
import { refuse } from '../../engine/refusal.js';
import { describe, fileOf, type TraceFrame } from '../reading/code/steps.js';
import { importOf } from '../reading/values/client-source.js';
import { findGivenArgument } from './parameters.js';
import type { FormState } from './sites.js';
import { isConnectionName } from '../reading/code/usual-names.js';

type Field = ts.ParameterDeclaration | ts.PropertyDeclaration;

/** Returns the expression for the function of `host`. `rest` is the text that follows `value` in it. */
export function reachDatabase(
  state: FormState,
  host: TraceFrame,
  frame: TraceFrame,
  value: ts.Expression,
  rest: string,
): string {
  const node = unwrap(value);
  const base = findBase(node, frame === host);
  if (base === null) refuse('no-data-source', `${describe(value)} is not a plain name of the database.`);
  const path = node.getText().slice(base.getWidth()) + rest;
  const variable = ts.isIdentifier(base) ? findVariable(base, base.text) : null;
  const { parent, site } = frame;
  if (frame === host || parent === null || site === null || !ts.isCallExpression(site)) {
    if (variable !== null && enclosingFunction(variable) !== null && mayBeHandle(variable))
      refuse('transaction-handed-in', `Callers can pass their own transaction as ${describe(base)}.`);
    return value.getText() + rest;
  }
  if (ts.isIdentifier(base) && (variable === null || enclosingFunction(variable) === null))
    return importName(state, host, base) + path;
  const callee = unwrap(site.expression);
  const receiver = ts.isPropertyAccessExpression(callee) && ts.isClassLike(frame.fn.parent) ? callee.expression : null;
  const outer = ts.isIdentifier(base) ? findGivenArgument(frame, base) : receiver;
  if (outer === null || outer.kind === ts.SyntaxKind.SuperKeyword)
    refuse('no-data-source', `The handler has no access to ${describe(value)}, which would open the transaction.`);
  if (ts.isIdentifier(base) || outer.kind === ts.SyntaxKind.ThisKeyword)
    return reachDatabase(state, host, parent, outer, path);
  const [, name = '', behind = ''] = /^(?:\.([\w$#]+))?([^]*)/.exec(path) ?? [];
  const field = listFields(frame.fn).find((each) => each.name.getText() === name);
  const twin = field && parent === host ? listFields(host.fn).find((each) => isSameInjection(each, field)) : undefined;
  if (twin !== undefined) return `this.${twin.name.getText()}${behind}`;
  if (name.startsWith('#') || (name !== '' && field === undefined && !isJavaScript(fileOf(base))))
    refuse('no-data-source', `The handler has no access to ${describe(value)}, which would open the transaction.`);
  if (field !== undefined) expose(state, field);
  return reachDatabase(state, host, parent, outer, path);
}

/** True for a parameter that is named like a transaction, and for `given ?? db`. */
function mayBeHandle(variable: ts.VariableDeclaration | ts.ParameterDeclaration | ts.BindingElement): boolean {
  if (!ts.isVariableDeclaration(variable)) return isConnectionName(variable.name.getText());
  const value = variable.initializer && unwrap(variable.initializer);
  return value !== undefined && (ts.isBinaryExpression(value) || ts.isConditionalExpression(value));
}

/** Returns `this` of `this.db.manager`, or `getDb` of `getDb()`. Null if the expression may do more than name an object. */
function findBase(node: ts.Expression, takesArguments: boolean): ts.Expression | null {
  if (ts.isIdentifier(node) || node.kind === ts.SyntaxKind.ThisKeyword) return node;
  if (ts.isOptionalChain(node)) return null;
  if (ts.isPropertyAccessExpression(node) || ts.isNonNullExpression(node))
    return findBase(node.expression, takesArguments);
  const isPlain = (each: ts.Node): boolean => ts.isStringLiteralLike(each) || (takesArguments && ts.isIdentifier(each));
  return ts.isCallExpression(node) && node.arguments.every(isPlain) ? findBase(node.expression, takesArguments) : null;
}

/** Makes a name of another function's module available in the handler. */
function importName({ code, edits }: FormState, { fn }: TraceFrame, base: ts.Identifier): string {
  const { text: name } = base;
  const [source, target] = [base.getSourceFile(), fn.getSourceFile()];
  const hiding = findVariable(fn.body ?? fn, name);
  const isHidden = hiding !== null && enclosingFunction(hiding) !== null;
  if (source === target && !isHidden) return name;
  const imported = importOf(code, source, name) ?? findExport(source, name);
  if (imported === null)
    refuse('no-data-source', `'${source.fileName}' does not export '${name}', which would open the transaction.`);
  const toKey = (each: RouteImport | null): string =>
    each === null ? '' : `${'file' in each ? each.file : each.package} ${each.exported ?? each.name}`;
  const present = [...moduleNames(target)].find((each) => toKey(importOf(code, target, each)) === toKey(imported));
  if (present !== undefined && !isHidden) return present;
  if (isHidden || takenNames(fn).has(name))
    refuse('name-taken', `'${name}' means something else in '${target.fileName}'.`);
  if (edits.isNew(target, `import ${name}`)) edits.import(fn, imported);
  return name;
}

function findExport(source: ts.SourceFile, name: string): RouteImport | null {
  const declaration = source.statements.find((each) => declaredNames(each).includes(name));
  return /^export (?:const|class|function)\b/.test(declaration?.getText() ?? '')
    ? { name, file: source.fileName }
    : null;
}

function listFields(fn: ts.Node): readonly Field[] {
  const members = ts.findAncestor(fn, ts.isClassLike)?.members ?? ts.factory.createNodeArray<ts.ClassElement>();
  const parameters = members.filter(ts.isConstructorDeclaration).flatMap((each) => [...each.parameters]);
  return [...members.filter(ts.isPropertyDeclaration), ...parameters.filter((each) => ts.getModifiers(each)?.[0])];
}

/** True for two parameters of constructors for which Nest injects the same object. */
function isSameInjection(one: Field, other: Field): boolean {
  const toToken = (field: Field): string => [field.type, ...decoratorsOf(field)].map((each) => each?.getText()).join();
  const isInjected = (field: Field): boolean => ts.isParameter(field) && decoratorsOf(field.parent.parent).length > 0;
  return isInjected(one) && isInjected(other) && toToken(one) === toToken(other);
}

/** Makes a private field public. A new dependency of the handler's class would break the tests that construct it. */
function expose({ edits, verdict }: FormState, field: Field): void {
  const [modifier, next] = ts.getModifiers(field) ?? [];
  if (modifier === undefined || !/^pr/.test(modifier.getText()) || !edits.isNew(field, 'public')) return;
  const range = { start: modifier.getStart(), end: next?.getStart() ?? modifier.end };
  edits.set.replace(fileOf(field), range, next === undefined ? 'public' : '');
  verdict.notes.add(`${describe(field.name)} is public now, since the handler opens its transaction on it.`);
}
