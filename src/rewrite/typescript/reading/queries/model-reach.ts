/**
 * Decides whether a query concerns a model: as its own, or through a relation that it loads or writes.
 *
 *     Boat.findAll({ include: [Berth] });   // Boat: 'own'. Berth: 'possible'. Photo: 'none'.
 */
import { ts } from '../../../../core/typescript.js';
import { nodesBelow } from '../../../../editing/ast.js';
import { oncePerView, type Code } from '../code/code.js';
import { methodOf } from '../code/method-name.js';
import { findInSources, isInSources } from '../code/sources.js';
import type { QueryStep } from '../code/steps.js';
import { keyOf, propertiesOf } from '../values/origins.js';
import { listHeldModels } from './held-models.js';
import { findModel, findModelOfReceiver, nameOfModel, withBaseClasses, type Model } from './model-definitions.js';
import { mayBeOverridden } from './overridden-models.js';

/** `unknown`: the source does not show the query's model. */
export type Reach = 'own' | 'possible' | 'none' | 'unknown';

/** Words by which a query loads or writes related models. */
const USES_RELATIONS = /relat|join|Graph|include|populate|with|eager/i;
/** Settings by which it does so without saying it. */
const IMPLICIT_LOADS = /\beager: true|\b[dD]efaultScope\b/;
const IMPLICIT_WRITES = /\bcascade\s*:/;
const IMPLICIT_DELETES = /\bhooks: true/;
/** A new row that is built with `include` saves its related rows too. */
const BUILT_WITH_RELATED = /(?:\.(?:build|bulkBuild)|\bnew \w+)\([^;]{0,400}?\binclude\s*[:,}]/;
const RELATION = /\b(?:belongsTo(?:Many)?|has(?:One|Many)|(?:One|Many)To(?:One|Many)|modelClass)\b/i;
const MAX_INCLUDE_DEPTH = 6;

export function findReach(code: Code, query: QueryStep, model: Model): Reach {
  const [reach = 'unknown', other] = new Set(
    listModels(code, query).map((own) => findReachFrom(code, query, own, model)),
  );
  return other === undefined ? reach : 'possible';
}

/** Returns the models of which a query is made on one. */
const listModels = oncePerView((code, query: QueryStep): readonly Model[] => {
  if (mayBeOverridden(code, query.root)) return [];
  const named = findModel(code, findRepositoryCall(query.node) ?? query.root);
  return named === null ? listHeldModels(code, query) : [named];
});

function findReachFrom(code: Code, query: QueryStep, own: Model, model: Model): Reach {
  if (withBaseClasses(code, own).includes(model)) return 'own';
  const isReached = (each: Model | null): boolean => each === null || sharesRows(code, each, model);
  if (isReached(own)) return 'possible';
  const { node, action, orm } = query;
  if (action === 'read' && orm.joinsIncludes === true && !hasSeparateInclude(code, null)) return 'none';
  const hasImplicit =
    isInSources(code, action === 'read' ? IMPLICIT_LOADS : IMPLICIT_WRITES) ||
    (ts.isCallExpression(node) && methodOf(node) === 'save' && isInSources(code, BUILT_WITH_RELATED)) ||
    (action !== 'read' && /destroy|remove|truncate/i.test(node.getText()) && isInSources(code, IMPLICIT_DELETES));
  const included = listIncludedBy(code, node);
  const named = listNamedModels(code, node);
  if ([...named, ...(included ?? [])].some(isReached)) return 'possible';
  const usesRelations = included === null && (mentionsRelations(node) || hasUnseenOptions(node));
  if (!hasImplicit && !usesRelations) return 'none';
  // A join can name a table to which no relation is declared.
  if (usesRelations && node.getText().toLowerCase().includes(nameOfModel(model).toLowerCase())) return 'possible';
  return [own, ...named].some((each) => listRelated(code, each).some(isReached)) ? 'possible' : 'none';
}

/** Sequelize only joins an included model, and runs none of its hooks, unless `separate` or a `limit` gives it a query of its own. */
const hasSeparateInclude = oncePerView((code, _: null): boolean => {
  const isSeparate = (node: ts.Node): node is ts.Node => {
    const keys = ts.isObjectLiteralExpression(node) ? node.properties.map((each) => each.name?.getText()) : [];
    return keys.includes('limit') && (keys.includes('model') || keys.includes('association'));
  };
  return isInSources(code, /\bseparate\s*[:,}=]/) || findInSources(code, /\blimit\b/, isSeparate).length > 0;
});

