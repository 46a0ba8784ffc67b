/**
 * Rewrites the queries of a helper that may be passed a transaction's manager: `this.orders.save(order)` becomes
 * `orders.save(order)`, after `const orders = manager?.withRepository(this.orders) ?? this.orders`.
 */
import { ts } from '../../../../core/typescript.js';
import { unwrap, type FunctionNode } from '../../../../editing/ast.js';
import type { EditSet } from '../../../../editing/edits.js';
import { freeName, takenNames } from '../../../../editing/scope.js';
import { indentAt } from '../../../../editing/style.js';
import { fileOf } from '../../reading/code/steps.js';
import type { Binder } from './bind.js';

/**
 * Returns the binder for a function with an optional `manager`. It replaces each receiver by a variable, and `finish`
 * declares these variables at the top of the body.
 */
export function helperBinder(
  edits: EditSet,
  fn: FunctionNode,
  body: ts.Block,
  manager: string,
): { readonly binder: Binder; readonly finish: () => void } {
  const taken = new Set([...takenNames(fn), manager]);
  /** The name of each variable, by its value. */
  const variables = new Map<string, string>();
  const choose = (receiver: ts.Expression, value: string, wished = variableName(receiver)): string => {
    // The expression stays inline in a one-line body, or if its receiver may differ at the top of the function.
    if (!body.getText().includes('\n') || !isStable(receiver, fn)) return `(${value})`;
    const name = variables.get(value) ?? freeName([wished, `${wished}InTransaction`], taken);
    taken.add(name);
    variables.set(value, name);
    return name;
  };
  const binder: Binder = {
    repository: (receiver) =>
      choose(receiver, `${manager}?.withRepository(${receiver.getText()}) ?? ${receiver.getText()}`),
    customRepository: (receiver) =>
      choose(receiver, `${manager}?.getRepository(${receiver.getText()}.target) ?? ${receiver.getText()}`),
    manager: (receiver, kind) => {
      const fallback = kind === 'data-source' ? `${receiver.getText()}.manager` : receiver.getText();
      return choose(receiver, `${manager} ?? ${fallback}`, 'entityManager');
    },
  };
  const finish = (): void => {
    const { text, style } = edits.open(fileOf(fn));
    const indent = indentAt(text, (body.statements[0] ?? body).getStart());
    const lines = [...variables].map(
      ([value, name]) => `${style.eol}${indent}const ${name} = ${value}${style.semicolon}`,
    );
    if (lines.length > 0) edits.insert(fileOf(fn), body.getStart() + 1, lines.join(''));
  };
  return { binder, finish };
}

/**
 * Whether a receiver is the same at the top of the function as where it is used: `this`, a parameter, or a property of
 * one.
 */
function isStable(receiver: ts.Expression, fn: FunctionNode): boolean {
  const inner = unwrap(receiver);
  if (inner.kind === ts.SyntaxKind.ThisKeyword) return true;
  if (ts.isIdentifier(inner)) return fn.parameters.some((parameter) => parameter.name.getText() === inner.text);
  return ts.isPropertyAccessExpression(inner) && isStable(inner.expression, fn);
}

function variableName(receiver: ts.Expression): string {
  const inner = unwrap(receiver);
  return ts.isPropertyAccessExpression(inner) ? inner.name.text.replace(/^[_#]+/, '') : 'repository';
}
