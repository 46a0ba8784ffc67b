/** Evaluates the runtime's `transaction(db, work)` as the transaction of the library that `db` belongs to. */
import type { ExternalName, TransactionMatcher } from '../../../adapters/adapter.js';
import { packageName } from '../../../ir/modules.js';
import { ormPackages } from '../../../workspace/stacks.js';
import { alternatives, externalOf, UNKNOWN, type ExternalValue, type Value } from '../../domain/values.js';
import type { Call } from '../../interpreter/calls.js';
import { externalBase } from '../../interpreter/class-hierarchy.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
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

export function callRuntimeTransaction(state: InterpreterState, frame: Frame, call: Call): Value {
  const db = alternatives(call.args[0] ?? UNKNOWN)
    .map((each) => toLibraryValue(state, each))
    .find((each) => each !== null && HANDLES.has(each.module));
  const module = db?.module ?? findLibrary(state, frame.file);
  const receiver = db ?? externalOf(`${module}:*`);
  return callTransaction(state, frame, chooseMatcher(state, receiver), receiver, call);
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
  const own = orm === null ? undefined : ormPackages[orm][0];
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
