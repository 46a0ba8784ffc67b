import { Logger } from '@nestjs/common';
import type { Type } from '@nestjs/common';
import type { Database } from '../database.js';
import { nestLogger } from './log.js';
import { RelayMetrics } from './metrics.js';
import { NestProviders } from './nest-providers.js';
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

/** Runs the relay as a process of its own, with the application's broker clients. */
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
