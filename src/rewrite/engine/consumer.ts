/** Chooses the name under which the inbox table records a subscriber's messages, such as `billing.onOrderPlaced`. */
import type { Subscriber } from '../../core/finding.js';
import type { CodemodContext } from './codemod.js';

/** Names of callbacks that say nothing about their subscriber. */
const GENERIC_NAME = /^(?:each(?:Message|Batch)|(?:handle|process)Message|callback)$/;

/**
 * Returns the name of a subscriber in the inbox table: the shortest that no other subscriber of its service would get.
 * `labelOf` tells apart the callbacks of one function whose destinations are computed.
 */
export function consumerOf(
  subscriber: Subscriber,
  { service, analysis }: CodemodContext,
  labelOf: (each: Subscriber) => string | null = () => null,
): string | null {
  const prefix = service.root === '.' ? '' : `${service.root}/`;
  const namesOf = (each: Subscriber): readonly (string | null)[] => {
    const { name, destination, file } = each;
    const label = file === subscriber.file ? labelOf(each) : null;
    const own = /^[\w$.]+$/.test(name) && !GENERIC_NAME.test(name) ? name : null;
    const place = file.slice(prefix.length).replace(/^src\/|\.\w+$/g, '');
    const source = destination?.replace(/['"`$\\\s]/g, '') ?? null;
    const isBorrowed = each.isInline === true && own !== null && name !== each.forwardsTo?.name;
    return [
      // The name of the function that registers a callback is the last resort.
      ...(isBorrowed ? [source, [place, source ?? label].filter(Boolean).join('.')] : []),
      own,
      source && [own, source].filter(Boolean).join('.'),
      [place, own ?? source].filter(Boolean).join('.'),
      label && `${place}.${label}`,
    ];
  };
  const others = analysis.result.subscribers
    .filter(
      ({ file, span }) => file.startsWith(prefix) && (file !== subscriber.file || span.start !== subscriber.span.start),
    )
    .flatMap((each) => [each, { ...each, name: each.forwardsTo?.name ?? each.name }])
    .flatMap(namesOf);
  const name = namesOf(subscriber).find((each) => each !== null && each !== '' && !others.includes(each));
  if (name === undefined) return null;
  return `${service.name}.${name ?? ''}`.slice(0, 255);
}

/** Returns the position of a subscriber among those of its file with the same name and destination, or null if it is the only one. */
export function rankAmongNamesakes(
  { file, name, destination, span }: Subscriber,
  all: readonly Subscriber[],
): number | null {
  const namesakes = all.filter((each) => each.file === file && each.name === name && each.destination === destination);
  const starts = [...new Set(namesakes.map((each) => each.span.start))];
  if (starts.length > 1) return starts.filter((start) => start < span.start).length;
  return null;
}
