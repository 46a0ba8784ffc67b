/**
 * Finds the model that a query or a hook belongs to. A model is identified by its definition, which is a class or a call
 * of Sequelize's `define`, so the names of variables and imports do not matter. Null always means "not known".
 */
import { factsOf } from '../../../../adapters/orms.js';
import { ts } from '../../../../core/typescript.js';
import { baseOf, decoratorNames, isFunctionNode, unwrap, type FunctionNode } from '../../../../editing/ast.js';
import { findVariable } from '../../../../editing/scope.js';
import { mayGuess } from '../../../engine/guesses.js';
import { oncePerView, type Code } from '../code/code.js';
import { methodOf } from '../code/method-name.js';
import { findInSources, oncePerService } from '../code/sources.js';
import { injectionsOf } from '../values/constants.js';
import { endsOf } from '../values/origins.js';
import { findTypeDeclaration } from '../values/type-declarations.js';

export type Model = ts.ClassLikeDeclaration | ts.CallExpression;

const MAX_DEPTH = 6;

/** Returns the model that a value is, or whose repository it is. */
export function findModel(code: Code, value: ts.Node, depth = 0): Model | null {
  const [end, ...others] = ts.isClassLike(value) ? [value] : endsOf(code, value);
  if (end === undefined || others.length > 0 || depth > MAX_DEPTH) return null;
  if (ts.isClassLike(end)) return isModelClass(code, end) ? end : null;
  if (!ts.isExpression(end)) return null;
  if (ts.isCallExpression(end) && methodOf(end) === 'define') return end;
  const extended = findExtendedRepository(end);
  if (extended !== null) return findModel(code, extended, depth + 1);
  const calls = ts.isCallExpression(end) ? [end] : injectionsOf(end);
  const given = calls.find((call) =>
    /^(?:getRepository|withRepository|InjectRepository|InjectModel)$/.test(methodOf(call)),
  );
  const [model] = given?.arguments ?? [];
  return model === undefined ? findInRegistry(code, end) : findModel(code, model, depth + 1);
}

/** Finds `Boat` for `db.Boat` and `const { Boat } = require('./models')`, where Sequelize has loaded all models by name. */
function findInRegistry(code: Code, value: ts.Expression): Model | null {
  if (factsOf(code.context.service.orm).hasModelRegistry !== true) return null;
  const variable = ts.isIdentifier(value) ? findVariable(value, value.text) : null;
  const isLocal = variable !== null && (!ts.isBindingElement(variable) || variable.propertyName !== undefined);
  const name = ts.isPropertyAccessExpression(value) ? value.name.text : ts.isIdentifier(value) ? value.text : '';
  if (isLocal || !/^[A-Z]\w*$/.test(name)) return null;
  const [model, other] = listModelsNamed(code, name);
  return model !== undefined && other === undefined && mayGuess(code.context, 'database-name') ? model : null;
}

const listModelsNamed = oncePerService((code, name: string): readonly Model[] => {
  const isNamed = (node: ts.Node): node is Model =>
    (ts.isClassLike(node) ? isModelClass(code, node) : ts.isCallExpression(node) && methodOf(node) === 'define') &&
    nameOfModel(node as Model) === name;
  return findInSources(code, new RegExp(String.raw`(?:\bclass |\.define\(\s*['"])${name}\b`), isNamed);
});

/** Returns `repository` for TypeORM's `repository.extend({ … })`, and for `this` in one of those methods. */
function findExtendedRepository(value: ts.Expression): ts.Expression | null {
  const isThis = value.kind === ts.SyntaxKind.ThisKeyword;
  const call = isThis ? ts.findAncestor(value, ts.isMethodDeclaration)?.parent.parent : value;
  if (call === undefined || !ts.isCallExpression(call) || !ts.isPropertyAccessExpression(call.expression)) return null;
  return methodOf(call) === 'extend' ? call.expression.expression : null;
}

/** False also for a model with a mixin or a package's base class, which may bring any hook. */
function isModelClass(code: Code, node: ts.ClassLikeDeclaration): boolean {
  const base = baseOf(withBaseClasses(code, node).at(-1) ?? node);
  if (base === undefined) return decoratorNames(node).includes('Entity');
  return /^(?:\w+\.)?(?:Model|BaseEntity)$/.test(base.getText());
}

/** Returns a model, followed by the project's classes that it extends. */
export const withBaseClasses = oncePerView((code, model: Model): readonly Model[] => {
  const classes = new Set([model]);
  for (const each of classes) {
    const base = baseOf(each);
    if (base === undefined) continue;
    const ends = endsOf(code, base).map((end) => (end === base ? (findTypeDeclaration(code, base) ?? end) : end));
    for (const end of ends.filter(ts.isClassLike)) classes.add(end);
  }
  return [...classes];
});

/** Returns the model of a hook that is its method, or that is written in its options or in `Order.afterCreate(…)`. */
export const findModelOfHook = oncePerView((code, hook: FunctionNode | ts.Expression): Model | null => {
  if (isFunctionNode(hook) && ts.isClassLike(hook.parent)) {
    // Any other method is registered by reference, perhaps on another model.
    const names = [hook.name?.getText() ?? '', ...decoratorNames(hook)];
    if (!names.some((name) => /^\$?(?:before|after|on)/i.test(name))) return null;
    return findModel(code, findListenedEntity(hook.parent) ?? hook.parent);
  }
  const isOption = (node: ts.Node): boolean =>
    ts.isObjectLiteralExpression(node) || ts.isObjectLiteralElement(node) || ts.isArrayLiteralExpression(node);
  const call = ts.findAncestor(hook.parent, (node) => !isOption(node));
  if (call === undefined || !ts.isCallExpression(call)) return null;
  return methodOf(call) === 'define' ? call : findModelOfReceiver(code, call);
});

/** Returns `Order` for `Order.hasMany(…)`. */
export function findModelOfReceiver(code: Code, call: ts.CallExpression): Model | null {
  const callee = unwrap(call.expression);
  return ts.isPropertyAccessExpression(callee) ? findModel(code, callee.expression) : null;
}

/** Returns what `listenTo` of a TypeORM subscriber returns. */
function findListenedEntity({ members }: ts.ClassLikeDeclaration): ts.Expression | undefined {
  const method = members.filter(ts.isMethodDeclaration).find(({ name }) => name.getText() === 'listenTo');
  const [first] = method?.body?.statements ?? [];
  return first !== undefined && ts.isReturnStatement(first) ? first.expression : undefined;
}

/** Returns '' for a model without a name in the source. */
export function nameOfModel(model: Model): string {
  const name = ts.isClassLike(model) ? model.name : model.arguments.find(ts.isStringLiteralLike);
  return name?.text ?? '';
}
