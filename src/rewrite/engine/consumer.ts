/**
 * Chooses the name under which the inbox table records a subscriber's messages, such as `billing.onOrderPlaced`. The
 * name has to be unique: of two subscribers with one name, the second would skip every message that the first has
 * processed.
 */
import type { Subscriber } from '../../core/finding.js';
import type { CodemodContext } from './codemod.js';

/** Names of callbacks that say nothing about their subscriber. */
const GENERIC_NAME = /^(?:each(?:Message|Batch)|(?:handle|process)Message|callback)$/;

/**
 * Returns the first of a subscriber's candidate names that no other subscriber of its service could get, or null if
 * there is none. `labelOf` tells apart the callbacks of one function whose destinations are computed.
 */
export function consumerOf(
  subscriber: Subscriber,
  { service, analysis }: CodemodContext,
  labelOf: (each: Subscriber) => string | null = () => null,
): string | null {
  const prefix = service.root === '.' ? '' : `${service.root}/`;
  /** Returns the possible names, best first: made of the function's name, the queue or topic, and the file. */
  const listCandidates = (each: Subscriber): readonly (string | null)[] => {
    const { name, destination, file } = each;
    const label = file === subscriber.file ? labelOf(each) : null;
    const functionName = /^[\w$.]+$/.test(name) && !GENERIC_NAME.test(name) ? name : null;
    const path = file.slice(prefix.length).replace(/^src\/|\.\w+$/g, '');
    const queue = destination?.replace(/['"`$\\\s]/g, '') ?? null;
    const hasNameOfRegistrar = each.isInline === true && functionName !== null && name !== each.forwardsTo?.name;
    return [
      // The name of the function that registers a callback is the last resort.
      ...(hasNameOfRegistrar ? [queue, [path, queue ?? label].filter(Boolean).join('.')] : []),
      functionName,
      queue && [functionName, queue].filter(Boolean).join('.'),
      [path, functionName ?? queue].filter(Boolean).join('.'),
      label && `${path}.${label}`,
    ];
  };
  const takenNames = analysis.result.subscribers
    .filter(({ unread }) => unread === undefined)
    .filter(
      ({ file, span }) => file.startsWith(prefix) && (file !== subscriber.file || span.start !== subscriber.span.start),
    )
    .flatMap((each) => [each, { ...each, name: each.forwardsTo?.name ?? each.name }])
    .flatMap(listCandidates);
  const name = listCandidates(subscriber).find((each) => each !== null && each !== '' && !takenNames.includes(each));
  if (name === undefined) return null;
  const branch = subscriber.onlyJob === undefined ? '' : `.${subscriber.onlyJob.replace(/['"`$\\\s]/g, '')}`;
  return `${service.name}.${name ?? ''}${branch}`.slice(0, 255);
}

/**
 * Returns the position of a subscriber among those of its file with the same name and destination, or null if it is the
 * only one.
 */
export function rankAmongNamesakes(
  { file, name, destination, span }: Subscriber,
  all: readonly Subscriber[],
): number | null {
  const namesakes = all.filter((each) => each.file === file && each.name === name && each.destination === destination);
  const starts = [...new Set(namesakes.map((each) => each.span.start))];
  if (starts.length > 1) return starts.filter((start) => start < span.start).length;
  return null;
}
