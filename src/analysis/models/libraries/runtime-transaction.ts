/** Evaluates the runtime's `transaction(db, work)` as the transaction of the library that `db` belongs to. */
import type { ExternalName, TransactionMatcher } from '../../../adapters/adapter.js';
import { orms } from '../../../adapters/orms.js';
import type { Span } from '../../../core/place.js';
import { packageName } from '../../../ir/modules.js';
import { alternatives, externalOf, isKnown, UNKNOWN, type ExternalValue, type Value } from '../../domain/values.js';
import type { Call } from '../../interpreter/calls.js';
import { externalBase, hasOnlyOwnBases } from '../../interpreter/class-hierarchy.js';
import { memberValue } from '../../interpreter/members.js';
import { modelState } from '../../interpreter/model-state.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { spanOf } from '../../symbols/keys.js';
import { callTransaction } from '../orm/transactions.js';

const MIKRO_ORM = '@mikro-orm/core';

/** The type of the handle, by package. An ORM precedes the drivers that it runs on. */
const HANDLES: ReadonlyMap<string, ExternalName> = new Map([
  ['@prisma/client', '@prisma/client:PrismaClient'],
  ['typeorm', 'typeorm:EntityManager'],
  [MIKRO_ORM, `${MIKRO_ORM}:EntityManager`],
  ['sequelize', 'sequelize:Transaction'],
  ['mongoose', 'mongodb:ClientSession'],
  ['drizzle-orm', 'drizzle-orm:Database'],
  ['kysely', 'kysely:Kysely'],
  ['objection', 'knex:Knex.Transaction'],
  ['knex', 'knex:Knex.Transaction'],
  ['mongodb', 'mongodb:ClientSession'],
  ['postgres', 'postgres:Sql'],
  ['pg', 'pg:PoolClient'],
  ['mysql2', 'mysql2:Connection'],
]);

/** The libraries whose own matcher says when queries join without the handle. */
const AMBIENT_ON: Readonly<Partial<Record<string, ExternalName>>> = {
  sequelize: 'sequelize:Sequelize',
  mongoose: 'mongoose:Connection',
};

/** The calls that are given an object of the project's own, for which the runtime opens no transaction. */
export const unopenedTransactionsOf = modelState((): { readonly span: Span; readonly line: number }[] => []);

export function callRuntimeTransaction(state: InterpreterState, frame: Frame, call: Call): Value {
  if (alternatives(call.args[0] ?? UNKNOWN).every((each) => isOwnObject(state, frame, each)))
    unopenedTransactionsOf(state).push({ span: spanOf(frame.file, call.fact), line: call.fact.line });
  const db = alternatives(call.args[0] ?? UNKNOWN)
    .map((each) => toLibraryValue(state, each))
    .find((each) => each !== null && HANDLES.has(each.module));
  const module = db?.module ?? findLibrary(state, frame.file);
  const receiver = db ?? externalOf(`${module}:*`);
  return callTransaction(state, frame, chooseMatcher(state, receiver), receiver, call);
}

/** The runtime also takes an object that has Sequelize or TypeORM's manager as a field. */
function isOwnObject(state: InterpreterState, frame: Frame, value: Value): boolean {
  if (value.kind !== 'instance') return false;
  const hasDatabase = ['sequelize', 'manager'].some((name) => isKnown(memberValue(state, frame, value, name)));
  return hasOnlyOwnBases(state, value.ref) && !hasDatabase;
}

function toLibraryValue(state: InterpreterState, value: Value): ExternalValue | null {
  if (value.kind === 'external') return value;
  if (value.kind === 'symbol') return externalOf(`${value.module}:${value.name}`);
  const base = value.kind === 'instance' || value.kind === 'class' ? externalBase(state, value.ref) : null;
  return base !== null && value.kind === 'instance' ? { ...base, transaction: value.transaction } : base;
}

/** The fallback for a database of unknown type. */
function findLibrary({ program, storageOf }: InterpreterState, file: string): string {
  const imported = new Set([...program.importedModules()].map(packageName));
  const { orm } = storageOf(file);
  const own = orm === null ? undefined : orms[orm].packages[0];
  return [...HANDLES.keys()].find((name) => imported.has(name) || name === own) ?? '';
}

function chooseMatcher({ catalog }: InterpreterState, { module, transaction }: ExternalValue): TransactionMatcher {
  const common = { on: [], call: [] };
  // A connection is its own handle.
  if (transaction.kind === 'runner') return { ...common, style: 'session' };
  const handle = HANDLES.get(module) ?? 'database:Transaction';
  if (module === MIKRO_ORM) return { ...common, style: 'ambient-callback', joins: 'all', handle };
  return catalog.transaction(AMBIENT_ON[module] ?? '', 'transaction') ?? { ...common, style: 'callback', handle };
}
