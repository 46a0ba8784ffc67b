/**
 * Tells an ORM's models from their rows. In Sequelize and Mongoose both have methods such as `update`, but a row also
 * holds state in memory, which a rollback does not restore:
 *
 *     await Order.update(values, { where });   // a model
 *     await order.update(values);              // a row
 *
 * Both tests follow a value through its variables to the expressions that define it, its ends (see `endsOf`).
 */
import { ts } from '../../../../core/typescript.js';
import { enclosingFunction } from '../../../../editing/ast.js';
import { findVariable } from '../../../../editing/scope.js';
import { findChain } from '../code/chains.js';
import type { Code } from '../code/code.js';
import { methodOf } from '../code/method-name.js';
import { findInSources, oncePerService } from '../code/sources.js';
import { injectionsOf } from '../values/constants.js';
import { endsOf } from '../values/origins.js';

const MAX_DEPTH = 6;

/** True if a value is a model or the connection, rather than a row. False when unsure. */
export function isModel(code: Code, value: ts.Node, depth = 0): boolean {
  const ends = depth > MAX_DEPTH ? [] : endsOf(code, value);
  return ends.length > 0 && ends.every((end) => definesModel(code, end, depth + 1));
}

/**
 * True for an expression that defines or imports a model or a connection, such as `sequelize.define(…)` or an
 * `@InjectModel` field.
 */
function definesModel(code: Code, end: ts.Node, depth: number): boolean {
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
  // An import or a top-level variable exists before any request has loaded a row, so it is no row.
  const variable = findVariable(base, base.text);
  if (variable === null || enclosingFunction(variable) === null) return true;
  return (
    base === end &&
    ts.isParameter(variable) &&
    /^(?:typeof |ModelStatic<|Sequelize$)/.test(variable.type?.getText() ?? '')
  );
}

/** Whether a value is a row that a model has loaded, or is declared as an instance of a model. */
export function isRow(code: Code, value: ts.Node): boolean {
  const variable = ts.isIdentifier(value) ? findVariable(value, value.text) : null;
  const mayHaveType = variable !== null && (ts.isVariableDeclaration(variable) || ts.isParameter(variable));
  const type = mayHaveType ? variable.type?.getText() : undefined;
  if (type !== undefined && findModelClasses(code, null).has(type)) return true;
  const isLoad = (end: ts.Node): boolean =>
    ts.isCallExpression(end) &&
    /^(?:find(?:All|One|ByPk|ById)?|exec)$/.test(methodOf(end)) &&
    findChain(code, end) !== null;
  const list = ts.isElementAccessExpression(value) ? value.expression : iteratedBy(value);
  const ends = endsOf(code, list ?? value);
  return ends.length > 0 && ends.every(isLoad);
}

/** Returns the names of the service's Sequelize model classes. */
const findModelClasses = oncePerService(
  (code, _: null): ReadonlySet<string> =>
    new Set(
      findInSources(code, /['"]sequelize(?:-typescript)?['"]/, ts.isClassDeclaration)
        .filter(
          (each) =>
            /^@Table\b/.test(each.getText()) || /^extends Model\b/.test(each.heritageClauses?.[0]?.getText() ?? ''),
        )
        .flatMap(({ name }) => name?.text ?? []),
    ),
);

/** Returns the list whose elements a name stands for, in `for…of` or in the callback of `map`. */
export function iteratedBy(name: ts.Node): ts.Expression | null {
  if (!ts.isIdentifier(name)) return null;
  const variable = findVariable(name, name.text);
  return variable === null || ts.isBindingElement(variable) ? null : findIterated(variable);
}

/** The same for a declaration, which may destructure the element. */
export function findIterated(variable: ts.VariableDeclaration | ts.ParameterDeclaration): ts.Expression | null {
  const host = variable.parent.parent;
  if (ts.isForOfStatement(host)) return host.expression;
  if (!ts.isParameter(variable)) return null;
  if (variable.parent.parameters[0] !== variable) return null;
  if (!ts.isCallExpression(host)) return null;
  const callee = host.expression;
  if (!ts.isPropertyAccessExpression(callee)) return null;
  if (!/^(?:map|flatMap|forEach)$/.test(callee.name.text)) return null;
  return callee.expression;
}
