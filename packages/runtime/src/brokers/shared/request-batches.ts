// Combines single publishes into batch requests, for brokers that accept several messages at once.

import { isDeepStrictEqual } from 'util';
import { sendUntraced } from '../../telemetry/propagation.js';
import { BrokerFault } from './publisher.js';

/** The outcome of one message: null when the broker has confirmed it. */
export type Answer = Error | null;

/** A message on its way; those of one destination can share a request. */
export interface Outgoing {
  readonly destination: string;
  readonly bytes: number;
  /** Further fields of its request. Only messages that agree in them share one. */
  readonly request?: object | undefined;
}

export interface GatheringOptions<Item> {
  /** What one request may hold. */
  readonly limits: { readonly count: number; readonly bytes: number };
  /** Whether the requests to a destination follow one another, because it keeps their order. */
  readonly isOrdered: (item: Item) => boolean;
  /** Sends items to one destination in one request, and returns their outcomes in order. Throws if the whole request fails. */
  readonly send: (items: readonly Item[]) => Promise<readonly Answer[]>;
}

interface Waiting<Item> {
  readonly item: Item;
  readonly settle: (answer: Answer) => void;
}

/** Collects the messages that are published in one turn of the event loop, and sends them in as few requests as possible. */
export class Gathering<Item extends Outgoing> {
  private waiting: Waiting<Item>[] = [];

  private readonly options: GatheringOptions<Item>;

  constructor(options: GatheringOptions<Item>) {
    this.options = options;
  }

  /** Resolves when this item is confirmed. */
  add(item: Item): Promise<void> {
    return new Promise((resolve, reject) => {
      const settle = (answer: Answer): void => {
        if (answer === null) resolve();
        else reject(answer);
      };
      if (this.waiting.push({ item, settle }) > 1) return;
      setImmediate(() => {
        const { waiting } = this;
        this.waiting = [];
        for (const destination of new Set(waiting.map((one) => one.item.destination))) {
          void this.sendAll(waiting.filter((one) => one.item.destination === destination));
        }
      });
    });
  }

  private async sendAll(all: readonly Waiting<Item>[]): Promise<BrokerFault | null> {
    let fault: BrokerFault | null = null;
    for (const part of this.inParts(all)) {
      if (fault !== null)
        settleAll(part, fault); // later messages must not overtake the failed ones
      else if (part.some(({ item }) => this.options.isOrdered(item))) fault = await this.sendPart(part);
      else void this.sendPart(part);
    }
    return fault;
  }

  /** One bad message can fail a whole request. In that case, each message is resent separately. */
  private async sendPart(part: readonly Waiting<Item>[]): Promise<BrokerFault | null> {
    try {
      // Instrumentation would give all messages of the request the trace of the first.
      const answers = await sendUntraced(() => this.options.send(part.map(({ item }) => item)));
      part.forEach(({ settle }, index) => {
        settle(
          answers[index] === undefined ? new BrokerFault('the broker did not answer for this message') : answers[index],
        );
      });
      return answers.find((answer) => answer instanceof BrokerFault) ?? null;
    } catch (error) {
      if (part.length > 1 && !(error instanceof BrokerFault)) {
        return this.sendAll(part.map(({ item, settle }) => ({ item: { ...item, bytes: Infinity }, settle })));
      }
      settleAll(part, error instanceof Error ? error : new Error(String(error)));
      return error instanceof BrokerFault ? error : null;
    }
  }

  /** Splits items into requests. An item above the size limit gets its own. */
  private inParts(all: readonly Waiting<Item>[]): readonly (readonly Waiting<Item>[])[] {
    const { count, bytes } = this.options.limits;
    const parts: Waiting<Item>[][] = [];
    let last: Waiting<Item>[] = [];
    let size = Infinity;
    for (const one of all) {
      size += one.item.bytes;
      if (last.length >= count || size > bytes || !isDeepStrictEqual(last[0]?.item.request, one.item.request)) {
        last = [];
        parts.push(last);
        size = one.item.bytes;
      }
      last.push(one);
    }
    return parts;
  }
}

function settleAll(part: readonly Waiting<unknown>[], error: Error): void {
  for (const { settle } of part) settle(error);
}
