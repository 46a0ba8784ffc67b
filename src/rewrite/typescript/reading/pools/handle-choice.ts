/** Chooses the object that set-up registers as the database, if the service makes no pool that can be wrapped. */
import { factsOf, findOrmRewriter } from '../../../../adapters/orms.js';
import type { ResolvedCall } from '../../../../core/finding.js';
import { isWithin } from '../../../../core/place.js';
import { ts } from '../../../../core/typescript.js';
import { findNode } from '../../../../editing/ast.js';
import { findTypedMember } from '../../../../editing/typed-members.js';
import { findOldestVersion } from '../../../../workspace/versions.js';
import type { Code } from '../code/code.js';
import { findInSources, oncePerService, sourcesOf } from '../code/sources.js';
import { describe, fileOf } from '../code/steps.js';
import { findHandleSource, readNamedHandle, type HandleSource } from './handle-sources.js';

/** The types whose objects both `registerDatabase` and `joinPool` take. */
const DATABASE_TYPE = /^(?:Pool|PrismaClient|Db|Knex|DataSource|Sequelize|Database)$/;

interface Use extends HandleSource {
  /** False for an object that only runs SQL, and so may be a wrapper. */
  readonly isDatabase: boolean;
  readonly isOfFinding: boolean;
}

/**
 * Returns the holders of the database, each with the path to it. Several stand for one object, and any of them may be
 * loaded alone. Returns none if no query leads to a holder, or else why the database cannot be told.
 */
export const chooseHandle = oncePerService((code, _: null): readonly HandleSource[] | string => {
  const { workspace, service } = code.context;
  const { pool, orm, root } = service;
  if (pool !== undefined) {
    const named = readNamedHandle(code, pool);
    return typeof named === 'string' ? named : (describeFunction(code, named) ?? withNamesakes(code, named));
  }
  const { reachesClientSince: since, packages: [main = ''] = [] } = factsOf(orm);
  if (since !== undefined && (findOldestVersion(workspace, root, main)?.[0] ?? since) < since) return [];
  const [uses, rival] = rankUses(code, null);
  const [first] = uses ?? [];
  if (uses === undefined || first === undefined) return [];
  // TypeORM's handlers may get only a repository, so `findInjectedSites` decides whether their classes will do.
  if (orm === 'typeorm' && first.kind === 'injected') return [];
  if (rival?.[0] !== undefined && countWrites(rival) === countWrites(uses) && countWrites(uses) > 0)
    return `its handlers write through both ${describe(first.holder)} and ${describe(rival[0].holder)}`;
  const paths = new Set(uses.filter(({ isDatabase }) => isDatabase).map(({ path }) => path));
  const [path = findPathInTypings(code, first), otherPath] = paths;
  if (otherPath !== undefined) return `${describe(first.holder)} has several pools`;
  if (path === null) return `its queries go through ${describe(first.holder)}, which does not show its pool`;
  const needed = countWrites(uses) === 0 ? [first] : uses.filter(({ isOfFinding }) => isOfFinding);
  return onePerPlace(needed, path);
});

/** Returns the value of `--pool` for the object that most handlers write through, or null. */
export function suggestPool(code: Code): string | null {
  const use = rankUses(code, null)[0]?.[0];
  return use === undefined ? null : `${fileOf(use.holder)}#${use.holder.getText()}${use.path}`;
}

/** Returns the uses of each object, first those of the one with the most dual writes. */
const rankUses = oncePerService((code, _: null): readonly (readonly Use[])[] =>
  [...Map.groupBy(listUses(code), ({ key }) => key).values()].sort(
    (one, other) => countWrites(other) - countWrites(one) || other.length - one.length,
  ),
);

function countWrites(uses: readonly Use[]): number {
  return uses.filter(({ isOfFinding }) => isOfFinding).length;
}

function onePerPlace(sources: readonly HandleSource[], path: string): readonly HandleSource[] {
  const byPlace = Map.groupBy(sources, ({ kind, holder }) => (kind === 'imported' ? holder.getSourceFile() : holder));
  return [...byPlace.values()].flatMap(([source]) => (source === undefined ? [] : { ...source, path }));
}

/** Adds the other places where handlers import or are given the same object, since a process may load only one of them. */
function withNamesakes(code: Code, named: HandleSource): readonly HandleSource[] {
  if (named.kind === 'assigned') return [named];
  const others = rankUses(code, null)
    .flat()
    .filter(({ key, isOfFinding }) => isOfFinding && key === named.key);
  return onePerPlace([named, ...others], named.path);
}

/** Says why a function that runs statements is no database. Returns null for anything else. */
function describeFunction(code: Code, { holder, key, path }: HandleSource): string | null {
  if (factsOf(code.context.service.orm).isCallable === true) return null;
  const name = /[\w$]*$/.exec(holder.getText() + path)?.[0] ?? '';
  const call = findInSources(code, new RegExp(`${name.replaceAll('$', '\\$')}[(<]`), ts.isCallExpression).find(
    ({ expression, arguments: given }) => {
      const isNamed = name !== '' && given.length > 0 && expression.getText().endsWith(name);
      const source = isNamed ? findHandleSource(code, expression, null) : null;
      return source?.key === key && source.path === path;
    },
  );
  return call === undefined
    ? null
    : `its 'pool' names a function, which ${describe(call)} calls. A function cannot open a transaction, so its package has to export the pool or client too`;
}

function findPathInTypings({ context }: Code, { holder, path }: HandleSource): string | null {
  return path === '' ? findTypedMember(context.workspace, holder, DATABASE_TYPE) : null;
}

function listUses(code: Code): readonly Use[] {
  const { analysis } = code.context;
  const files = new Set(sourcesOf(code).map(({ file }) => file));
  const writes = analysis.result.findings.flatMap((finding) => finding.writes).filter(({ file }) => files.has(file));
  return [...analysis.calls()]
    .filter(({ span }) => files.has(span.file))
    .flatMap((call): Use | readonly Use[] => {
      const source = findSourceOfCall(code, call);
      if (source === null) return [];
      const isOfFinding = writes.some(({ span }) => isWithin(call.span, span));
      return { ...source, isDatabase: !onlyRunsSql(call), isOfFinding };
    });
}

/** Returns the holder of the database on which a call is made. Null for a call on anything else. */
export function findSourceOfCall(code: Code, { receiver, callee }: ResolvedCall): HandleSource | null {
  if (
    receiver === null ||
    callee.kind !== 'external' ||
    findOrmRewriter(receiver.module)?.id !== code.context.service.orm
  )
    return null;
  if (receiver.owner === undefined && !DATABASE_TYPE.test(receiver.type)) return null;
  const source = code.project.source(receiver.span.file);
  const root = source && findNode(source, receiver.owner ?? receiver.span);
  return root && findHandleSource(code, root, receiver.usedAs?.package ?? null);
}

/** True for a statement on an object of which nothing else is known. It may be a wrapper, and cannot open a transaction. */
export function onlyRunsSql({ receiver, callee }: ResolvedCall): boolean {
  const method = callee.kind === 'external' ? callee.member : null;
  return receiver?.usedAs !== undefined && receiver.type === 'Pool' && /^(?:query|execute)$/.test(method ?? '');
}
