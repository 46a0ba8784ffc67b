// The life cycle of the relay's process: start-up, monitoring, signals and exit. Each `runRelay` calls it.

import { once } from 'events';
import { reasonOf } from '../../../brokers/shared/publisher.js';
import type { Publisher } from '../../../brokers/shared/publisher.js';
import { logBeforeExit, logConsole } from '../../../telemetry/relay-log.js';
import type { LogFields } from '../../../telemetry/relay-log.js';
import type { RelayMetrics } from '../../../telemetry/relay-metrics.js';
import { explain } from '../fault-advice.js';
import { partsOf } from '../options.js';
import type { RelayOptions } from '../options.js';
import type { Relay } from '../relay.js';
import { serveMonitoring } from './monitoring.js';

export type { OpenDatabase } from '../../../orms/shared/open-database.js';

/** What a process of the relay consists of. */
export interface RelayProcess {
  readonly relay: Relay;
  readonly publishers: readonly Publisher[];
  readonly metrics: RelayMetrics;
  /** Closes the database, and what else the process has opened for it. */
  readonly close: () => Promise<unknown>;
}

/** Runs the relay until it ends by its time limit or by a signal, then ends the process: 0, or 1 after a fault. */
export function runProcess(
  readOptions: () => RelayOptions,
  create: (options: RelayOptions) => RelayProcess | Promise<RelayProcess>,
): void {
  runToEnd(() => run(readOptions, create));
}

/** Ends the process after the work, with 1 if it fails. */
export function runToEnd(work: () => Promise<void>): void {
  // Importing the application starts its recovery, which has none of the service's clients here.
  process.env['OUTBOX_RECOVERY'] = 'off';
  logConsole();
  process.on('uncaughtException', (error: unknown) => {
    end(error, { stack: error instanceof Error ? error.stack : undefined });
  });
  work().then(() => process.exit(0), end);
}

function end(error: unknown, fields: LogFields = {}): never {
  logBeforeExit('error', 'ended', { ...explain(error), ...fields });
  process.exit(1);
}

async function run(
  readOptions: () => RelayOptions,
  create: (options: RelayOptions) => RelayProcess | Promise<RelayProcess>,
): Promise<void> {
  const options = readOptions();
  const { relay, publishers, metrics, close } = await create(options);
  const server = serveMonitoring(options.monitoringPort, relay, metrics);
  if (server !== null) {
    await once(server, 'listening').catch((error: unknown) => {
      throw new Error(
        `No metrics on port ${options.monitoringPort}: ${reasonOf(error)}. Give each relay of a machine its own OUTBOX_MONITORING_PORT, or 0 for none.`,
      );
    });
  }
  const endListening =
    options.listenUrl === '' ? null : partsOf(options).listen?.(options.listenUrl, () => relay.wake());
  const stop = (): void => {
    setTimeout(() => {
      logBeforeExit('error', 'stop-timeout', { milliseconds: options.stopTimeoutMs });
      process.exit(1);
    }, options.stopTimeoutMs).unref();
    void relay.stop();
  };
  process.once('SIGTERM', stop);
  process.once('SIGINT', stop);
  await relay.start();
  server?.close();
  await endListening?.();
  await Promise.all(publishers.map((publisher) => publisher.close()));
  await close();
}
