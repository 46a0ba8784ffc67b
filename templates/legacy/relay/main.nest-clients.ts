import 'reflect-metadata';
import { Logger } from '@nestjs/common';
import { AppModule } from '../../app.module.js';
import { routes } from '../routes.js';
import { capturedRoutes } from './captured-routes.js';
import { jsonLog } from './log.js';
import { RelayMetrics } from './metrics.js';
import { NestProviders } from './nest-providers.js';
import { openDatabase } from './open-database.js';
import { readRelayOptions } from './options.js';
import { runProcess } from './process.js';
import { createPublishers } from './publishers.js';
import { Relay } from './relay.js';
import { exampleUrl } from './rows.js';
import { setting } from './setting.js';

/**
 * The relay as a process of its own, with its own connection to the database of `DATABASE_URL`. Of the application's module it
 * creates only the broker clients and what they depend on, so the application's cron jobs and consumers do not run here. Code
 * that starts work when its file is imported, or in the constructor of one of those providers, does.
 */
runProcess(readRelayOptions, async (options) => {
  const metrics = new RelayMetrics();
  Logger.overrideLogger({ log: (): undefined => undefined, warn: console.warn, error: console.error }); // the console leads into the relay's log
  const providers = await NestProviders.scan(AppModule);
  const opened = await openDatabase(setting('DATABASE_URL', exampleUrl));
  const created = await providers.use((find) => {
    const publishers = createPublishers(find);
    return {
      publishers,
      relay: new Relay({
        database: opened.database,
        routes,
        capturedRoutes,
        publishers,
        options,
        metrics,
        log: jsonLog,
      }),
    };
  });
  providers.logSkippedHooks();
  const close = async (): Promise<void> => {
    await providers.close();
    await opened.close();
  };
  return { ...created, metrics, close };
});
