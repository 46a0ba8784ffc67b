// The relay's entry point for a Nest application that also provides the TypeORM connection.

import { Logger } from '@nestjs/common';
import type { Type } from '@nestjs/common';
import type { OpenDatabase } from '../../../orms/shared/open-database.js';
import { connect, disconnect } from '../../../orms/typeorm/versions.js';
import type { Database } from '../../../store/shared/database.js';
import { nestLogger } from '../../../telemetry/relay-log.js';
import { RelayMetrics } from '../../../telemetry/relay-metrics.js';
import type { RelayOptions } from '../options.js';
import { readRelayOptions } from '../read-options.js';
import type { FindProvider } from './find-provider.js';
import { NestProviders } from './nest-providers.js';
import { runProcess } from './process.js';
import { isPurge, runPurge } from './purge.js';
import { buildRelay } from './setup.js';
import type { RelaySetup } from './setup.js';

interface Setup extends RelaySetup {
  findDatabase(find: FindProvider): Database;
}

/** Runs the relay as a separate process, with a Nest application's TypeORM connection and broker clients. */
export function runRelay(rootModule: Type, setup: Setup): void {
  if (isPurge()) return runPurge(() => openApplication(rootModule, setup));
  const readOptions = (): RelayOptions => readRelayOptions(process.env, setup.parts);
  runProcess(readOptions, async (options) => {
    const metrics = new RelayMetrics();
    const { providers, database, close } = await openApplication(rootModule, setup);
    const built = await providers.use((find) =>
      buildRelay(setup, { database, publishers: setup.createPublishers(find), options, metrics }),
    );
    providers.logSkippedHooks();
    return { ...built, close };
  });
}

async function openApplication(
  rootModule: Type,
  setup: Setup,
): Promise<OpenDatabase<Database> & { readonly providers: NestProviders }> {
  process.env['OUTBOX_RELAY'] = 'off'; // a RelayModule in the application leaves the work to this process
  Logger.overrideLogger(nestLogger);
  const providers = await NestProviders.scan(rootModule);
  const database = await providers.use((find) => setup.findDatabase(find));
  await connect(database); // the application may do that in a lifecycle hook
  const close = async (): Promise<void> => {
    await providers.close();
    await disconnect(database);
  };
  return { providers, database, close };
}
