// The relay's entry point for a Nest application, where the relay opens its own database connection.

import { Logger } from '@nestjs/common';
import type { Type } from '@nestjs/common';
import type { OpenDatabase } from '../../../orms/shared/open-database.js';
import { exampleUrl } from '../../../store/relay-rows.js';
import type { Database } from '../../../store/shared/database.js';
import { nestLogger } from '../../../telemetry/relay-log.js';
import { RelayMetrics } from '../../../telemetry/relay-metrics.js';
import type { RelayOptions } from '../options.js';
import { readRelayOptions } from '../read-options.js';
import { NestProviders } from './nest-providers.js';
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

/** Runs the relay as a separate process, with a Nest application's broker clients and its own database connection. */
export function runRelay(rootModule: Type, setup: Setup): void {
  if (isPurge()) return runPurge(() => setup.openDatabase(setting(setup.databaseVariable, exampleUrl)));
  const readOptions = (): RelayOptions => readRelayOptions(process.env, setup.parts);
  runProcess(readOptions, async (options) => {
    const metrics = new RelayMetrics();
    Logger.overrideLogger(nestLogger);
    const providers = await NestProviders.scan(rootModule);
    const { database, close } = await setup.openDatabase(setting(setup.databaseVariable, exampleUrl));
    const built = await providers.use((find) =>
      buildRelay(setup, { database, publishers: setup.createPublishers(find), options, metrics }),
    );
    providers.logSkippedHooks();
    const closeAll = async (): Promise<void> => {
      await providers.close();
      await close();
    };
    return { ...built, close: closeAll };
  });
}
