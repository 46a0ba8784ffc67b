import type { Bus, CapturedCall } from '../shared/bus.js';
import { assertMethod, cannotStore, clientOf, describe, fieldsOf } from '../shared/captured-message.js';
import { snapshot } from '../../message/snapshot.js';
import type { Fields } from '../../message/snapshot.js';
import { hasRoomForIds, inRegionOf, readSqsEntry } from './bus.js';
import { keptFields } from '../shared/kept-fields.js';

/** Captures `Producer.send` of sqs-producer, from version 2. It rejects if SQS fails any of its messages. */
export const sqsProducerBus: Bus & { readonly clientFields: readonly string[] } = {
  transport: 'sqs',
  clientFields: ['queueUrl'],
  read(call, newId) {
    assertMethod('sqsProducerBus', call, ['send']);
    return readProducerSend(clientOf('sqsProducerBus', call), call.args[0], newId);
  },
};

/** Reads the argument of a producer's `send`: a message or a list of them. */
export function readProducerSend({ queueUrl, sqs }: Fields, payload: unknown, newId: () => string): CapturedCall {
  const entries = [payload].flat().map(toEntry);
  const fits = hasRoomForIds(entries, 'MessageBody');
  const read = entries.map((entry) => {
    const id = newId();
    return readSqsEntry(entry, queueUrl, { id, addedId: fits ? id : null });
  });
  const sent = read.map((each) => fromEntry(each.sent));
  return {
    messages: read.map(({ message }) => inRegionOf(sqs, message)),
    args: [Array.isArray(payload) ? sent : sent[0]],
    result: Promise.resolve(read.map((each) => ({ Id: each.sent['Id'], MessageId: each.message.id }))),
  };
}

/** The fields of the package's messages, and their names in SQS. */
const names = [
  ['id', 'Id'],
  ['body', 'MessageBody'],
  ['groupId', 'MessageGroupId'],
  ['deduplicationId', 'MessageDeduplicationId'],
  ['delaySeconds', 'DelaySeconds'],
  ['messageAttributes', 'MessageAttributes'],
] as const;

function toEntry(given: unknown): Fields {
  const message: Fields = typeof given === 'string' ? { id: given, body: given } : snapshot(fieldsOf(given));
  const { body } = message;
  if (!body) throw cannotStore('it has no body');
  if (typeof body !== 'string') throw cannotStore(`its body is ${describe(body)}, not a string`);
  // The package leaves out a field that is empty or 0.
  const renamed = names.filter(([own]) => message[own]).map(([own, sqs]) => [sqs, message[own]] as const);
  // The package ignores a field with a name of the SDK, so the relay must not pass one on.
  const ofSdk = Object.keys(message).filter((name) => /^[A-Z]/.test(name));
  return { ...keptFields(message, [...names.map(([own]) => own), ...ofSdk]), ...Object.fromEntries(renamed) };
}

function fromEntry(entry: Fields): Fields {
  const ownName = (name: string): string => names.find(([, sqs]) => sqs === name)?.[0] ?? name;
  return Object.fromEntries(Object.entries(entry).map(([name, value]) => [ownName(name), value]));
}
