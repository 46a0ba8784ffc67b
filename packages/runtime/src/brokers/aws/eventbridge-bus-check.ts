// Lets the relay's EventBridge publisher check that an event bus exists before it sends to it.

import { performance } from 'perf_hooks';
import { DescribeEventBusCommand } from '@aws-sdk/client-eventbridge';
import type { EventBridgeClient } from '@aws-sdk/client-eventbridge';
import type { Log } from '../../telemetry/relay-log.js';
import type { Answer } from '../shared/request-batches.js';
import type { Address } from './regional-clients.js';
import { inTime, toAwsFault } from './responses.js';

/** Events put on a bus within this time after its deletion are lost. */
const recheckMs = 10_000;
/** Longer, because each denied request is an entry in the account's audit log. */
const recheckDeniedMs = 3_600_000;

/** Checks that event buses exist. `PutEvents` confirms an event for a bus that does not, and drops it. */
export class EventBuses {
  private readonly nextCheckAt = new Map<string, number>();
  private readonly running = new Map<string, Promise<Answer>>();
  private readonly warned = new Set<string>();

  private readonly log: Log;

  constructor(log: Log) {
    this.log = log;
  }

  /** Returns why no event may be put on the bus now, or null. */
  async check(address: Address<EventBridgeClient>): Promise<Answer> {
    const { target: bus, destination } = address;
    if (bus === 'default' || performance.now() < (this.nextCheckAt.get(destination) ?? 0)) return null;
    const result =
      this.running.get(destination) ?? this.describe(address).finally(() => this.running.delete(destination));
    this.running.set(destination, result);
    return result;
  }

  private async describe({ client, target: bus, destination }: Address<EventBridgeClient>): Promise<Answer> {
    try {
      await client.send(new DescribeEventBusCommand({ Name: bus }), inTime());
      this.nextCheckAt.set(destination, performance.now() + recheckMs);
    } catch (error) {
      const { name = '' } = error as { name?: string };
      if (name === 'ResourceNotFoundException') return new Error(`the event bus '${bus}' does not exist`);
      if (!name.startsWith('AccessDenied')) return toAwsFault(error);
      this.nextCheckAt.set(destination, performance.now() + recheckDeniedMs);
      this.warnOnce(bus);
    }
    return null;
  }

  private warnOnce(bus: string): void {
    if (this.warned.has(bus)) return;
    this.warned.add(bus);
    this.log('warn', 'bus-not-verified', {
      bus,
      meaning:
        'the relay may not check that this event bus exists; if it does not, its events are marked sent and lost',
      remedy: "allow 'events:DescribeEventBus' on this bus for the relay's role",
    });
  }
}
