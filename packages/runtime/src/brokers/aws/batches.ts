// Groups the messages of the relay's SNS and SQS publishers into batch requests.

import { Gathering } from '../shared/request-batches.js';
import type { Answer, Outgoing } from '../shared/request-batches.js';
import { isFifo } from './batch-entry.js';
import type { Address } from './regional-clients.js';
import { batchLimits, toAwsFault, toBatchAnswer } from './responses.js';
import type { BatchResponse } from './responses.js';

/** One message of a batch request to SNS or SQS. */
export interface BatchItem<Client, Entry> extends Outgoing, Address<Client> {
  readonly entry: Entry & { readonly Id: string };
}

/** Returns a batcher that groups messages by topic or queue. `request` sends one batch. */
export function gatherBatches<Client, Entry>(
  request: (address: Address<Client>, entries: Entry[]) => Promise<BatchResponse>,
): Gathering<BatchItem<Client, Entry>> {
  const send = async (items: readonly BatchItem<Client, Entry>[]): Promise<readonly Answer[]> => {
    const [first] = items;
    if (first === undefined) return [];
    const entries = items.map(({ entry }) => entry);
    try {
      const response = await request(first, entries);
      return entries.map(({ Id }) => toBatchAnswer(Id, response));
    } catch (error) {
      throw toAwsFault(error);
    }
  };
  return new Gathering<BatchItem<Client, Entry>>({
    limits: batchLimits,
    isOrdered: ({ destination }) => isFifo(destination),
    send,
  });
}