/** True if a query has such a word. The name of the variable that it starts from does not count. */
export function mentionsRelations(query: ts.Node): boolean {
  return USES_RELATIONS.test(query.getText().replace(/^[\w$]+(?=\.)/, ''));
}

/** Returns `db.getRepository(Boat)` if a chain of calls has it. The root of such a query is only `db`. */
function findRepositoryCall(node: ts.Node): ts.Node | null {
  if (!ts.isCallExpression(node)) return null;
  if (/^(?:get|with)Repository$/.test(methodOf(node))) return node;
  return ts.isPropertyAccessExpression(node.expression) ? findRepositoryCall(node.expression.expression) : null;
}

/** True if two models are the same, or one extends the other. */
function sharesRows(code: Code, one: Model, other: Model): boolean {
  return withBaseClasses(code, one).includes(other) || withBaseClasses(code, other).includes(one);
}

const listNamedModels = oncePerView((code, query: ts.Node): readonly Model[] => {
  const names = nodesBelow(query).filter(ts.isIdentifier);
  return names.flatMap((name) => findModel(code, name) ?? []);
});

/** Returns the arguments of a query that can name relations. */
function optionsOf(query: ts.Node): readonly ts.Expression[] {
  if (!ts.isCallExpression(query)) return [];
  const method = methodOf(query);
  if (/^(?:findByPk|create|bulkCreate)$/.test(method)) return query.arguments.slice(1);
  return /^find(?:All|One|OneOrFail|AndCount|AndCountAll)?$/.test(method) ? query.arguments : [];
}

function hasUnseenOptions(query: ts.Node): boolean {
  return optionsOf(query).some((each) => !isWrittenOut(each));
}

function isWrittenOut(options: ts.Node): options is ts.ObjectLiteralExpression {
  return ts.isObjectLiteralExpression(options) && !options.properties.some(ts.isSpreadAssignment);
}

/** Returns the models of Sequelize's `include`, or null unless the query has one that lists them all. */
function listIncludedBy(code: Code, query: ts.Node): readonly Model[] | null {
  const [options] = optionsOf(query);
  if (options === undefined || !isWrittenOut(options)) return null;
  const models = propertiesOf(code, options, 'include').flatMap((each) => listIncluded(code, each, 0));
  return models.length > 0 && models.every((each) => each !== null) ? models : null;
}

/** A list in a variable stays unknown, since code may add to it. */
function listIncluded(code: Code, value: ts.Node, depth: number): readonly (Model | null)[] {
  if (depth > MAX_INCLUDE_DEPTH) return [null];
  if (ts.isArrayLiteralExpression(value)) return value.elements.flatMap((each) => listIncluded(code, each, depth));
  if (!isWrittenOut(value)) return [findModel(code, value)];
  const [model] = propertiesOf(code, value, 'model');
  if (model === undefined) return [null];
  return [model, ...propertiesOf(code, value, 'include')].flatMap((each) => listIncluded(code, each, depth + 1));
}

/** A declared relation. An end that is null may be any model. */
interface Relation {
  readonly from: Model | null;
  readonly to: Model | null;
}

/** Returns the models that any number of relations lead to. */
const listRelated = oncePerView((code, start: Model): readonly (Model | null)[] => {
  const reached = new Set([start]);
  for (const model of reached)
    for (const { from, to } of listRelations(code, null)) {
      if (from !== null && !sharesRows(code, from, model)) continue;
      if (to === null) return [null];
      reached.add(to);
    }
  return [...reached];
});

const listRelations = oncePerView((code, _: null): readonly Relation[] =>
  findInSources(code, RELATION, declaresRelation).flatMap((node): readonly Relation[] => {
    const isStatement = ts.isCallExpression(node) && !ts.isDecorator(node.parent);
    const holder = ts.findAncestor(node, ts.isClassLike) ?? node;
    const from = isStatement ? findModelOfReceiver(code, node) : findModel(code, holder);
    const [target = node] = ts.isCallExpression(node) ? node.arguments : [node.initializer];
    const to = findModel(code, ts.isArrowFunction(target) ? target.body : target);
    // The other models that it names include that of a join table.
    return [to, ...listNamedModels(code, node)].map((each) => ({ from, to: each }));
  }),
);

function declaresRelation(node: ts.Node): node is ts.CallExpression | ts.PropertyAssignment {
  if (ts.isPropertyAssignment(node)) return keyOf(node) === 'modelClass';
  return ts.isCallExpression(node) && RELATION.test(methodOf(node));
}
