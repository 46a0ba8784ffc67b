/**
 * Recognises the database's handle by what the code does with it, where its origin is out of sight: a package makes it,
 * or it is set at start-up and passed around. Each rule needs a fact besides the names:
 *
 *     service.harvest.create(…)            // `Harvest` is a model of the project's Prisma schema
 *     db.collection('users').insertOne(…)  // the service uses MongoDB's driver
 *     db.query('INSERT …')                 // the text is SQL, and the service uses pg or MySQL's driver
 *     await db.getPool().connect()         // as before, and the function releases a connection
 */
import type { ExternalName } from '../../adapters/adapter.js';
import { harmless } from '../../adapters/harmless.js';
import type { OrmId } from '../../core/config.js';
import type { CallFact } from '../../ir/facts.js';
import { isUnread } from '../../ir/modules.js';
import { expressionsBelow } from '../../ir/visit.js';
import { isStatement, transactionControl } from '../../sql/statements.js';
import { alternatives, externalOf, type ExternalValue, type Value } from '../domain/values.js';
import { allTexts } from './arguments.js';
import type { Frame, InterpreterState } from './state.js';

interface SqlDriver {
  readonly pool: ExternalName;
  readonly runs: RegExp;
  readonly checksOut: string;
}

const SQL_DRIVERS: Readonly<Partial<Record<OrmId, SqlDriver>>> = {
  pg: { pool: 'pg:Pool', runs: /^query$/, checksOut: 'connect' },
  mysql2: { pool: 'mysql2:Pool', runs: /^(?:query|execute)$/, checksOut: 'getConnection' },
};

const PRISMA_CLIENT = '@prisma/client:PrismaClient';
const PRISMA_DELEGATE = '@prisma/client:Delegate';

/** Returns the ORM's object that the receiver of a call is used as, or null. `args` are null before they are evaluated. */
export function findHandleByUse(
  state: InterpreterState,
  frame: Frame,
  { fact, object, args }: { readonly fact: CallFact; readonly object: Value; readonly args: readonly Value[] | null },
): ExternalValue | null {
  if (fact.callee.kind !== 'member') return null;
  const { name: method, object: receiver } = fact.callee;
  const { orm, prismaModels } = state.storageOf(frame.file);
  const hasRule = args === null ? orm === 'prisma' || orm === 'mongodb' : orm !== null && orm in SQL_DRIVERS;
  const origin = hasRule ? findOpaqueOrigin(state, object) : null;
  if (origin === null) return null;
  const handle = (type: ExternalName, target: string | null = null): ExternalValue =>
    externalOf(type, { target, usedAs: { package: origin === '' ? null : origin } });
  if (args === null && orm === 'prisma') {
    const model = receiver.kind === 'member' && prismaModels.has(receiver.name) ? receiver.name : null;
    if (model !== null && state.catalog.effect(PRISMA_DELEGATE, method) !== undefined)
      return handle(PRISMA_DELEGATE, model);
    const isOfClient = state.catalog.effect(PRISMA_CLIENT, method) ?? state.catalog.transaction(PRISMA_CLIENT, method);
    return origin !== '' && isOfClient !== undefined ? handle(PRISMA_CLIENT) : null;
  }
  if (args === null) return orm === 'mongodb' && method === 'collection' ? handle('mongodb:Db') : null;
  const driver = orm === null ? undefined : SQL_DRIVERS[orm];
  if (driver === undefined) return null;
  // A function that handles a connection may run its statements on that, and not on the pool.
  const runsSql = driver.runs.test(method) && allTexts({ args }, [0]).some(isStatement);
  if (runsSql && handlesConnection(state, frame)) return null;
  const checksOut = method === driver.checksOut && fact.awaited && args.length === 0 && handlesConnection(state, frame);
  return runsSql || checksOut ? handle(driver.pool) : null;
}

/** Returns the package of a value that nothing describes, '' if that is not known either, and null for any other value. */
function findOpaqueOrigin({ catalog }: InterpreterState, object: Value): string | null {
  const origins = alternatives(object).flatMap((value): readonly (string | null)[] => {
    if (value.kind === 'undefined' || value.kind === 'boolean') return [];
    if (value.kind === 'unknown' && value.foreign === undefined) return [value.column === undefined ? '' : null];
    const module = value.kind === 'unknown' ? value.foreign : 'module' in value ? value.module : undefined;
    if (module === undefined || module === '' || module === 'database' || module in harmless) return [null];
    return [isUnread(module) ? '' : catalog.isForeign(module) ? module : null];
  });
  return origins.includes(null) ? null : (origins.find((origin) => origin !== '') ?? '');
}

function handlesConnection({ program }: InterpreterState, { home }: Frame): boolean {
  const fact = program.files.get(home.file)?.functions.find(({ start }) => start === home.span.start);
  return expressionsBelow(fact?.body ?? []).some(
    (part) =>
      (part.kind === 'member' && /^(?:release|beginTransaction)$/.test(part.name)) ||
      (part.kind === 'string' && transactionControl(part.value) === 'open'),
  );
}
