// The confirm channel that recovery opens on the service's RabbitMQ connection. `resend` sends through it.
import { clearTimeout, setTimeout } from 'timers';
import { propertyOf } from '../../common/reflection.js';
import { BrokerDown, BrokerFault, DestinationFull, reasonOf } from '../shared/publisher.js';

/** What the channels of amqplib's two interfaces have in common. */
interface Channel {
  allocate(): unknown;
  _rpc(method: number, fields: object, expected: number, callback: (error: unknown) => void): void;
  publish(exchange: string, routingKey: string, content: Buffer, options: object): unknown;
  close(): unknown;
  on(event: string, listener: (given: never) => void): unknown;
}

export interface Publish {
  readonly exchange: string;
  readonly routingKey: string;
  readonly content: Buffer;
  readonly options: { readonly headers: object };
}

interface InFlight extends Publish {
  isReturned: boolean;
  readonly settle: (fault: Error | null) => void;
}

interface Confirmation {
  readonly deliveryTag: number;
  readonly multiple: boolean;
}

interface Returned {
  readonly fields: Pick<Publish, 'exchange' | 'routingKey'>;
  readonly properties: { readonly headers?: object };
  readonly content: Buffer;
}

/** The channel stays open this long for the next batch. Opening one costs two round trips. */
const idleMs = 1_000;

/** The ids of AMQP's methods: the class in the upper half. The answer to each has the next id. */
const channelOpen = (20 << 16) | 10;
const confirmSelect = (85 << 16) | 10;

/** Sends messages in the order of the calls, and tells what became of each. It closes when it is idle. */
export class ConfirmingChannel {
  /** By delivery tag, which counts the channel's messages from 1. */
  private readonly inFlight = new Map<number, InFlight>();
  private lastTag = 0;
  private idleTimer: ReturnType<typeof setTimeout> | null = null;
  private hasEnded = false;
  private readonly opened: Promise<Channel>;
  private readonly onEnd: () => void;

  /** `model` is a channel of the service. `onEnd` is called once, when this one takes no further message. */
  constructor(model: unknown, onEnd: () => void) {
    this.onEnd = onEnd;
    this.opened = this.open(model).catch((error: unknown) => {
      this.end();
      throw new BrokerDown(reasonOf(error));
    });
  }

  async publish(message: Publish): Promise<void> {
    if (this.idleTimer !== null) clearTimeout(this.idleTimer);
    const channel = await this.opened;
    try {
      // If this throws, nothing was written, and the tag stays free.
      channel.publish(message.exchange, message.routingKey, message.content, message.options);
      await new Promise<void>((resolve, reject) => {
        const settle = (fault: Error | null): void => (fault === null ? resolve() : reject(fault));
        this.inFlight.set((this.lastTag += 1), { ...message, isReturned: false, settle });
      });
    } finally {
      this.closeIfIdle(channel);
    }
  }

  private async open(model: unknown): Promise<Channel> {
    const create = propertyOf(model, 'constructor') as new (connection: unknown) => Channel;
    const channel = new create(propertyOf(model, 'connection'));
    channel.on('ack', (answer: Confirmation) => this.confirm(answer, null));
    channel.on('nack', (answer: Confirmation) =>
      this.confirm(answer, new DestinationFull('RabbitMQ did not accept the message: a queue is full or unavailable')),
    );
    channel.on('return', (message: Returned) => this.noteReturn(message));
    channel.on('error', (error: unknown) => this.refuse(reasonOf(error).replace(/^Channel closed by server: /, '')));
    channel.on('close', () => this.failAll(() => new BrokerFault('The connection to RabbitMQ is lost.')));
    const call = (method: number, fields: object): Promise<void> =>
      new Promise((resolve, reject) =>
        channel._rpc(method, fields, method + 1, (error) => (error ? reject(new Error(reasonOf(error))) : resolve())),
      );
    channel.allocate();
    await call(channelOpen, { outOfBand: '' });
    await call(confirmSelect, { nowait: false });
    return channel;
  }

  private confirm({ deliveryTag, multiple }: Confirmation, fault: Error | null): void {
    const tags = multiple ? Array.from(this.inFlight.keys()).filter((tag) => tag <= deliveryTag) : [deliveryTag];
    for (const tag of tags) {
      const sent = this.inFlight.get(tag);
      this.inFlight.delete(tag);
      sent?.settle(sent.isReturned ? new Error('No queue takes the message.') : fault);
    }
  }

  /** A return has no tag, and comes before the confirmation. Messages that look the same all count as returned. */
  private noteReturn({ fields, properties, content }: Returned): void {
    const eventId = String(propertyOf(properties.headers, 'eventId'));
    this.inFlight.forEach((sent) => {
      const hasAddress = sent.exchange === fields.exchange && sent.routingKey === fields.routingKey;
      const ownId = propertyOf(sent.options.headers, 'eventId');
      const hasId = typeof ownId !== 'string' || ownId === eventId;
      if (hasAddress && hasId && sent.content.equals(content)) sent.isReturned = true;
    });
  }

  /** RabbitMQ has closed the channel for one message. It does not say for which, unless it names a missing exchange. */
  private refuse(reason: string): void {
    const isAlone = this.inFlight.size === 1;
    this.failAll(({ exchange }) =>
      isAlone || reason.includes(`no exchange '${exchange}' in vhost`) ? new Error(reason) : new BrokerFault(reason),
    );
  }

  private failAll(toFault: (sent: InFlight) => Error): void {
    this.end();
    this.inFlight.forEach((sent) => sent.settle(toFault(sent)));
    this.inFlight.clear();
  }

  private closeIfIdle(channel: Channel): void {
    if (this.idleTimer !== null) clearTimeout(this.idleTimer);
    if (this.hasEnded || this.inFlight.size > 0) return;
    const close = async (): Promise<void> => {
      if (this.inFlight.size > 0) return;
      this.end();
      await channel.close();
    };
    this.idleTimer = setTimeout(() => void close().catch((): undefined => undefined), idleMs).unref();
  }

  private end(): void {
    if (!this.hasEnded) this.onEnd();
    this.hasEnded = true;
  }
}
