/**
 * Chooses which of a service's connection pools leads to the database with the outbox. That one is wrapped in
 * `joinPool(…)`, which makes its queries join the transaction of a scope:
 *
 *     export const db = joinPool(new Pool(primary));
 *     export const reports = new Pool(warehouse);
 *
 * The candidates are narrowed down by a list of preferences, such as which pool the handlers write to and what it is
 * named. Several creation sites can be chosen together if they stand for one database.
 *
 * Of a `PoolInstance`, `maker` is the expression that creates the pool, such as `new Pool()`, and `at` is that or the
 * call of the outermost factory around it.
 */
import { hasPoolCall } from '../../../../core/scope-names.js';
import { ts } from '../../../../core/typescript.js';
import { baseOf, enclosingFunction, findIn } from '../../../../editing/ast.js';
import { isInFolder } from '../../../../workspace/paths.js';
import type { Code } from '../code/code.js';
import { findInSources, oncePerService } from '../code/sources.js';
import { fileOf } from '../code/steps.js';
import { importOf } from '../values/client-source.js';
import { bare, keyOf, originOf, packageExportOf } from '../values/origins.js';
import { areAlternatives, findInstances, type PoolInstance } from './pool-instances.js';
import { findOtherKindOf } from './pool-kinds.js';
import { isNamedConnection, nameOf, tokenOf, type Maker } from './pool-makers.js';
import { countInstances, countRuns, toDuplicatePoolTest, runsPerElement } from './pools.js';

const MAX_SAMPLED_WRITES = 20;

/** Which of a service's pools leads to the database with the outbox. */
export interface PoolChoice {
  /** Empty if the choice is ambiguous. */
  readonly chosen: readonly PoolInstance[];
  readonly others: readonly PoolInstance[];
  /** True if the `chosen` creation sites yield just one pool in each process. */
  readonly isSingle: boolean;
  /**
   * True if the service's writes or models are seen to use a chosen pool. Otherwise it was chosen by its name or
   * location.
   */
  readonly isProven: boolean;
  /** Whether another pool also looks like the main one, so that the migration may create the outbox there. */
  readonly hasRival: boolean;
  /**
   * Whether a pool of another kind of database can take a chosen one's place, as the default connection of another Nest
   * application.
   */
  readonly hasTwin: boolean;
}

const REPLICA = /\b(?:replicas?|slaves?|read(?:er|only)?(?! write)|ro|follower)\b/;
/** Words in the name of a secondary pool. `MAIN_NAME` matches the names of a main pool. */
const SECONDARY_NAME =
  /\b(?:analytics?|reports?|reporting|warehouse|metrics|logs?|locks?|health|sessions?|legacy|external|test)\b/;
const MAIN_NAME =
  /^(?:(?:this|app|main|primary|master|writer?|default|db|database|pg|pool|client|connection|instance|service|data source|prisma|knex|sequelize) ?)+$/;

function wordsOf(name: string): string {
  return name
    .replace(/([a-z\d])([A-Z])/g, '$1 $2')
    .replace(/[\W_]+/g, ' ')
    .trim()
    .toLowerCase();
}

export function namesReplica(name: string): boolean {
  return REPLICA.test(wordsOf(name));
}

export function choosePool(code: Code): PoolChoice {
  return choosePoolOnce(code.withLibraries(), null);
}

