/** Reads the primitive values that are the same on every call stack: literals, a module's constants and enum members. */
import { ts } from '../../../../core/typescript.js';
import { enclosingFunction, unwrap } from '../../../../editing/ast.js';
import { findVariable } from '../../../../editing/scope.js';
import { oncePerView, type Code } from '../code/code.js';
import { fileOf } from '../code/steps.js';
import { follow } from './constants.js';
import { resolveTopLevel } from './top-level.js';

export interface Constant {
  readonly kind: 'constant';
  readonly value: string | number | boolean | null | undefined;
}

export function toConstant(value: Constant['value']): Constant {
  return { kind: 'constant', value };
}

/** Returns null for any other expression. */
export const readPrimitive = oncePerView((code, node: ts.Expression): Constant | null => {
  const root = ts.isPropertyAccessExpression(node) ? node.expression : node;
  if (!ts.isIdentifier(root) || !/^[A-Z]/.test(root.text)) return readLiteral(node);
  const variable = findVariable(root, root.text);
  if (variable !== null && enclosingFunction(variable) !== null) return null;
  return ts.isPropertyAccessExpression(node)
    ? readMember(code, node, root)
    : readLiteral(follow(code, { node, frame: null }).node);
});

function readLiteral(node: ts.Expression): Constant | null {
  if (ts.isStringLiteralLike(node)) return toConstant(node.text);
  if (ts.isNumericLiteral(node)) return toConstant(Number(node.text));
  if (node.kind === ts.SyntaxKind.TrueKeyword) return toConstant(true);
  if (node.kind === ts.SyntaxKind.FalseKeyword) return toConstant(false);
  if (node.kind === ts.SyntaxKind.NullKeyword) return toConstant(null);
  return ts.isIdentifier(node) && node.text === 'undefined' ? toConstant(undefined) : null;
}

/** A plain object may hold settings that change. Its member counts if that is `as const`, or repeats its key, as an enum's does. */
function readMember(code: Code, node: ts.PropertyAccessExpression, owner: ts.Identifier): Constant | null {
  const declaration = resolveTopLevel(code, fileOf(node), owner.text);
  if (declaration !== null && ts.isEnumDeclaration(declaration)) {
    const at = declaration.members.findIndex(({ name }) => name.getText() === node.name.text);
    const value = declaration.members[at]?.initializer;
    if (value !== undefined) return readLiteral(unwrap(value));
    return at >= 0 && declaration.members.every(({ initializer }) => !initializer) ? toConstant(at) : null;
  }
  const { node: value } = follow(code, { node, frame: null });
  if (!ts.isStringLiteralLike(value)) return null;
  const toLetters = (text: string): string => text.toLowerCase().replace(/[^a-z\d]/g, '');
  const isFixed = value.parent.parent.parent.getText().endsWith(' as const');
  return isFixed || toLetters(value.text) === toLetters(node.name.text) ? toConstant(value.text) : null;
}
