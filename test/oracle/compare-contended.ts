import { isDeepStrictEqual } from 'node:util';
import type { TestDatabase } from '../drivers/server.js';
import { schema } from './contention.js';
import type { Ending } from './host.js';

/** More than any ORM's pool has connections, so a request that needs a second one stalls the others. */
const requests = Array.from({ length: 16 }, (_, request) => ({
  request,
  id: `item-${request}`,
  from: 1 + (request % 2),
  to: 2 - (request % 2),
}));

/** What holds after all requests, in whatever order they ran. */
export interface Totals {
  readonly errors: readonly string[];
  readonly results: readonly string[];
  readonly counts: Readonly<Record<string, number>>;
  /** How many rows of one request share their time. */
  readonly ties: number;
  readonly stored: number;
}

export interface ContendedDifference {
  readonly rule: keyof typeof rules;
  readonly old: Totals;
  readonly rewritten: Totals;
}

export type RunAtOnce = (inputs: readonly object[]) => Promise<readonly Ending[]>;

interface Runs {
  readonly old: Totals;
  readonly rewritten: Totals;
  /** Whether the owner has answered a question of this kind. It allows only the difference that it names. */
  wasAsked(kind: string): boolean;
}

/** Each rule returns true if it is broken. */
const rules = {
  stalled: ({ rewritten }: Runs) => rewritten.errors.includes('Error: stalled'),
  'new-error': ({ rewritten, wasAsked }: Runs) =>
    rewritten.errors.some(
      (error) =>
        !(wasAsked('deadlock') && /deadlock/i.test(error)) && !(wasAsked('conflict') && /write ?conflict/i.test(error)),
    ),
  'write-without-row': ({ rewritten: { counts, stored, results } }: Runs) =>
    counts['items'] !== stored || stored !== results.length,
  'other-result': ({ old, rewritten }: Runs) => rewritten.results.some((result) => !old.results.includes(result)),
  'other-rows': ({ old, rewritten }: Runs) =>
    rewritten.errors.length === 0 && !isDeepStrictEqual(old.counts, rewritten.counts),
  'tied-times': ({ old, rewritten, wasAsked }: Runs) => rewritten.ties > old.ties && !wasAsked('time'),
};

/** Runs many requests at once through the old handler, then through the new one. Returns the first difference. */
export async function compareContended(
  database: TestDatabase,
  handlers: { readonly old: RunAtOnce; readonly rewritten: RunAtOnce },
  answers: Readonly<Record<string, string>>,
): Promise<ContendedDifference | null> {
  const totalsOf = database.engine === 'mongodb' ? totalsOfDocuments : totalsOfRows;
  const old = await totalsOf(database, handlers.old);
  if (old.errors.length > 0) throw new Error(`The program fails before any rewrite: ${old.errors[0]}`);
  const rewritten = await totalsOf(database, handlers.rewritten);
  const wasAsked = (kind: string): boolean => Object.keys(answers).some((id) => id.startsWith(`${kind}:`));
  const rule = Object.keys(rules).find((name) => rules[name]({ old, rewritten, wasAsked }));
  return rule === undefined ? null : { rule, old, rewritten };
}

async function totalsOfDocuments({ collection, reset, rows }: TestDatabase, run: RunAtOnce): Promise<Totals> {
  await collection('accounts').deleteMany({});
  await collection('accounts').insertMany([1, 2].map((_id) => ({ _id, amount: 0 })));
  await reset();
  const endings = await run(requests);
  const accounts = await collection('accounts').find().toArray();
  return {
    errors: endings.flatMap(({ error }) => error ?? []),
    results: endings.flatMap(({ result }) => result ?? []),
    counts: {
      items: (await rows('items')).length - 1,
      parts: (await rows('parts')).length,
      amount: accounts.reduce((sum, { _id, amount }) => sum + _id * amount, 0),
    },
    ties: 0,
    stored: (await rows('outbox')).length,
  };
}

async function totalsOfRows({ query, reset }: TestDatabase, run: RunAtOnce): Promise<Totals> {
  const tables = ['entries', 'accounts', 'tags', 'seats', 'states'];
  await query([...schema, ...tables.map((table) => `DELETE FROM ${table}`)].join(';'));
  await query(
    `INSERT INTO accounts VALUES ${Array.from({ length: 2 + requests.length }, (_, at) => `(${at + 1}, 0)`)}`,
  );
  await reset();
  const endings = await run(requests);
  const numberOf = async (select: string): Promise<number> => Number((await query(select))[0]['n']);
  const counts = {
    items: await numberOf("SELECT count(*) AS n FROM items WHERE id <> 'seed'"),
    amount: await numberOf('SELECT sum(amount * id) AS n FROM accounts'),
  };
  for (const table of [...tables, 'parts']) counts[table] = await numberOf(`SELECT count(*) AS n FROM ${table}`);
  return {
    errors: endings.flatMap(({ error }) => error ?? []),
    results: endings.flatMap(({ result }) => result ?? []),
    counts,
    ties: counts['states'] - (await query('SELECT DISTINCT request, made_at FROM states')).length,
    stored: await numberOf('SELECT count(*) AS n FROM outbox'),
  };
}
