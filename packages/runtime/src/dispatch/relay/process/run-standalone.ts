// The relay's entry point for a service from which it needs no Nest providers.

import type { OpenDatabase } from '../../../orms/shared/open-database.js';
import { exampleUrl } from '../../../store/relay-rows.js';
import type { Database } from '../../../store/shared/database.js';
import { RelayMetrics } from '../../../telemetry/relay-metrics.js';
import type { RelayOptions } from '../options.js';
import { readRelayOptions } from '../read-options.js';
import { runProcess } from './process.js';
import { isPurge, runPurge } from './purge.js';
import { setting } from './setting.js';
import { buildRelay } from './setup.js';
import type { RelaySetup } from './setup.js';

interface Setup extends RelaySetup {
  /** The environment variable that holds the address of the database. */
  readonly databaseVariable: string;
  readonly openDatabase: (url: string) => Promise<OpenDatabase<Database>>;
}

/** Runs the relay as a separate process, with its own connections to the database and the brokers. */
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
