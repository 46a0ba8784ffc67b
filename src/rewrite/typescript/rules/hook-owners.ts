/**
 * Narrows a service's ORM hooks down to those that a handler's writes can trigger.
 *
 * `Order.create(…)` runs neither the hooks of `User` nor an `afterDestroy`, so what those do must not hold up the
 * rewrite. In doubt, a hook is assumed to run.
 */
import { isWithin } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import { decoratorNames, isAssignment, nodesBelow, type FunctionNode } from '../../../editing/ast.js';
import { findChain, isInvocation } from '../reading/code/chains.js';
import type { Code } from '../reading/code/code.js';
import { isInSources, sourcesWith } from '../reading/code/sources.js';
import { isQuery, isWrite, rangeOf, type QueryStep } from '../reading/code/steps.js';
import type { PlanState } from './plan-state.js';

/** Single-model write methods, each with the hooks that it cannot trigger. Sequelize's `destroy` is left out: it may cascade. Objection's `delete` may be an update. */
const PLAIN_WRITES: readonly (readonly [method: RegExp, otherHooks: RegExp])[] = [
  [/^(?:create|insert(?:AndFetch)?)$/, /(?:Update|Delete|Destroy|Restore)$/],
  [/^(?:(?:update|patch)(?:AndFetch(?:ById)?)?|(?:in|de)crement)$/, /(?:Create|Insert|Delete|Destroy|Restore)$/],
  [/^delete(?:ById)?$/, /(?:Create|Insert)$/],
  [/^(?:save|upsert|findOrCreate)$/, /(?:Delete|Destroy|Restore)$/],
];

const MAX_BASE_CLASSES = 5;

