import { ts } from '../../../core/typescript.js';
import { enclosingFunction } from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import type { Code } from './code.js';
import { injectionsOf } from './constants.js';
import { methodOf } from './external-calls.js';
import { endsOf } from './origins.js';

const MAX_DEPTH = 6;

/** Whether a value comes from the definition of a model, or is the connection, as opposed to a row. In doubt it does not. */
export function isModel(code: Code, value: ts.Node, depth = 0): boolean {
  const ends = depth > MAX_DEPTH ? [] : endsOf(code, value);
  return ends.length > 0 && ends.every((end) => isDefinition(code, end, depth + 1));
}

function isDefinition(code: Code, end: ts.Node, depth: number): boolean {
  if (ts.isClassLike(end)) return true;
  if (ts.isNewExpression(end)) return end.expression.getText().endsWith('Sequelize');
  if (ts.isCallExpression(end))
    return (
      /^(?:define|model|discriminator|init|scope|unscoped|getModelForClass)$/.test(methodOf(end)) ||
      end.getText().startsWith('require(')
    );
  // As in `mongoose.models.Order || mongoose.model('Order', schema)`.
  if (ts.isBinaryExpression(end)) return [end.left, end.right].every((each) => isModel(code, each, depth));
  if (ts.isPropertyAccessExpression(end) && end.expression.kind === ts.SyntaxKind.ThisKeyword)
    return injectionsOf(end).some(({ expression }) => /^Inject(?:Model|Connection)$/.test(expression.getText()));
  let base = end;
  while (ts.isPropertyAccessExpression(base)) base = base.expression;
  if (!ts.isIdentifier(base)) return false;
  // What a module imports exists before any request has loaded a row.
  const variable = findVariable(base, base.text);
  if (variable === null || enclosingFunction(variable) === null) return true;
  return (
    base === end &&
    ts.isParameter(variable) &&
    /^(?:typeof |ModelStatic<|Sequelize$)/.test(variable.type?.getText() ?? '')
  );
}
