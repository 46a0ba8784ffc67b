/** Lists the ORM hooks that a query runs. A hook belongs to its model; where either model is unknown, it may run. */
import { oncePerObject, oncePerPair } from '../../../core/memo.js';
import { ts } from '../../../core/typescript.js';
import { decoratorNames, lineOf, walk, type FunctionNode } from '../../../editing/ast.js';
import { mayGuess } from '../../engine/guesses.js';
import { oncePerView, type Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { isInSources } from '../reading/code/sources.js';
import { fileOf, isQuery, type QueryStep, type TraceStep } from '../reading/code/steps.js';
import { isUnresolved } from '../reading/queries/inferred-queries.js';
import { findModelOfHook, nameOfModel } from '../reading/queries/model-definitions.js';
import { findReach, mentionsRelations, type Reach } from '../reading/queries/model-reach.js';
import { isOfOtherOperation, isOfOtherSchema, mayWrite, narrowHooks } from './hook-owners.js';
import { findHooks, hookNames, listHooks, stepsOf, listRegistrations, namesAt, resolveHook } from './hooks.js';
import type { PlanState } from './plan-state.js';
import { injectionsOf } from '../reading/values/constants.js';
import { endsOf } from '../reading/values/origins.js';

/** A raw query, such as `db.query('SELECT …')`, runs no hook. */
const IS_RAW = /^(?:[\w$.]+\.)?(?:query|raw)\(\s*['"`]/;

const listAll = oncePerView((code, names: RegExp | undefined) => (names === undefined ? [] : listHooks(code, names)));

const listPlaces = oncePerView((code, names: RegExp | undefined) =>
  (names === undefined ? [] : listRegistrations(code, names)).map((node) => ({
    node,
    functions: resolveHook(code, node),
    model: findModelOfHook(code, node),
  })),
);

const listCandidates = oncePerPair((state: PlanState, orm: QueryStep['orm']) =>
  narrowHooks(state, findHooks(state, orm), hookNames),
);

/** For a hook, the result of `namesOtherModel` by the node of the read. */
const knownOtherModels = oncePerView((_code, _hook: FunctionNode) => new Map<ts.Node, boolean>());

/** One function may be registered on several models. */
function reachOf(code: Code, query: QueryStep, hook: FunctionNode): Reach {
  const reaches = [...listPlaces(code, query.orm.hooks), ...listPlaces(code, query.orm.readHooks)]
    .filter(({ functions }) => functions.includes(hook))
    .map(({ model }) => (model === null ? 'unknown' : findReach(code, query, model)));
  return (['own', 'possible', 'unknown'] as const).find((each) => reaches.includes(each)) ?? 'none';
}

/** Returns a hook that runs after a write, and whose code is not in the project. Like any unknown call, it may reach outside. */
export function findUnreadHook(code: Code, write: QueryStep): ts.Node | undefined {
  return listPlaces(code, write.orm.hooks).find(({ node, functions, model }) => {
    if (functions.length > 0 || model === null || findReach(code, write, model) === 'none') return false;
    const names = namesAt(node);
    return (
      names.some((name) => name.startsWith('after')) && !isOfOtherOperation(findOperation(code, write.node), names)
    );
  })?.node;
}

/** Returns the hooks that a write may run itself. */
export function listWriteHooks(state: PlanState, write: QueryStep): readonly FunctionNode[] {
  const { code } = state;
  if (listAll(code, write.orm.hooks).length === 0) return [];
  const candidates = listCandidates(state, write.orm);
  return listReachedHooks(
    code,
    null,
  )(write)
    .filter(({ hook, reach }) => reach === 'own' || candidates.includes(hook))
    .map(({ hook }) => hook);
}

/** Returns those that are known to belong to the write's model. */
export function listOwnHooks(code: Code, write: QueryStep): readonly FunctionNode[] {
  return listReachedHooks(code, null)(write).flatMap(({ hook, reach }) => (reach === 'own' ? hook : []));
}

/** Returns a function that lists the hooks which a write's model and operation do not rule out. */
const listReachedHooks = oncePerView((code, _: null) =>
  oncePerObject((write: QueryStep): readonly { readonly hook: FunctionNode; readonly reach: Reach }[] => {
    const operation = findOperation(code, write.node);
    const isRaw = IS_RAW.test(write.node.getText());
    return listAll(code, write.orm.hooks)
      .filter((hook) => !isRaw || findModelOfHook(code, hook) === null)
      .map((hook) => ({ hook, reach: reachOf(code, write, hook) }))
      .filter(({ reach }) => reach !== 'none')
      .filter(({ hook, reach }) => {
        const isOwnOperation = reach === 'own' || (write.orm.createOnlyCreates === true && operation === 'create');
        return !isOwnOperation || !isOfOtherOperation(operation, hookNames(hook));
      });
  }),
);

/** False if a write's own operation rules a hook out, whatever its model. Sequelize's `destroy` cascades only to deletes and updates. */
export function mayTrigger(code: Code, write: QueryStep, hook: FunctionNode): boolean {
  const operation = findOperation(code, write.node);
  return !isOfOtherOperation(operation === 'destroy' ? 'delete' : operation, hookNames(hook));
}

/** Returns `patch` for `Order.query().patch(values).where(…)`, or '' if no call of the chain is known to write. */
function findOperation(code: Code, node: ts.Node): string {
  if (ts.isPropertyAccessExpression(node)) return findOperation(code, node.expression);
  if (!ts.isCallExpression(node)) return '';
  const earlier = findOperation(code, node.expression);
  return earlier === '' && code.resolved(node)?.effects.write === true ? methodOf(node) : earlier;
}

/** Returns the hooks that the queries of some hooks may run in turn, at any depth. */
export function listNestedHooks(
  state: PlanState,
  { orm }: QueryStep,
  hooks: readonly FunctionNode[],
): readonly FunctionNode[] {
  const listInner = (hook: FunctionNode): readonly FunctionNode[] =>
    listPossibleQueries(state.code, hook).flatMap((step) => {
      if (isQuery(step)) return mayWrite(step) ? listWriteHooks(state, step) : listReadHooks(state.code, step);
      return listCandidates(state, orm).filter((each) => !hooks.includes(each));
    });
  const nested = new Set(hooks.flatMap(listInner));
  for (const hook of nested) for (const inner of listInner(hook)) nested.add(inner);
  return [...nested];
}

/** Returns the queries of a hook, and its first unresolved call, which stands for any query. */
const listPossibleQueries = oncePerView((code, hook: FunctionNode): readonly TraceStep[] => {
  const steps = stepsOf(code, hook);
  const unresolved = steps.find((step) => step.kind === 'external' && isUnresolved(code.resolved(step.node)));
  return steps.filter((step) => isQuery(step) || step === unresolved);
});

/** Returns the hooks that a read may run itself. */
export function listReadHooks(code: Code, read: QueryStep): readonly FunctionNode[] {
  const hooks = listAll(code, read.orm.readHooks);
  if (hooks.length === 0 || read.action !== 'read' || IS_RAW.test(read.node.getText())) return [];
  return hooks.filter((hook) => {
    const reach = reachOf(code, read, hook);
    if (reach !== 'unknown') return reach !== 'none';
    return !knownOtherModels(code, hook).getOrInsertComputed(read.node, () => namesOtherModel(code, hook, read));
  });
}

/** True if a read names another model than the hook's, as `manager.find(Order)` does, and loads nothing with it. */
function namesOtherModel(code: Code, hook: FunctionNode, { node, root, orm }: QueryStep): boolean {
  const { parent } = hook;
  if (mentionsRelations(node)) return false;
  if (orm.id === 'mongoose' && ts.isCallExpression(parent)) return readsOtherSchema(code, hook, root);
  if (!ts.isClassDeclaration(parent) || decoratorNames(parent).includes('EventSubscriber')) return false;
  const model = parent.name?.text ?? '';
  if (isInSources(code, new RegExp(String.raw`\beager: true|\bextends ${model}\b`))) return false;
  // The class names in the query, and in the declarations of its root and its `this.x` fields.
  const fields: ts.Expression[] = [];
  walk(node, (each) => {
    if (ts.isPropertyAccessExpression(each) && each.expression.kind === ts.SyntaxKind.ThisKeyword) fields.push(each);
  });
  const origins = [root, ...fields].flatMap((each) => [...endsOf(code, each), ...injectionsOf(each)]);
  const sources = [node, ...origins.filter((origin) => !ts.isClassLike(origin))];
  const names = sources.flatMap((each) => each.getText().match(/\b[A-Z]\w*/g) ?? []);
  const isClass = (name: string): boolean => isInSources(code, new RegExp(String.raw`\bclass ${name}\b`));
  return !names.includes(model) && names.some(isClass) && mayGuess(code.context, 'database-name');
}

/** Mongoose: true if `root` is a model of another schema than the hook's, and no hook or plugin populates its reads. */
function readsOtherSchema(code: Code, hook: FunctionNode, root: ts.Expression): boolean {
  const [model, ...others] = endsOf(code, root);
  if (model === undefined || others.length > 0 || !ts.isCallExpression(model)) return false;
  if (
    methodOf(model) !== 'model' ||
    isInSources(code, /-autopopulate|\bautopopulate\s*:\s*(?:true|[{(]|function)|\bthis\b[^;]*\.populate\(/)
  )
    return false;
  return isOfOtherSchema(code, hook, nameOfModel(model));
}

/** Formats a hook for a message, as in `the hook 'Boat.openLogbook' (src/boat.ts:12)`. */
export function describeHook(code: Code, hook: FunctionNode): string {
  const owner = ts.isClassLike(hook.parent) ? hook.parent : findModelOfHook(code, hook);
  const event = hookNames(hook).find((name) => /^(?:before|after|pre:|post:|\$)/.test(name));
  const parts = [owner === null ? '' : nameOfModel(owner), hook.name?.getText() ?? event ?? ''];
  return `the hook '${parts.filter((part) => part !== '').join('.')}' (${fileOf(hook)}:${lineOf(hook)})`;
}