/** Marks a write that also changes related models, as in `Order.create(values, { include: [Item] })`. */
const NESTED = /\binclude\b|[rR]elatedQuery/;
/** Sequelize's association methods, such as `user.addRole(…)`, which the scan treats as reads. */
const ASSOCIATION_WRITE = /\.\$?(?:set|add|remove|create)\w*\(/;

/** Returns the hooks that the writes may trigger. Filters only for ORMs whose plain writes concern one model. */
export function narrowHooks(
  { code, steps, findings }: PlanState,
  hooks: readonly FunctionNode[],
  namesOf: (hook: FunctionNode) => readonly string[],
): readonly FunctionNode[] {
  const queries = steps.filter(isWrite);
  if (queries.length > 0 && queries.every(({ node }) => isPlainKnex(code, node))) return [];
  const writes = findings.flatMap((finding) => finding.writes);
  const areWritesKnown = steps
    .filter(isWrite)
    .every(({ node }) => writes.some(({ span }) => isWithin(span, rangeOf(node))));
  const isNested = steps.filter(isQuery).some(({ action, node }) => {
    const sign = action === 'write' ? NESTED : ASSOCIATION_WRITE;
    return sign.test(node.getText());
  });
  const { orm } = code.context.service;
  const isSupportedOrm = /^(?:sequelize|knex|typeorm|mongoose)$/.test(orm ?? '');
  // Hooks can be ruled out only if the model and operation of every write are known.
  if (hooks.length === 0 || writes.length === 0 || !isSupportedOrm || !areWritesKnown || isNested) return hooks;
  const triggered = hooks.filter((hook) =>
    writes.some(({ operation, target }) => {
      if (orm === 'typeorm') return !isOfOtherEntity(code, hook, target);
      if (orm === 'mongoose') return !isOfOtherSchema(code, hook, target);
      if (!PLAIN_WRITES.some(([method]) => method.test(operation))) return true;
      return !isOfOtherOperation(operation, namesOf(hook)) && !isOfOtherClass(code, hook, target);
    }),
  );
  // A hook that writes may trigger any other hook.
  const writesMore = triggered.some((hook) =>
    code.context.analysis.callsIn(rangeOf(hook)).some(({ effects }) => effects.write),
  );
  return writesMore ? hooks : triggered;
}

/** True for a write, and for what may be an association method that writes. */
export function mayWrite({ action, node, orm }: QueryStep): boolean {
  return (
    action === 'write' ||
    (action === 'read' && orm.hasAssociationMethods === true && ASSOCIATION_WRITE.test(node.getText()))
  );
}

/** True if a write method cannot trigger a hook with these names, as `create` cannot `afterUpdate`. */
export function isOfOtherOperation(operation: string, names: readonly string[]): boolean {
  const [, otherHooks] = PLAIN_WRITES.find(([method]) => method.test(operation)) ?? [];
  const events = names.filter((name) => /^\$?(?:before|after)/i.test(name));
  return otherHooks !== undefined && events.length > 0 && events.every((name) => otherHooks.test(name));
}

/** Knex itself runs no hook of Objection. */
function isPlainKnex(code: Code, query: ts.Node): boolean {
  const callee = isInvocation(query) ? findChain(code, query)?.links[0].call?.callee : undefined;
  return callee?.kind === 'external' && callee.module === 'knex' && !/[qQ]uery\(/.test(query.getText());
}

/**
 * TypeORM: true if a hook is a listener or subscriber of another entity than `target`. An entity with a cascade may
 * write any other.
 */
function isOfOtherEntity(code: Code, { parent }: FunctionNode, target: string | null): boolean {
  if (!ts.isClassDeclaration(parent) || target === null || !/^\w+$/.test(target)) return false;
  const listenTo = parent.members.find(({ name }) => name?.getText() === 'listenTo');
  const ownName = decoratorNames(parent).includes('Entity') ? parent.name?.text : undefined;
  const owner = listenTo === undefined ? ownName : /^[^]*?\{\s*return (\w+);?\s*\}$/.exec(listenTo.getText())?.[1];
  if (owner === undefined || owner === target || isInSources(code, new RegExp(`\\bextends ${owner}\\b`))) return false;
  const entities = sourcesWith(code, new RegExp(`\\bclass ${target}\\b`));
  return entities.length > 0 && entities.every(({ text }) => !/\bcascade\b/.test(text));
}

/** Mongoose: true for `otherSchema.post(…)`, if that schema only makes a model of another name. */
export function isOfOtherSchema(code: Code, { parent }: FunctionNode, target: string | null): boolean {
  if (!ts.isCallExpression(parent)) return false;
  const schema = /^(\w+)\.(?:pre|post)\b/.exec(parent.getText())?.[1];
  if (schema === undefined || target === null) return false;
  const { text } = parent.getSourceFile();
  const made = new RegExp(`\\bmodel(?:<[^(]*>)?\\(\\s*['"](\\w+)['"],\\s*${schema}\\b`).exec(text)?.[1];
  // A schema that is embedded in another runs its hooks when that one is saved.
  const uses = countPassings(parent.getSourceFile(), schema);
  const isExported = new RegExp(`\\bexport const ${schema}\\b`).test(text);
  if (made === undefined || uses > 1 || isExported) return false;
  return (
    made !== target && isInSources(code, new RegExp(`\\bmodel(?:<[^(]*>)?\\(\\s*['"]${target.replace(/\W/g, '.')}['"]`))
  );
}

/** Counts the places where a variable is used as a whole, and not only for one of its members. */
function countPassings(source: ts.SourceFile, variable: string): number {
  return nodesBelow(source).filter((node) => {
    if (!ts.isIdentifier(node) || node.text !== variable || ts.isPropertyAccessExpression(node.parent)) return false;
    const { parent } = node;
    const isName = (ts.isVariableDeclaration(parent) || ts.isPropertyAssignment(parent)) && parent.name === node;
    const isAssigned = isAssignment(parent) && parent.getFirstToken() === node;
    return !isName && !isAssigned;
  }).length;
}

/** True if a hook is a method of a model class that is neither `target`, the written model, nor a possible base class. */
function isOfOtherClass(code: Code, { parent }: FunctionNode, target: string | null): boolean {
  if (!ts.isClassLike(parent)) return false;
  const owner = parent.name?.text;
  if (owner === undefined || target === null || owner === target || !/^\w+$/.test(owner + target)) return false;
  return !mayInherit(code, target, owner, 0);
}

/** False only if the source shows every base class of a model, and `base` is none of them. */
function mayInherit(code: Code, model: string, base: string, depth: number): boolean {
  if (model === base || depth > MAX_BASE_CLASSES) return true;
  // Captures the base class in `class Order extends Base`, and the `(` of a mixin call.
  const heading = new RegExp(String.raw`\bclass ${model}(?:<[^{]*?>)? extends ([\w.]+)(\()?`);
  const parents = sourcesWith(code, heading).map(({ text }) => heading.exec(text) ?? []);
  if (parents.length === 0) return !/^(?:\w+\.)?Model$/.test(model) || depth === 0;
  // A default import can have another name than its class, and a mixin can add any class.
  return parents.some(([, parent = '', mixin]) => mixin !== undefined || mayInherit(code, parent, base, depth + 1));
}
