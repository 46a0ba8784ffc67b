// The code that the relay's two NATS publishers share.

import type { BrokerServer, CapturedRoute } from '../../message/delivery.js';
import type { CapturedOutboxMessage, OutboxMessage } from '../../message/outbox-message.js';
import type { Route } from '../../message/route-types.js';
import { Connection } from '../shared/connection.js';
import type { Publisher } from '../shared/publisher.js';
import { explainNoResponders } from '../shared/stream-outage.js';
import { natsServerAt } from './client-server.js';
import { assertStored } from './responses.js';
import type { NatsHeaders } from './stored-headers.js';
import { PublishDenied, publishToCore, publishToStream, toNatsMessage } from './stored-message.js';
import type { CoreConnection, StreamConnection } from './stored-message.js';

export type Client = CoreConnection & StreamConnection & { close(): Promise<void> };

export interface StreamReply {
  readonly stream: string;
  readonly seq: number;
  readonly duplicate?: boolean;
}

/** What differs between the package `nats` and those of `@nats-io`. */
export interface NatsLibrary<Own> {
  /** Those of `connect`. */
  readonly options: object;
  /** The connection must not reconnect: the relay waits, and connects again by itself. */
  connect(): Promise<Own>;
  readonly headers: () => NatsHeaders & { set(name: string, value: string): void };
  publishToStream(connection: Own, subject: string, data: string | Buffer, options: object): Promise<StreamReply>;
  /** Returns a `BrokerFault` unless the message is the cause. */
  toFault(error: unknown, subject: string): Error;
}

/** The relay's publisher for NATS, with either library. */
export class BaseNatsPublisher<Own extends Client> implements Publisher {
  private readonly library: NatsLibrary<Own>;
  private readonly connection: Connection<Own>;

  constructor(library: NatsLibrary<Own>) {
    this.library = library;
    this.connection = new Connection({ make: () => library.connect(), end: (connection) => connection.close() });
  }

  server(): BrokerServer | undefined {
    return natsServerAt(this.library.options);
  }

  brokerOf(route: Route): string | null {
    return route.transport === 'nats' ? 'nats' : null;
  }

  async publish(route: Route, message: OutboxMessage): Promise<void> {
    if (route.transport !== 'nats') throw new Error(`'${message.type}' does not go to NATS`);
    const connection = await this.connection.get();
    const fields = this.library.headers();
    for (const [name, value] of Object.entries({ ...route.headers, eventId: message.id })) fields.set(name, value);
    let reply: StreamReply;
    try {
      reply = await this.library.publishToStream(connection, route.subject, message.payload, {
        msgID: message.id,
        headers: fields,
      });
    } catch (error) {
      throw this.library.toFault(await explainNoResponders(connection, route.subject, error), route.subject);
    }
    assertStored(reply, route.subject);
  }

  brokerOfCaptured(route: CapturedRoute): string | null {
    return route.transport === 'nats' ? 'nats' : null;
  }

  async publishCaptured(_route: CapturedRoute, message: CapturedOutboxMessage): Promise<void> {
    const sending = toNatsMessage(message, this.library.headers);
    const { subject, data, options, isJetStream } = sending;
    const connection = await this.connection.get();
    let reply: StreamReply;
    try {
      if (!isJetStream) return await publishToCore(connection, sending);
      reply = await publishToStream(connection, message, (changes) =>
        this.library.publishToStream(connection, subject, data, { ...options, ...changes }),
      );
    } catch (error) {
      throw error instanceof PublishDenied ? error : this.library.toFault(error, subject);
    }
    assertStored(reply, subject);
  }

  reset(): Promise<void> {
    return this.connection.drop();
  }

  close(): Promise<void> {
    return this.connection.close();
  }
}
