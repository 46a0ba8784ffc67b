import { toJson } from '../../message/body.js';
import type { Bus } from '../shared/bus.js';
import { assertMethod, cannotStore, clientOf, fieldsOf } from '../shared/captured-message.js';
import type { Fields } from '../../message/snapshot.js';
import { readProducerSend } from './sqs-producer-bus.js';

/** Captures `SqsService.send` of `@ssut/nestjs-sqs`. The destination is the URL of the named producer's queue. */
export const nestSqsBus: Bus & { readonly clientFields: readonly string[] } = {
  transport: 'sqs',
  clientFields: ['producers'],
  read(call, newId) {
    assertMethod('nestSqsBus', call, ['send']);
    const [name, payload] = call.args;
    const producer = producerOf(clientOf('nestSqsBus', call), name);
    const read = readProducerSend(producer, Array.isArray(payload) ? payload.map(withText) : withText(payload), newId);
    return { ...read, args: [name, ...read.args] };
  },
};

function producerOf({ producers }: Fields, name: unknown): Fields {
  const producer = fieldsOf(producers instanceof Map ? producers.get(name) : undefined);
  if (typeof producer['queueUrl'] !== 'string')
    throw cannotStore(`SqsService has no producer '${String(name)}' with a queue URL`);
  return producer;
}

function withText(message: unknown): Fields {
  const { body, ...rest } = fieldsOf(message);
  return { ...rest, body: typeof body === 'string' ? body : toJson(body) };
}
