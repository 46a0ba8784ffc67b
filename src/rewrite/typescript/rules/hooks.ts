/** Rules for ORM hooks, such as `afterCreate`, that are triggered by writes in the span (the code that becomes one transaction). */
import { oncePerPair } from '../../../core/memo.js';
import { isWithin } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import { decoratorNames, findIn, isAssignment, isFunctionNode, walk, type FunctionNode } from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import { questionId, Verdict, type Decision } from '../../engine/verdict.js';
import type { OrmRewriter } from '../stacks/seams.js';
import { methodOf } from '../trace/external-calls.js';
import { isUnresolved } from '../trace/inferred-queries.js';
import { flowOf } from '../trace/flow.js';
import { findInSources, oncePerService, sourcesWith, type Source } from '../trace/sources.js';
import {
  describe,
  fileOf,
  isPublish,
  isQuery,
  isWrite,
  levelsOf,
  rangeOf,
  sharesLoop,
  type ExternalStep,
  type QueryStep,
  type Step,
} from '../trace/trace.js';
import { Tracer } from '../trace/tracer.js';
import { narrowHooks } from './hook-owners.js';
import { findLookups, usesCache } from '../trace/lookups.js';
import { isCallOnLocalValue, mainEffectOf, startsWork } from '../trace/outside-effects.js';
import { useOf } from '../trace/uses.js';
import { seesOtherValues } from './default-places.js';
import { findCacheChangesIn } from './evictions.js';
import { endsOf } from '../trace/origins.js';
import { modeOf } from './deferral.js';
import { canDeferInHook, deferHookPublishes } from './hook-publishes.js';
import type { PlanState } from './plan-state.js';
import { oncePerView, type Code } from '../trace/code.js';
import { hookQuestion } from '../../engine/questions/calls.js';

/** Signs of hooks that name no model: a subscriber, a middleware of Prisma, a plugin of Mongoose, a global hook of Sequelize. */
const FOR_ANY_MODEL =
  /Subscriber|\$use|\$allOperations|[(=]\s*schema\s*(?:[:,)]|=>)|\bsequelize\.(?:addHook|after|before)/;

/** Returns the entity hooks that the writes of a span may run. */
export function findHooks({ code, findings, kind }: PlanState, { hooks }: OrmRewriter): readonly FunctionNode[] {
  if (hooks === undefined) return [];
  const targets = findings.flatMap(({ writes }) => writes.map(({ target }) => target?.toLowerCase() ?? ''));
  const mayConcern = ({ text }: Source): boolean =>
    kind === 'subscriber' || FOR_ANY_MODEL.test(text) || targets.some((target) => text.toLowerCase().includes(target));
  return listHooks(code, hooks, mayConcern);
}

/** Returns the functions that are registered under these names, in the files that pass a test. */
export function listHooks(
  code: Code,
  hooks: RegExp,
  mayConcern: (source: Source) => boolean = () => true,
): readonly FunctionNode[] {
  return sourcesWithHooks(code, hooks)
    .filter(mayConcern)
    .flatMap(({ file }) => {
      const source = code.project.source(file);
      return source === null ? [] : hooksIn(source, hooks);
    })
    .flatMap((node) => resolveHook(code, node));
}

/** The names under which a function is registered elsewhere, as in `Order.afterCreate(forget)`. */
const referenceNames = new WeakMap<FunctionNode, readonly string[]>();

function resolveHook(code: Code, node: FunctionNode | ts.Expression): readonly FunctionNode[] {
  if (isFunctionNode(node)) return [node];
  const functions = endsOf(code, node).filter(isFunctionNode);
  for (const fn of functions) referenceNames.set(fn, [...new Set([...hookNames(fn), ...namesAt(node)])]);
  return functions;
}

function isPassedReference(node: ts.Node): node is ts.Expression {
  if (!ts.isIdentifier(node) && !ts.isPropertyAccessExpression(node)) return false;
  const { parent } = node;
  return ts.isCallExpression(parent)
    ? parent.arguments.includes(node)
    : ts.isPropertyAssignment(parent) && parent.initializer === node;
}