const choosePoolOnce = oncePerService((code, _: null): PoolChoice => {
  const all = findInstances(code);
  // False for a pool that visibly leads to another kind of database than the service's.
  const matchesDatabase = ({ maker }: PoolInstance): boolean => findOtherKindOf(code, maker) === null;
  const belongTogether = (one: PoolInstance, other: PoolInstance): boolean =>
    matchesDatabase(one) === matchesDatabase(other) && (isSamePool(code, one, other) || isAlike(one, other));
  const isOneGroup = ([first, ...rest]: readonly PoolInstance[]): boolean =>
    first !== undefined && rest.every((each) => belongTogether(first, each));
  // The pools that the handlers write to. With only one group, there is no need to trace the writes.
  const written = isOneGroup(all) ? all : findWrittenPools(code, all);
  const isUsed = (each: PoolInstance): boolean => written.includes(each) || hasModels(code, each);
  // Applied in order until one group of pools remains. A preference that no candidate meets is skipped.
  const preferences: readonly ((each: PoolInstance) => boolean)[] = [
    (each) => isPassedToJoin(each) && isInFolder(fileOf(each.at), code.context.service.root),
    (each) => each.lifetime !== 'call' && !namesReplica(each.name) && !isRoutedReplica(code, each),
    (each) => written.includes(each),
    ({ name, maker }) => !SECONDARY_NAME.test(wordsOf(name)) && !isNamedConnection(code, maker),
    ({ maker }) => tokenOf(code, maker) !== null,
    isUsed,
    matchesDatabase,
    ({ lifetime }) => lifetime === 'process',
    ({ at }) => isInFolder(fileOf(at), code.context.service.root),
    ({ name }) => MAIN_NAME.test(wordsOf(name)),
  ];
  const preferred = preferences.reduce((remaining, test) => {
    if (isOneGroup(remaining) || !remaining.some(test)) return remaining;
    return remaining.filter(test);
  }, all);
  const isCreatedRepeatedly = ({ maker, at }: PoolInstance): boolean =>
    !isCached(code, maker) && (runsPerElement(at) || hasManyObjects(code, at));
  const isClear = isOneGroup(preferred) && !preferred.some(isCreatedRepeatedly);
  const chosen = isClear ? all.filter((each) => preferred.some((one) => belongTogether(one, each))) : [];
  const isSingle = chosen.every(
    (one) =>
      (sharedPoolKeyOf(code, one) !== null || countRuns(code, one.at) === 1) &&
      chosen.every((other) => isSamePool(code, one, other)),
  );
  const others = all.filter((each) => !chosen.includes(each));
  // SQLite stands in for the database in tests and development.
  const hasTwin = others.some(
    (each) => findOtherKindOf(code, each.maker) !== 'sqlite' && chosen.some((one) => isSamePool(code, one, each)),
  );
  const hasRival =
    hasTwin || others.some(({ name, lifetime }) => lifetime === 'process' && MAIN_NAME.test(wordsOf(name)));
  return { chosen, others, hasRival, hasTwin, isSingle, isProven: chosen.some(isUsed) };
});

/** Returns the calls that route reads to replicas: Drizzle's `withReplicas` and Prisma's `readReplicas`. */
const findRouters = oncePerService((code, _: null) =>
  findInSources(code.withLibraries(), /(?:with|read)Replicas/, ts.isCallExpression).filter(({ expression }) => {
    const found = ts.isIdentifier(expression) ? packageExportOf(code, expression) : null;
    return (
      found !== null &&
      /^drizzle-orm\/.*:withReplicas$|^@prisma\/.*:readReplicas$/.test(`${found.module}:${found.name}`)
    );
  }),
);

/** Returns the calls of Drizzle's `withReplicas` whose result is not passed to `joinPool`. */
export const findUnjoinedReplicas = oncePerService((code, _: null) =>
  // `withReplicas(primary, replicas)` has two arguments, and Prisma's `readReplicas(options)` has one.
  findRouters(code, null).filter((call) => call.arguments.length > 1 && !isJoinedAt(call)),
);

/**
 * True for a replica passed to `withReplicas` or `readReplicas`. The generated runtime bypasses it once a transaction
 * has written.
 */
export function isRoutedReplica(code: Code, { at, name }: PoolInstance): boolean {
  return findRouters(code, null).some(
    ({ arguments: [first, replicas = first] }) =>
      replicas !== undefined &&
      fileOf(replicas) === fileOf(at) &&
      findIn(replicas, (node) => node === at || node.getText() === name) !== undefined,
  );
}

