/**
 * Finds the validators of Sequelize and Mongoose models that query the database:
 *
 *   email: { type: String, validate: (email) => User.exists({ email }) }
 *
 * The ORM runs them during a write, on a connection of their own unless the pool is joined. They would miss the
 * transaction's writes, and could exhaust the pool.
 */
import { ts } from '../../../core/typescript.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { findInSources, oncePerService } from '../reading/code/sources.js';
import { describe, isWrite } from '../reading/code/steps.js';
import type { PlanState } from '../rules/plan-state.js';
import { keyOf, originOf } from '../reading/values/origins.js';

/** Refuses the rewrite if a written model has a validator that queries: Sequelize and Mongoose run it during the write, without the transaction. */
export function checkValidators({ code, findings, steps, verdict }: PlanState): void {
  const writes = steps.filter(isWrite).filter(({ orm }) => orm.hasActiveModels === true);
  if (writes.length === 0) return;
  const models = [
    ...findings.flatMap((finding) => finding.writes.flatMap(({ target }) => target ?? [])),
    ...writes.flatMap(({ root }) => /(\w+)\W*$/.exec(root.getText())?.[1] ?? []),
  ].map(toModelName);
  const validator = findQueryingValidators(code, null).find((node) => {
    const owner = toModelName(modelNameAround(node));
    if (owner !== '') return models.includes(owner);
    // Without a name, the validator may belong to any model that its file mentions.
    return models.some((name) => node.getSourceFile().text.toLowerCase().includes(name));
  });
  if (validator !== undefined)
    verdict.refuse(
      'hook',
      `The validator ${describe(validator)} queries on a connection of its own. It would miss the transaction's writes, and enough calls at once would wait for ever for that connection. Make that check in the handler.`,
    );
}

/** Captures the name in `User.init(`, `userSchema.path(`, `sequelize.define('User'` or `model('User'`. */
const DEFINITION = /^(?:(\w+)\.(?:init|path)\(|[\w.]*\b(?:define|model)\(\s*['"](\w+))/;

/** Returns the name of the model or schema that a validator is written in, or '' if that has none. */
function modelNameAround(validator: ts.Node): string {
  for (let node = validator; !ts.isSourceFile(node); node = node.parent) {
    const call = ts.isCallExpression(node) ? DEFINITION.exec(node.getText()) : null;
    if (call !== null) return call[1] ?? call[2] ?? '';
    if (ts.isClassLike(node)) return node.name?.text ?? '';
    if (ts.isVariableDeclaration(node)) return /schema$/i.test(node.name.getText()) ? node.name.getText() : '';
  }
  return '';
}

/** Normalizes a name for comparison: `OrderSchema`, `orderModel` and `orders` become `order`; `this` and `super` become ''. */
function toModelName(name: string): string {
  return name.toLowerCase().replace(/^(?:this|super)$|_|(?:schema|model|repository|s)$/g, '');
}

/** Returns each `validate: …` property and `schema.path(…).validate(…)` call whose function reads or writes the database. */
export const findQueryingValidators = oncePerService((code: Code, _: null): readonly ts.Node[] => {
  const isValidator = (node: ts.Node): node is ts.PropertyAssignment | ts.CallExpression => {
    if (ts.isPropertyAssignment(node)) return keyOf(node) === 'validate';
    return ts.isCallExpression(node) && methodOf(node) === 'validate' && /\.path\(/.test(node.expression.getText());
  };
  const isQuery = (node: ts.Node): boolean => {
    const effects = ts.isCallExpression(node) ? code.resolved(node)?.effects : undefined;
    return effects?.read === true || effects?.write === true;
  };
  return findInSources(
    code,
    [/\bvalidate['"]?\s*[:/]|\.path\(/, /\bvalidate\b/, /Schema\b|\.(?:define|init)\(|@(?:Column|Table)\b/],
    isValidator,
  ).filter((node) => {
    const validators = ts.isCallExpression(node) ? node.arguments : [node.initializer];
    return validators.some((validator) => originOf(code, validator).nodes.some(isQuery));
  });
});
