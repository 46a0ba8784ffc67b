/** Models Symfony Messenger's `Envelope` as a library value whose `extra` map holds `message`, `event` and each stamp's argument. */
import { shortName } from '../../../ir/php.js';
import {
  alternatives,
  external,
  mapAlternatives,
  UNKNOWN,
  type ExternalValue,
  type Value,
} from '../../domain/values.js';
import { phpArrayElements } from '../php/functions.js';
import { libraryTypeOf, libraryValue } from './library-types.js';

/** A Messenger message and the settings from its stamps. */
export interface Envelope {
  readonly message: Value;
  /** `TransportNamesStamp`: these transports instead of the routing. Null stands for a name that is not known. */
  readonly transports: readonly (string | null)[] | null;
  /** `DispatchAfterCurrentBusStamp` */
  readonly isDeferred: boolean;
  /** The span key of the `$outbox->store(…)` call that stored the message, or null. */
  readonly event: string | null;
}

const STAMP = /^Symfony\\Component\\Messenger\\Stamp\\(?:TransportNames|DispatchAfterCurrentBus)Stamp$/;

/** Evaluates `new Envelope(…)`, or `new` of a stamp that decides where or when a message goes. Null for other classes. */
export function constructEnvelope(className: string, args: readonly Value[]): Value | null {
  if (libraryTypeOf(className) === 'envelope') return wrap(args[0] ?? UNKNOWN, args.slice(1));
  return STAMP.test(className)
    ? external(className, className, { extra: new Map([['argument', args[0] ?? UNKNOWN]]) })
    : null;
}

function isEnvelope(value: Value): value is ExternalValue {
  return value.kind === 'external' && libraryTypeOf(value.module) === 'envelope';
}

/** Evaluates `Envelope::wrap($message, $stamps)`. The message may already be an envelope, and each stamp may be an array of stamps. */
export function wrap(message: Value, stamps: readonly Value[], event?: string): Value {
  const added = [...stamps.flatMap(alternatives), ...phpArrayElements(stamps).flatMap(alternatives)].flatMap((stamp) =>
    stamp.kind === 'external' && STAMP.test(stamp.module)
      ? [[shortName(stamp.module), stamp.extra?.get('argument') ?? UNKNOWN] as const]
      : [],
  );
  const toEnvelope = (inner: Value): Value => {
    const extra = new Map([...(isEnvelope(inner) ? (inner.extra ?? []) : [['message', inner] as const]), ...added]);
    if (event !== undefined) extra.set('event', { kind: 'string', value: event });
    return libraryValue('envelope', { extra });
  };
  return alternatives(message).some(isEnvelope) ? mapAlternatives(message, toEnvelope) : toEnvelope(message);
}

export function callEnvelope(receiver: ExternalValue, method: string | null, args: readonly Value[]): Value {
  if (method === 'getMessage') return receiver.extra?.get('message') ?? UNKNOWN;
  return method === 'with' ? wrap(receiver, args) : method?.startsWith('without') === true ? receiver : UNKNOWN;
}

/** Decodes each envelope that an abstract value may be. Alternatives that are not envelopes are skipped. */
export function openEnvelopes(value: Value): readonly Envelope[] {
  return alternatives(value)
    .filter(isEnvelope)
    .map(({ extra }) => {
      const [names, event] = [extra?.get('TransportNamesStamp'), extra?.get('event')];
      const listed = names?.kind === 'array' ? names.items : names === undefined ? null : [names];
      return {
        message: extra?.get('message') ?? UNKNOWN,
        transports: listed?.flatMap(alternatives).map((name) => (name.kind === 'string' ? name.value : null)) ?? null,
        isDeferred: extra?.has('DispatchAfterCurrentBusStamp') === true,
        event: event?.kind === 'string' ? event.value : null,
      };
    });
}
