import { isDeepStrictEqual } from 'node:util';
import type { TestDatabase } from '../drivers/server.js';
import { landingTrigger, schema } from './contention.js';
import type { Ending, Leftovers } from './host.js';
import type { Told } from './told.js';

/** More than any ORM's pool has connections, so a request that needs a second one stalls the others. */
const requests = Array.from({ length: 16 }, (_, request) => ({
  request,
  id: `item-${request}`,
  from: 1 + (request % 2),
  to: 2 - (request % 2),
  // Two neighbours have the same labels, in opposite order.
  labels: [...(request % 2 === 0 ? 'abcd' : 'dcba')].map((letter) => `${letter}${Math.floor(request / 2)}`),
}));

/** What holds after all requests, in whatever order they ran. */
export interface Totals extends Leftovers {
  readonly errors: readonly string[];
  /** How many requests the handler itself has turned down. They are not among the errors. */
  readonly refused: number;
  readonly results: readonly string[];
  readonly counts: Readonly<Record<string, number>>;
  /** How many rows of one request share their time. */
  readonly ties: number;
  /** How many rows were written as another tenant than their own. */
  readonly misplaced: number;
  readonly stored: number;
}

type DatabaseTotals = Omit<Totals, keyof Leftovers>;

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
  readonly told: Told;
  /** How often the rewritten code gets each request. */
  readonly copies: number;
}

const refusal = 'Error: refused';

function summarize(endings: readonly Ending[]): Pick<Totals, 'errors' | 'results' | 'refused'> {
  const errors = endings.flatMap(({ error }) => error ?? []);
  return {
    errors: errors.filter((error) => error !== refusal),
    refused: errors.filter((error) => error === refusal).length,
    results: endings.flatMap(({ result }) => result ?? []),
  };
}

const isInParts = ({ told }: Runs): boolean => told.answered('external', 'commit-before');
/** A copy repeats what has committed without the record, and so inserts the request's own row again. */
const mayRepeat = (runs: Runs): boolean =>
  runs.copies > 1 && (isInParts(runs) || (runs.told.keeps && runs.old.refused > 0));

/** Each rule returns true if it is broken. */
const rules = {
  stalled: ({ rewritten }: Runs) => rewritten.errors.includes('Error: stalled'),
  'wrong-tenant': ({ rewritten }: Runs) => rewritten.misplaced > 0,
  'tenant-in-pool': ({ rewritten }: Runs) => rewritten.leaks > 0,
  'stale-cache': ({ rewritten, told }: Runs) =>
    rewritten.staleEntries > 0 && (told.answered('external', 'after') || !told.answered('external', 'inside')),
  'new-error': (runs: Runs) =>
    runs.rewritten.errors.some(
      (error) =>
        !(mayRepeat(runs) && /duplicate|unique/i.test(error)) &&
        !(runs.wasAsked('deadlock') && /deadlock/i.test(error)) &&
        !(runs.wasAsked('conflict') && /write ?conflict/i.test(error)),
    ),
  'write-without-row': (runs: Runs) => {
    const { counts, stored, results, refused, errors } = runs.rewritten;
    const mayLack = isInParts(runs) ? refused + errors.length : runs.told.keeps ? refused : 0;
    return counts['items'] < stored || counts['items'] > stored + mayLack || stored !== results.length;
  },
  'other-result': ({ old, rewritten }: Runs) => rewritten.results.some((result) => !old.results.includes(result)),
  'other-rows': ({ old, rewritten, told }: Runs) =>
    !(old.refused > 0 && told.answered('throw', 'roll-back')) &&
    rewritten.errors.every((error) => /duplicate|unique/i.test(error)) &&
    !isDeepStrictEqual(old.counts, rewritten.counts),
  'tied-times': ({ old, rewritten, wasAsked }: Runs) => rewritten.ties > old.ties && !wasAsked('time'),
};

/** Runs many requests at once through the old handler, then through the new one. Returns the first difference. */
export async function compareContended(
  database: TestDatabase,
  handlers: { readonly old: RunAtOnce; readonly rewritten: RunAtOnce; leftovers(): Promise<Leftovers> },
  told: Told,
  copies: number,
): Promise<ContendedDifference | null> {
  const totalsOf = database.engine === 'mongodb' ? totalsOfDocuments : totalsOfRows;
  const old = { ...(await totalsOf(database, handlers.old)), ...(await handlers.leftovers()) };
  if (old.errors.length > 0) throw new Error(`The program fails before any rewrite: ${old.errors[0]}`);
  const rewritten = { ...(await totalsOf(database, handlers.rewritten)), ...(await handlers.leftovers()) };
  const rule = Object.keys(rules).find((name) =>
    rules[name]({ old, rewritten, told, copies, wasAsked: told.answered }),
  );
  return rule === undefined ? null : { rule, old, rewritten };
}

async function totalsOfDocuments({ collection, reset, rows }: TestDatabase, run: RunAtOnce): Promise<DatabaseTotals> {
  await collection('accounts').deleteMany({});
  await collection('accounts').insertMany([1, 2].map((_id) => ({ _id, amount: 0 })));
  await reset();
  const endings = await run(requests);
  const accounts = await collection('accounts').find().toArray();
  return {
    ...summarize(endings),
    counts: {
      items: (await rows('items')).length - 1,
      parts: (await rows('parts')).length,
      amount: accounts.reduce((sum, { _id, amount }) => sum + _id * amount, 0),
    },
    ties: 0,
    misplaced: 0,
    stored: (await rows('outbox')).length,
  };
}

async function totalsOfRows({ query, reset, engine }: TestDatabase, run: RunAtOnce): Promise<DatabaseTotals> {
  const tables = ['entries', 'bills', 'landings', 'accounts', 'tags', 'seats', 'states', 'labels', 'visits'];
  await query([...schema, ...tables.map((table) => `DELETE FROM ${table}`)].join(';'));
  await query(landingTrigger[engine]);
  // A tenant can be a role.
  if (engine === 'postgresql')
    await query(
      'GRANT ALL ON ALL TABLES IN SCHEMA public TO PUBLIC; GRANT ALL ON ALL SEQUENCES IN SCHEMA public TO PUBLIC',
    );
  await query(
    `INSERT INTO accounts VALUES ${Array.from({ length: 2 + requests.length }, (_, at) => `(${at + 1}, 0)`)}`,
  );
  await reset();
  const endings = await run(requests);
  const numberOf = async (select: string): Promise<number> => Number((await query(select))[0]['n']);
  const counts = {
    items: await numberOf("SELECT count(*) AS n FROM items WHERE id <> 'seed'"),
    amount: await numberOf('SELECT sum(amount * id) AS n FROM accounts'),
    skippedNumbers: await numberOf('SELECT coalesce(max(number) - min(number) + 1 - count(*), 0) AS n FROM bills'),
  };
  for (const table of [...tables, 'parts']) counts[table] = await numberOf(`SELECT count(*) AS n FROM ${table}`);
  return {
    ...summarize(endings),
    counts,
    ties: counts['states'] - (await query('SELECT DISTINCT request, made_at FROM states')).length,
    misplaced: await numberOf("SELECT count(*) AS n FROM visits WHERE tenant <> coalesce(written_as, '')"),
    stored: await numberOf('SELECT count(*) AS n FROM outbox'),
  };
}
