import type { OutboxSeen } from '../core/outbox.js';
import type { Place } from '../core/place.js';
import { count } from './figures.js';

/** `Outbox 'OutboxEvent': stored at 3 places, published by src/relay.ts:12.` */
export function outboxSentence({ role, name, declared, inserts, relays, guards }: OutboxSeen): string {
  const where = declared === null ? '' : ` (${declared.file}:${declared.line})`;
  if (role === 'inbox')
    return `Inbox '${name}'${where}: ${guards.length === 0 ? 'no use of it found' : `checked at ${placesOf(guards)}`}.`;
  return `Outbox '${name}'${where}: ${inserts.length === 0 ? 'no insert found' : `stored at ${placesOf(inserts)}`}, ${relays.length === 0 ? 'no relay found' : `published by ${placesOf(relays)}`}.`;
}

/** One place as it is, several as their number. */
export function placesOf(places: readonly Place[]): string {
  const [first] = places;
  return first === undefined ? '' : places.length === 1 ? `${first.file}:${first.line}` : count(places.length, 'place');
}
