// Tests the guarantees on a database that has the service's migrations. The package's README says how to run it.
import { randomBytes } from 'crypto';
import { describeError } from '../common/error-text.js';
import { find } from '../common/optional-imports.js';
import type { Join } from '../orms/shared/open-database.js';
import type { Checks, Context } from './kit.js';
import { openDatabase } from './open.js';
import { createTable, dropTable, isMissing, listLimits } from './tables.js';

/** Recovery comes last, because nothing stops it once it has started. */
const suites = {
  explicit: './explicit',
  outbox: './outbox',
  inbox: './inbox',
  relay: '../relay/check',
  recovery: './recovery',
};
const extension = /\.[jt]s$/.exec(process.argv[1] ?? '')?.[0] ?? '.js';
/** '../join' and '../relay/check' are entry points, which have the same place in every layout. */
const importFromHere = (name: string): Promise<unknown> => import(name);

/** Loads the suites that the arguments name. Without arguments, it loads each suite whose code and table exist. */
async function findChecks(asked: readonly string[], context: Pick<Context, 'url' | 'database'>): Promise<Checks> {
  const checks = {};
  let whyNone = 'No check was found beside this file.';
  for (const name of Array.from(new Set([...Object.keys(suites), ...asked]))) {
    if (asked.length > 0 && !asked.includes(name)) continue;
    const file = (suites as Record<string, string | undefined>)[name];
    const suite =
      file === undefined ? null : await find<{ checks: Checks; table: string }>(file + extension, importFromHere);
    if (suite === null && asked.length > 0) throw new Error(`The runtime has no check '${name}'.`);
    if (suite !== null && (await isMissing(context, suite.table))) {
      whyNone = `The database has no table ${suite.table}. Run the service's migrations on it first.`;
      if (asked.length > 0) throw new Error(whyNone);
      console.log(`SKIPPED ${name}: the database has no table ${suite.table}`);
      continue;
    }
    Object.assign(checks, suite?.checks);
  }
  if (Object.keys(checks).length === 0) throw new Error(whyNone);
  return checks;
}

async function main(url = process.env['OUTBOX_TEST_DATABASE_URL']): Promise<number> {
  if (!url) throw new Error("Set OUTBOX_TEST_DATABASE_URL to a database that has the service's migrations.");
  const join = await find<{ joinPool: Join }>(`../join${extension}`, importFromHere);
  const opened = await openDatabase(url, join?.joinPool ?? ((pool) => pool));
  const { database } = opened;
  for (const limit of await listLimits({ url, database })) console.log(`LIMIT   ${limit}`);
  const checks = await findChecks(process.argv.slice(2), { url, database });
  let exitCode = 0;
  for (const [title, check] of Object.entries(checks)) {
    const name = `outbox_check_${randomBytes(8).toString('hex')}`;
    if (check.needsJoin === true && join === null) continue;
    await createTable(database, name);
    try {
      await check({ url, database, name, isJoined: join !== null });
      console.log(`ok      ${title}`);
    } catch (error) {
      exitCode = 1;
      console.log(`FAILED  ${title}\n        ${String(error)}`);
    }
    await dropTable({ url, database }, name);
  }
  await opened.close();
  return exitCode;
}

// A check that never settles ends the process without a verdict.
process.exitCode = 1;
main().then(
  (exitCode) => process.exit(exitCode),
  (error: unknown) => {
    console.error(describeError(error));
    process.exit(2);
  },
);
