// Tracks RabbitMQ's confirmation, return or rejection of each message, for the relay's `AmqpPublisher`.

import type { ConfirmChannel, Message, Options } from 'amqplib';
import { BrokerFault, DestinationFull, reasonOf } from '../shared/publisher.js';

export interface AmqpSend {
  readonly exchange: string;
  readonly routingKey: string;
  readonly content: Buffer;
  readonly options: Options.Publish;
}

interface InFlight {
  readonly send: AmqpSend;
  returned: string | null;
  readonly settle: (error: Error | null) => void;
}

/** A confirm channel that reports the outcome of each message. */
export class AmqpChannel {
  private readonly inFlight = new Set<InFlight>();

  private readonly channel: ConfirmChannel;
  private readonly forget: () => void;

  constructor(channel: ConfirmChannel, forget: () => void) {
    this.channel = channel;
    this.forget = forget;
    channel.on('return', (message: Message) => {
      // The return comes before the confirmation of the same message.
      const reason = `no queue takes it (exchange '${message.fields.exchange}', routing key '${message.fields.routingKey}'): bind one, or have it dropped, as a plain publish would, by 'options: { mandatory: false }' in its route`;
      for (const sent of this.inFlight) if (isReturnOf(sent.send, message)) sent.returned = reason;
    });
    channel.on('error', (error: Error) => {
      this.end(error); // RabbitMQ closed the channel, not the connection: no such exchange, no permission, message too large
    });
    channel.on('close', () => {
      this.end(new BrokerFault('the connection was closed'));
    });
  }

  publish(send: AmqpSend): Promise<void> {
    return new Promise((resolve, reject) => {
      const settle = (error: Error | null): void => {
        this.inFlight.delete(sent);
        if (error === null) resolve();
        else reject(error);
      };
      const sent: InFlight = { send, returned: null, settle };
      this.inFlight.add(sent);
      const onConfirm = (error: unknown): void => {
        this.confirmed(sent, error);
      };
      try {
        this.channel.publish(send.exchange, send.routingKey, send.content, send.options, onConfirm);
      } catch (error) {
        this.removeCallback(onConfirm);
        // Options that can't be encoded are the message's fault; a channel that is closed is not.
        settle(error instanceof TypeError || error instanceof RangeError ? error : new BrokerFault(reasonOf(error)));
      }
    });
  }

  /**
   * amqplib queues the callback before it encodes the message, and matches confirmations to callbacks by position. If the callback of
   * an unsent message stayed, each later message would get the confirmation of its successor.
   */
  private removeCallback(callback: unknown): void {
    const { unconfirmed = [] } = this.channel as { unconfirmed?: unknown[] };
    if (unconfirmed[unconfirmed.length - 1] === callback) unconfirmed.pop();
  }

  private confirmed(sent: InFlight, error: unknown): void {
    if (sent.returned !== null) sent.settle(new Error(sent.returned));
    else if (error === null || error === undefined) sent.settle(null);
    else if (/channel closed/i.test(reasonOf(error))) sent.settle(new BrokerFault('the connection was closed'));
    else sent.settle(new DestinationFull(`a queue is full or unavailable: ${reasonOf(error)}`));
  }

  private end(error: Error): void {
    this.forget();
    for (const sent of [...this.inFlight]) sent.settle(error);
    this.inFlight.clear();
  }
}

/** A captured message can have the caller's own ids, which need not be unique. */
function isReturnOf(
  { routingKey, content, options }: AmqpSend,
  { fields, properties, content: returned }: Message,
): boolean {
  const { eventId } = (options.headers ?? {}) as { readonly eventId?: unknown };
  const hasIds =
    options.messageId === properties.messageId &&
    (typeof eventId !== 'string' || eventId === properties.headers?.['eventId']);
  return hasIds && routingKey === fields.routingKey && content.equals(returned);
}