const hooksIn = oncePerPair((source: ts.SourceFile, names: RegExp): readonly (FunctionNode | ts.Expression)[] => {
  const found: (FunctionNode | ts.Expression)[] = [];
  walk(source, (node) => {
    if (!isFunctionNode(node) && !isPassedReference(node)) return;
    if (namesAt(node).some((name) => names.test(name))) found.push(node);
  });
  return found;
});

/**
 * Checks hooks that publish, query or make external calls, since the rewrite makes them run before the commit.
 * Unless `joinPool` sends all queries to the transaction (`isJoined`), a hook's queries use another connection.
 */
export function checkHooks(state: PlanState, orm: OrmRewriter): void {
  const { code, verdict } = state;
  const hooks = narrowHooks(state, findHooks(state, orm), hookNames);
  for (const hook of hooks) {
    const joins = code.isJoined || /\btransaction\b|\bevent\.(?:manager|queryRunner)|\bsession\b/.test(hook.getText());
    const isUnsafe = code.context.analysis
      .callsIn(rangeOf(hook))
      .some(
        ({ span, effects: { read, write, publish } }) =>
          isWithin(span, rangeOf(hook)) && (publish || ((read || write) && !joins)),
      );
    if (isUnsafe && !(code.isJoined && deferHookPublishes(state, hook, hooks)))
      verdict.refuse(
        'hook',
        `The hook ${describe(hook)} ${code.isJoined ? 'publishes' : 'publishes or queries by itself'}, and would do so before the commit. Move that work into the handler.`,
      );
    else if (code.isJoined && hookNames(hook).some((name) => /^\$?after|^post/i.test(name))) {
      const external = stepsOf(code, hook)
        .filter((step) => step.kind === 'external')
        .filter(
          (step) =>
            !levelsOf(step).some(({ node }) => code.resolved(node)?.effects.publish === true || isCommitHook(node)),
        )
        .find((step) => !isPlacedByDefault(state, hook, step));
      if (external !== undefined)
        askAboutHook(state, external.node, 'is in a hook that follows a write, and may reach outside the process');
    }
  }
  const [afterCommit] = code.isJoined ? findCommitHooks(code, null) : [];
  if (afterCommit !== undefined)
    askAboutHook(state, afterCommit, "follows a transaction of the code's own, which now ends before the real commit");
}

/**
 * Returns the externally visible effects of the writes' hooks that the legacy code ran after a commit. A hook before the
 * first write runs outside any transaction, and TypeORM's `save` holds its own around its hooks.
 */
export function findEffectsOfHooks(state: PlanState, writes: readonly QueryStep[]): readonly ts.Node[] {
  const { code, steps } = state;
  const [first] = writes;
  if (first === undefined) return [];
  const isSingleWrite = writes.length === 1 && !sharesLoop(first, first);
  const followsCommit = (hook: FunctionNode): boolean =>
    !isSingleWrite || (!hasOrmTransaction(first) && hookNames(hook).some((name) => /^\$?after|^post/i.test(name)));
  const hooks = narrowHooks(state, findHooks(state, first.orm), hookNames).filter(followsCommit);
  const opens = steps.some((step) => isQuery(step) && step.action === 'transaction');
  const commitHooks = findCommitHooks(code, null).filter(({ text }) => opens || text === 'afterTransactionCommit');
  return [...hooks.flatMap((hook) => findEffectsOfHook(code, hook)), ...commitHooks];
}

/** Returns what a hook does that others can observe. */
export function findEffectsOfHook(code: Code, hook: FunctionNode): readonly ts.Node[] {
  const effects = stepsOf(code, hook)
    .filter((step) => isPublish(step) || (step.kind === 'external' && !isCallOnLocalValue(code, step)))
    .filter((step) => !runsOnlySql(code, step))
    .filter((step) => !levelsOf(step).some(({ node }) => isCommitHook(node)));
  return [...effects.map(({ node }) => node), ...findCacheChangesIn(code, hook)];
}

