// Decides whether a commit and a message are about the same thing, by the ids that they share.
import type { Commit, Message, Write } from './events.js';
import { isLongId, readCommit, readMessage, toEntry, type Leaf, type Slot } from './values.js';

/** An id of a message, and where a commit has it. */
export interface Tie {
  readonly leaf: Leaf;
  readonly slots: readonly Slot[];
}

/** `named`: the names on both sides say that it is the same id. `likely`: only the value does, or one name. */
export type Strength = 'named' | 'likely';

const idSuffix = /(?:^|_|-)(?:id|ID|uuid)s?$|(?<=[a-z])(?:Id|ID|Uuid)s?$/;

/** Such an id belongs to the request, so a sweep that repeats the message has another. */
const tracingKey = /^(?:x-)?(?:correlation|causation|trace|span)[-_]?id$|^traceparent$/i;

/** The id of the message itself. It may be added when the message is sent. */
export function isOwnId({ key, value }: Leaf): boolean {
  return /^(?:x-)?(?:event|message|job)[-_]?id$/i.test(key) && isLongId(value);
}

export function findTies(commit: Commit, message: Message, strength: Strength): readonly Tie[] {
  const { byValue } = readCommit(commit);
  const fits = strength === 'named' ? isNamedAlike : isLikely;
  return readMessage(message)
    .leaves.filter(({ key }) => !tracingKey.test(key))
    .map((leaf) => ({ leaf, slots: (byValue.get(leaf.value) ?? []).filter((slot) => fits(leaf, slot)) }))
    .filter(({ slots }) => slots.length > 0);
}

/** Returns the ties that remain with the slots of some writes. */
export function keepWrites(ties: readonly Tie[], isKept: (write: Write) => boolean): readonly Tie[] {
  return ties
    .map(({ leaf, slots }) => ({ leaf, slots: slots.filter(({ write }) => isKept(write)) }))
    .filter(({ slots }) => slots.length > 0);
}

function isNamedAlike(leaf: Leaf, slot: Slot): boolean {
  const [isIdInMessage, isIdInRow] = [idSuffix.test(leaf.key) || leaf.key === '', idSuffix.test(slot.key)];
  if (isLongId(leaf.value)) return isIdInMessage || isIdInRow;
  const [entity, other] = [nameEntity(leaf), nameEntity(slot)];
  const isAlike = entity === '' ? /^_?id$/.test(slot.key) : entity.includes(other) || other.includes(entity);
  return isIdInMessage && isIdInRow && isAlike;
}

function isLikely(leaf: Leaf, slot: Slot): boolean {
  const isReference = /(?:ref|reference|code|number|slug|sku|key|email)$/i.test(slot.key);
  return isLongId(leaf.value) || idSuffix.test(slot.key) || isReference;
}

/** `orderId`, `order_id`, `order.id` and `orders.id` all give `order`. */
function nameEntity({ key, owner }: Leaf): string {
  const name = key.replace(idSuffix, '') || owner.replace(/^(?:data|payload|body)$/, '');
  return name
    .toLowerCase()
    .replace(/[^a-z]/g, '')
    .replace(/(?:ies|y|es|e|s)$/, '');
}

/** Returns the writes of a commit that store the message for later: a value holds all of it, or an outbox holds its id. */
export function findCopies(commit: Commit, message: Message, isOutbox: (write: Write) => boolean): readonly Write[] {
  const { byValue, documents } = readCommit(commit);
  const { body, leaves } = readMessage(message);
  const wanted = body.filter((leaf) => !isOwnId(leaf)).map(toEntry);
  const isWhole = (entries: ReadonlySet<string>): boolean =>
    wanted.length > 0 && wanted.every((entry) => entries.has(entry));
  const whole = documents.filter(({ entries }) => isWhole(entries)).map(({ write }) => write);
  const withId = leaves
    .filter(({ key, value }) => isLongId(value) || idSuffix.test(key))
    .flatMap((leaf) => (byValue.get(leaf.value) ?? []).filter((slot) => isLongId(leaf.value) || isOthersId(slot)))
    .map(({ write }) => write)
    .filter((write) => write.verb === 'INSERT' && isOutbox(write));
  return [...new Set([...whole, ...withId])];
}

/** An outbox may count its own rows, with numbers that happen to be those of the orders. */
function isOthersId({ key, owner, write }: Slot): boolean {
  return idSuffix.test(key) && !(key === 'id' && owner === write.table);
}
