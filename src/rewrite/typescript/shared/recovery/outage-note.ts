/** Says what an outage does to a handler whose events recovery sends. That depends on whether its client queues or fails. */
import { oncePerObject } from '../../../../core/memo.js';
import { note, type Note } from '../../../../core/note.js';
import { ts } from '../../../../core/typescript.js';
import type { Code } from '../code/code.js';
import type { PublishStep } from '../code/steps.js';
import { endsOf, propertiesOf } from '../values/origins.js';

const OPENINGS = {
  queues:
    "This handler's client queues its sends while the broker is down, so whatever awaits a send waits, as today. If the client gives up,",
  fails: 'An outage of the broker does not fail this request or job at its send: once its client reports the outage,',
  unknown:
    "If this handler's client queues its sends while the broker is down, whatever awaits a send waits, as today. If it reports the outage,",
};
type Kind = keyof typeof OPENINGS;

const ON_REDIS = /^(?:bull|redis|graphqlRedis)/;
const FAILING = /^(?:kafka|amqp|sqs|nestSqs|sns|eventBridge|jetStream|serviceBus|pubSub)/;
const QUEUE_OPTION = /\b(?:en|dis)ableOfflineQueue\b/;
const MAX_DEPTH = 6;

/** `clients` has the calls of the broker's clients, or is empty if they are not known. */
export function describeOutage(code: Code, clients: readonly PublishStep[]): Note {
  const [kind = 'unknown', other] = new Set(clients.map((step) => findKind(code, step)));
  return toNote(other === undefined ? kind : 'unknown');
}

export const OUTAGE_OF_ANY_CLIENT = toNote('unknown');

function toNote(kind: Kind): Note {
  return note(
    'outage',
    `${OPENINGS[kind]} the error is logged, the handler goes on, and recovery sends the event later, even if the request then fails. It can come twice if the failed send arrives after all.`,
  );
}

function findKind(code: Code, { bus, client }: PublishStep): Kind {
  if (bus.name === 'channelWrapperBus') return 'queues';
  if (!ON_REDIS.test(bus.name)) return FAILING.test(bus.name) ? 'fails' : 'unknown';
  if (hasNoQueue(code, client, 0)) return 'fails';
  return mentionsQueueOption(code.context.workspace) ? 'unknown' : 'queues';
}

/** The option may reach the client in a way that cannot be followed. The runtime sets it only for its own publishers. */
const mentionsQueueOption = oncePerObject((workspace: Code['context']['workspace']): boolean => {
  const setsOption = (file: string): boolean =>
    /\.(?:[cm]?[jt]sx?|json|ya?ml)$/.test(file) &&
    !/(?:^|\/)outbox[\w-]*\//.test(file) &&
    QUEUE_OPTION.test(workspace.read(file) ?? '');
  return workspace.files().some(setsOption);
});

/** Whether a Redis client, a job queue, or their options turn the offline queue off. */
function hasNoQueue(code: Code, node: ts.Node, depth: number): boolean {
  const ends = depth > MAX_DEPTH ? [] : endsOf(code, node);
  const turnsOff = (end: ts.Node): boolean => {
    const read = (name: string): readonly ts.Node[] => propertiesOf(code, end, name);
    const textOf = (name: string): string => String(read(name).map((value) => value.getText()));
    if (textOf('enableOfflineQueue') === 'false' || textOf('disableOfflineQueue') === 'true') return true;
    const isMade = ts.isNewExpression(end) || ts.isCallExpression(end);
    const parts: readonly ts.Node[] = isMade ? (end.arguments ?? []) : ['connection', 'redis'].flatMap(read);
    return parts.some((part) => hasNoQueue(code, part, depth + 1));
  };
  return ends.length > 0 && ends.every(turnsOff);
}