/** True if one of these writes may run a hook that makes a further write, which then commits apart from it. */
export function hasWritingHook(state: PlanState, writes: readonly QueryStep[]): boolean {
  const write = writes.find((each) => !hasOrmTransaction(each));
  if (write === undefined) return false;
  const hooks = narrowHooks(state, findHooks(state, write.orm), hookNames);
  return hooks.some((hook) => stepsOf(state.code, hook).some((step) => isWrite(step) || runsOnlySql(state.code, step)));
}

/** The names under which ORMs hand a hook their connection or model. */
const HOOK_HANDLE =
  /^(?:[\w$]+[?!]?\.)*(?:manager|entityManager|em|queryRunner|connection|dataSource|transaction|trx|knex|sequelize|constructor|\$?model)[?!]?[.(]/;

/** True for `event.manager.query(…)` and the like, where a function is given a handle whose type the source does not show. */
function runsOnlySql(code: Code, step: Step): boolean {
  const isOnHandle = (call: ts.Node): boolean => {
    const text = call.getText();
    const isGiven = text.startsWith('this.') || findVariable(call, /^[\w$]*/.exec(text)?.[0] ?? '') !== null;
    return (
      isGiven && isUnresolved(code.resolved(call)) && HOOK_HANDLE.test(text) && !/\.(?:emit|send|publish)/.test(text)
    );
  };
  return step.kind === 'external' && (step.parts ?? [step.node]).every(isOnHandle);
}

/** TypeORM's `save` runs its hooks inside a transaction of its own. */
function hasOrmTransaction({ orm, node }: QueryStep): boolean {
  return orm.id === 'typeorm' && /\.(?:save|remove|softRemove|recover)\(/.test(node.getText());
}

function isCommitHook(node: ts.Node): boolean {
  return ts.isCallExpression(node) && methodOf(node) === 'afterCommit';
}

/** Places a hook's external call without asking: reads stay, unawaited calls and cache evictions are deferred. False if it cannot. */
function isPlacedByDefault(state: PlanState, hook: FunctionNode, step: ExternalStep): boolean {
  const { code, verdict, edits, steps } = state;
  const { node, frame } = step;
  const question = toHookQuestion(code, node, 'is in a hook');
  const effect = mainEffectOf(code, step);
  const flow = flowOf(step, true);
  if (verdict.answerTo(question.id) !== undefined) return false;
  if (effect === 'read' || effect === 'cache-read') return true;
  const isReadBack = usesCache(code, step) && steps.some((each) => each.kind === 'external' && usesCache(code, each));
  const isSafe = (flow.isUnawaited && startsWork(code, step)) || effect === 'cache-clear';
  const isGuarded = findLookups(code, stepsOf(code, hook), step).length > 0;
  if (!isSafe || isReadBack || isGuarded || frame.parent !== null || !ts.isCallExpression(node)) return false;
  if (useOf(node).isStarted || !canDeferInHook(state, hook, node) || seesOtherValues(state, step)) return false;
  verdict.assume(
    question,
    'after',
    `${describe(node)} is in a hook. In a scope it runs after the commit, and sees the row's object as it is by then.`,
  );
  edits.defer(node, modeOf(flow));
  return true;
}

function askAboutHook({ code, verdict }: PlanState, node: ts.Node, what: string): void {
  verdict.decide(toHookQuestion(code, node, what));
}

function toHookQuestion(code: Code, node: ts.Node, what: string): Decision {
  return {
    id: questionId('hook', code.context.service.name, fileOf(node), /[\w$.]*/.exec(node.getText())?.[0] ?? ''),
    ...hookQuestion(describe(node), what),
  };
}

/** Finds the service's after-commit hooks, such as `runOnTransactionCommit`. Omits Sequelize's `afterCommit`, which our runtime defers. */
const findCommitHooks = oncePerService((code, _: null) => {
  const names = /\b(?:afterTransactionCommit|runOnTransaction(?:Commit|Complete)|executionPromise)\b/;
  return findInSources(code, names, ts.isIdentifier).filter((name) => names.test(name.text) && registersHook(name));
});

/** False for a name that is only imported, declared in a type, or tested for. */
function registersHook(name: ts.Identifier): boolean {
  const { parent } = name;
  if (ts.isImportSpecifier(parent) || ts.isBindingElement(parent)) return false;
  if (ts.findAncestor(name, (node) => ts.isTypeElement(node) || ts.isTypeNode(node)) !== undefined) return false;
  if (name.text !== 'executionPromise') return true;
  const { kind, node, isStarted } = useOf(ts.isPropertyAccessExpression(parent) ? parent : name);
  return isStarted || kind !== 'value' || !isTested(node);
}

function isTested({ parent }: ts.Node): boolean {
  if (ts.isCallExpression(parent)) return parent.expression.getText() === 'Boolean';
  if (ts.isBinaryExpression(parent)) return !isAssignment(parent);
  return [ts.isPrefixUnaryExpression, ts.isTypeOfExpression, ts.isIfStatement, ts.isConditionalExpression].some(
    (test) => test(parent),
  );
}

/** Whether a hook or validator catches the error of a query, which then needs a savepoint. */
export function catchesQueryError(state: PlanState, functions: readonly ts.Node[]): boolean {
  return functions.some((root) => {
    const fn = isFunctionNode(root) ? root : findIn(root, isFunctionNode);
    const steps = fn !== undefined && isFunctionNode(fn) ? stepsOf(state.code, fn) : [];
    return steps.some((step) => isQuery(step) && flowOf(step, true).swallowers.length > 0);
  });
}

/** Traces a function on its own, and returns its queries, publishes and external calls. The tracer's refusals are discarded. */
const stepsOf = oncePerView((code: Code, fn: FunctionNode): readonly Step[] => {
  const statements = fn.body === undefined ? [] : [fn.body];
  return new Tracer(code, [], new Verdict({})).trace({ parent: null, site: null, kind: 'root', fn, statements });
});

/** What stands between a method and the event that it registers for: a string, a list, a regular expression or a constant. */
const BEFORE_EVENT = String.raw`(?:<[^(]*>)?\([\s[]*(?:['"\x60]|\/[\^(?:]*)?`;

/** Returns the events that a call's argument may name. Only on a schema is any other value taken for one. */
function listEvents(call: ts.CallExpression, argument: ts.Expression): readonly string[] {
  if (ts.isStringLiteralLike(argument)) return [argument.text];
  if (ts.isArrayLiteralExpression(argument)) return argument.elements.flatMap((each) => listEvents(call, each));
  return /schema\W*\.\w+$/i.test(call.expression.getText()) && !isFunctionNode(argument) ? ['any'] : [];
}

/** Returns the files with a word that `names` matches. `pre:save` stands for `.pre('save'`. */
const sourcesWithHooks = oncePerService((code, names: RegExp): readonly Source[] => {
  // Few files have the pattern anywhere, and only those are split into words.
  const anywhere = new RegExp(names.source.replace(/^\^|\$$/g, '').replace(/(?<!\?):/g, BEFORE_EVENT), names.flags);
  return sourcesWith(code, anywhere).filter(({ text }) =>
    [
      ...new Set(text.match(/[\w$]+/g)),
      ...[...text.matchAll(new RegExp(String.raw`\.(\w+)${BEFORE_EVENT}(\w+)`, 'g'))].map(([, ...parts]) =>
        parts.join(':'),
      ),
    ].some((word) => names.test(word)),
  );
});

/** Returns the names that may register a function as a hook: its own, its decorators', and `pre`, `save`, `pre:save` for `.pre('save', fn)`. */
function hookNames(fn: FunctionNode): readonly string[] {
  return referenceNames.get(fn) ?? namesAt(fn);
}

function namesAt(fn: FunctionNode | ts.Expression): readonly string[] {
  const { parent } = fn;
  const registered = ts.isCallExpression(parent)
    ? [
        methodOf(parent),
        ...parent.arguments
          .flatMap((each) => listEvents(parent, each))
          .flatMap((event) => [event, `${methodOf(parent)}:${event}`]),
      ]
    : [];
  const named = ts.isPropertyAssignment(parent) || ts.isPropertyDeclaration(parent) ? parent : fn;
  if (ts.isExpression(named) && !isFunctionNode(named)) return registered;
  return [...registered, named.name?.getText() ?? '', ...decoratorNames(named)];
}
