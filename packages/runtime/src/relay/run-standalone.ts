import type { Database } from '../database.js';
import { RelayMetrics } from './metrics.js';
import { readRelayOptions } from './options.js';
import type { RelayOptions } from './options.js';
import { runProcess } from './process.js';
import { isPurge, runPurge } from './purge.js';
import type { OpenDatabase } from './process.js';
import { exampleUrl } from './rows.js';
import { setting } from './setting.js';
import { buildRelay } from './setup.js';
import type { RelaySetup } from './setup.js';

interface Setup extends RelaySetup {
  /** The environment variable that holds the address of the database. */
  readonly databaseVariable: string;
  readonly openDatabase: (url: string) => Promise<OpenDatabase<Database>>;
}

/** Runs the relay as a process of its own. */
export function runRelay(setup: Setup): void {
  if (isPurge()) return runPurge(() => setup.openDatabase(setting(setup.databaseVariable, exampleUrl)));
  const readOptions = (): RelayOptions => readRelayOptions(process.env, setup.parts);
  runProcess(readOptions, async (options) => {
    const url = setting(setup.databaseVariable, exampleUrl);
    const publishers = setup.createPublishers((): undefined => undefined);
    const { database, close } = await setup.openDatabase(url);
    return { ...buildRelay(setup, { database, publishers, options, metrics: new RelayMetrics() }), close };
  });
}
