import {
  Inject,
  Injectable,
  Module,
  type BeforeApplicationShutdown,
  type OnApplicationBootstrap,
} from '@nestjs/common';
import { ModuleRef } from '@nestjs/core';
import { createRelay, type CreatedRelay } from './create-relay.js';
import { jsonLog } from '../telemetry/relay-log.js';
import { RelayMetrics } from '../telemetry/relay-metrics.js';
import { readRelayOptions, type RelayOptions } from '../dispatch/relay/read-options.js';
import { parts } from './parts.js';
import { BrokerFault, reasonOf, within } from '../brokers/shared/publisher.js';

/** Runs the relay as long as the service runs. */
@Injectable()
export class RelayRunner implements OnApplicationBootstrap, BeforeApplicationShutdown {
  private options: RelayOptions | null = null;
  private created: CreatedRelay | null = null;
  private readonly moduleRef: ModuleRef;
  private readonly metrics: RelayMetrics;

  constructor(@Inject(ModuleRef) moduleRef: ModuleRef, @Inject(RelayMetrics) metrics: RelayMetrics) {
    this.moduleRef = moduleRef;
    this.metrics = metrics;
  }

  onApplicationBootstrap(): void {
    if (process.env['OUTBOX_RELAY'] === 'off') return;
    this.options = readRelayOptions(process.env, parts);
    this.created = createRelay(
      (token) => this.moduleRef.get<unknown>(token, { strict: false }),
      this.options,
      this.metrics,
    );
    this.created.relay.start().catch((error: unknown) => {
      jsonLog('error', 'ended', { reason: reasonOf(error) });
    });
  }

  /** Runs before the database and broker clients close: sends need both. */
  async beforeApplicationShutdown(): Promise<void> {
    if (this.created === null || this.options === null) return;
    try {
      await within(this.options.stopTimeoutMs, this.created.relay.stop(), 'stopping the relay');
    } catch (error) {
      if (!(error instanceof BrokerFault)) throw error;
      jsonLog('warn', 'stop-timeout', { reason: reasonOf(error) });
    }
    await Promise.all(this.created.publishers.map((publisher) => publisher.close()));
  }
}

/**
 * The relay in the service: add it to the imports of the application's module.
 * It needs `app.enableShutdownHooks()` to stop cleanly. `OUTBOX_RELAY=off`
 * keeps it from starting: in tests, and where its own process (`main.ts`) runs.
 * Add `RelayMetrics.text()` to the answer of your metrics endpoint, if that
 * does not have these figures yet.
 */
@Module({ providers: [RelayRunner, RelayMetrics], exports: [RelayMetrics] })
export class RelayModule {}