/** True for a client class that the service instantiates several times, with possibly different addresses. */
function hasManyObjects(code: Code, node: ts.Node): boolean {
  return ts.isClassLike(node) && countInstances(code, node, 0) > 1 && !takesAddressFromSchema(node);
}

/** True if the source already passes a pool to `joinPool`. */
export function isPassedToJoin({ maker, at, name }: PoolInstance): boolean {
  return (
    /^(?:joinPool|registerDatabase)\(/.test(at.getText()) ||
    hasPoolCall(at.getSourceFile().text, `%(${name})`) ||
    isJoinedAt(maker) ||
    isJoinedAt(at)
  );
}

/** True for `joinPool(node)`, for `node.then(joinPool)`, and for a class that calls `joinPool(this)`. */
export function isJoinedAt(node: ts.Node): boolean {
  if (ts.isClassLike(node)) return hasPoolCall(node.getText(), '%(this)');
  const { parent } = node;
  if (ts.isPropertyAccessExpression(parent))
    return /\.then\((?:joinPool|registerDatabase)\)$/.test(parent.parent.getText());
  // The only call that `bare` removes is `joinPool`.
  const isWrapped = bare(parent) === bare(node);
  return isWrapped && (ts.isCallExpression(parent) || isJoinedAt(parent));
}

/**
 * True if two creation sites give one pool at run time: only one of them runs in a process, or they share an instance.
 */
function isSamePool(code: Code, one: PoolInstance, other: PoolInstance): boolean {
  if (one.at === other.at || areAlternatives(one.at, other.at)) return true;
  if (sharedPoolKeyOf(code, one) !== null) return sharedPoolKeyOf(code, one) === sharedPoolKeyOf(code, other);
  return one.at.getText() === other.at.getText() && [one.at, other.at].some(toDuplicatePoolTest(code));
}

/** Pools that probably lead to one database, such as those that a server and its worker open in the same way. */
function isAlike(one: PoolInstance, other: PoolInstance): boolean {
  if (namesReplica(one.name) !== namesReplica(other.name)) return false;
  const [mine, theirs] = [one, other].map(({ at }) => enclosingFunction(at) ?? at.getSourceFile());
  if (mine === theirs) return false;
  const isSameText = one.at.getText() === other.at.getText();
  const isSameName = one.name === other.name;
  if (one.maker === other.maker) return isSameText || isSameName;
  return isSameText && isSameName;
}

/** Returns a key for a pool that is shared per process, however often it is created. Null for other pools. */
function sharedPoolKeyOf(code: Code, { maker }: PoolInstance): string | null {
  const token = tokenOf(code, maker);
  if (token !== null) return isNamedConnection(code, maker) ? null : `nest ${token.package ?? token.text}`;
  const name = nameOf(code, maker);
  if (name === 'mongoose:connect') return name;
  if (isCached(code, maker)) return `${fileOf(maker)} ${maker.pos}`;
  if (!name.endsWith(':PrismaClient') || ts.isIdentifier(maker) || !takesAddressFromSchema(maker)) return null;
  // The clients of one schema and address share a scope's transaction.
  const client = ts.isClassLike(maker) ? baseOf(maker) : maker.expression;
  const [base = ''] = client?.getText().split('.') ?? [];
  const imported = importOf(code, maker.getSourceFile(), base);
  if (imported === null) return `${fileOf(maker)} ${base}`;
  return 'file' in imported ? imported.file : imported.package;
}

/** True if every call of the helper around a maker gets the same pool. */
function isCached(code: Code, maker: Maker): boolean {
  return (
    isMemoized(maker) || (nameOf(code, maker) === 'typeorm:createConnection' && opensDefaultConnection(code, maker))
  );
}

/** True for the pool of `once(() => new Pool())`. With a parameter, a cache may hold several. */
function isMemoized(maker: ts.Node): boolean {
  const fn = enclosingFunction(maker);
  if (fn === null || fn.parameters.length > 0 || !ts.isCallExpression(fn.parent)) return false;
  return (
    enclosingFunction(fn.parent) === null && /(?:^|\.)(?:once|p?[mM]emoize|mem)$/.test(fn.parent.expression.getText())
  );
}

/**
 * TypeORM keeps connections by name, and refuses to open a second `default`. A helper that looks for that one first
 * opens no other.
 */
function opensDefaultConnection(code: Code, maker: ts.Node): boolean {
  if (ts.isCallExpression(maker) && maker.arguments.length === 0) return true;
  const helper = enclosingFunction(maker)?.getText() ?? '';
  const looksForDefault = /\bgetConnection\(\)|\.(?:has|get)\(['"]default['"]\)/.test(helper);
  const opensOnlyOne = helper.split('createConnection(').length === 2;
  return looksForDefault && !isNamedConnection(code, maker) && opensOnlyOne;
}

/** True for a Prisma client, or a subclass of it, that is given no option which could change its address. */
function takesAddressFromSchema(maker: ts.Node): boolean {
  const isSuperCall = (node: ts.Node): boolean => ts.isCallExpression(node) && node.expression.getText() === 'super';
  const call = ts.isClassLike(maker) ? findIn(maker, isSuperCall) : maker;
  if (call === undefined) return ts.isClassLike(maker) && ts.getDecorators(maker) !== undefined;
  return (
    ts.isCallOrNewExpression(call) &&
    (call.arguments ?? []).every(
      (options) =>
        ts.isObjectLiteralExpression(options) &&
        options.properties.every((each) => /^(?:log|errorFormat|transactionOptions)$/.test(keyOf(each))),
    )
  );
}

/**
 * Returns the pools that at least half of the sampled writes use, or else the most used one, if it has more writes than
 * are of unknown origin.
 */
function findWrittenPools(code: Code, all: readonly PoolInstance[]): readonly PoolInstance[] {
  const { analysis, service } = code.context;
  const spans = analysis.result.findings
    .filter(({ handler }) => isInFolder(handler.file, service.root))
    .flatMap(({ writes }) => writes.slice(0, 2).map(({ span }) => span));
  const sample = all.length === 0 ? [] : spans.slice(0, MAX_SAMPLED_WRITES);
  const calls = new Set(sample.flatMap((span) => code.callAt(span) ?? []));
  const origins = [...calls].map(({ expression }) => originOf(code, expression).nodes);
  const counts = all.map(({ at }) => origins.filter((nodes) => nodes.has(at)).length);
  // Writes whose origin is not known may all go to one pool.
  const unknown = origins.filter((nodes) => !all.some(({ at }) => nodes.has(at))).length;
  const enough = Math.min(origins.length / 2, Math.max(unknown + 1, ...counts));
  return all.filter((_, at) => (counts[at] ?? 0) >= Math.max(1, enough));
}

/** Returns the origins of the arguments of Objection's `Model.knex(…)`. */
const findModelBindings = oncePerService((code, _: null) =>
  findInSources(code, /Model\.knex\(\w/, ts.isCallExpression)
    .filter(({ expression }) => expression.getText().endsWith('Model.knex'))
    .flatMap((call) => call.arguments.map((each) => originOf(code, each).nodes)),
);

/** True if the ORM's models seem to be bound to this pool, so that their queries use it without naming it. */
function hasModels(code: Code, { maker, at }: PoolInstance): boolean {
  if (tokenOf(code, maker) !== null) return !isNamedConnection(code, maker);
  return (
    nameOf(code, maker) === 'mongoose:connect' ||
    /(?:^|\/)models\/index\.\w+$/.test(fileOf(at)) ||
    (!ts.isClassLike(at) && /\b(?:models|entities)\b/.test(at.getText())) ||
    findModelBindings(code, null).some((nodes) => nodes.has(at))
  );
}
