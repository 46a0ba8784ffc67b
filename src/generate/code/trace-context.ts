import type { TablesConfig } from '../../core/config.js';

/**
 * What is stored outside a trace has an empty text: of null, Debezium makes a header without a value, and then KafkaJS refuses to send
 * the message on, to a queue of dead letters for one.
 */
const stored = "traceparent: currentTraceparent() ?? ''";

/** A captured row gets the trace context when its scope inserts it. */
const inRows = [
  ['import type { OutboxRow }', "import { currentTraceparent } from './trace-context.js';\n$&"],
  ['    ...each,\n', `    ${stored},\n$&`],
] as const;

const inValues = ['      payload,\n', '$&      traceparent,\n'] as const;

/** How the templates change where the outbox keeps the trace context; `$&` is the text itself. */
const changes: Readonly<Record<string, readonly (readonly [text: string, changed: string])[]>> = {
  'outbox/types.ts': [['  readonly payload: string;\n', '$&  readonly traceparent?: string | null;\n']],
  'outbox/store.ts': [
    ["import { insertRows } from './rows.js';\n", "$&import { currentTraceparent } from './trace-context.js';\n"],
    ['payload: serialise(event, type)', `$&, ${stored}`],
  ],
  'outbox/rows.ts': [
    ...inRows,
    ['available_at, status)', 'available_at, status, traceparent)'],
    ["'pending')", "'pending', $$7)"],
    ["'pending'\n", "'pending', traceparent\n"],
    ['payload text)', 'payload text, traceparent text)'],
    [', type, payload }', ', type, payload, traceparent }'],
    [', type, payload]', ', type, payload, traceparent]'],
  ],
  'outbox/rows.mysql.ts': [
    ...inRows,
    ['available_at, status)', 'available_at, status, traceparent)'],
    ["'pending'", '$&, ?'],
    [' id, aggregateType, aggregateId, type, payload', '$&, traceparent'],
    inValues,
  ],
  'outbox/rows.sqlite.ts': [
    inRows[0],
    ['available_at, status)', 'available_at, status, traceparent)'],
    ["'pending'", '$&, ?'],
    [' id, aggregateType, aggregateId, type, payload', `$&, traceparent = currentTraceparent() ?? ''`],
    inValues,
  ],
  'outbox/relay/publisher.ts': [
    [
      '  readonly payload: string;\n',
      '$&  /** The trace context in which the event was stored. */\n  readonly traceparent: string | null;\n',
    ],
  ],
  'outbox/relay/rows.ts': [[' AS bytes', '$&, traceparent']],
  'outbox/relay/rows.mysql.ts': [[' AS bytes', '$&, traceparent']],
  'outbox/relay/destinations.ts': [
    ["import type { Route } from '../routes.js';\n", "$&import { untraced } from '../trace-context.js';\n"],
    ["from './publisher.js';\n", "$&import { withTrace, withTracedHeaders } from './traced-route.js';\n"],
    [
      'publisher.publish(route, message)',
      'untraced(() => publisher.publish(withTrace(route, message.traceparent), message))',
    ],
    [
      'publishCaptured(route, { ...message, delivery: deliveryOf(message) })',
      'untraced(() => publishCaptured(route, { ...message, delivery: withTracedHeaders(route, deliveryOf(message), message.traceparent) }))',
    ],
  ],
  // A trace context that the publish itself has set stays.
  'outbox/relay/nest-confirms.ts': ['...given?.headers', '...message.headers'].map((own) => [
    `${own}, ...headers`,
    `...headers, ${own}, eventId: headers['eventId']`,
  ]),
  'outbox/relay/nest-publisher.ts': [
    ['sending, message.id', '$&, message.traceparent'],
    ['    id: string,\n', '$&    traceparent: string | null,\n'],
    ['headers: { eventId }', 'headers: { eventId, ...(traceparent ? { traceparent } : {}) }'],
  ],
};

/** A template for an outbox with or without the trace context. */
export function withTraceContext(
  text: string,
  template: string,
  { traceparent }: Pick<TablesConfig, 'traceparent'>,
): string {
  if (traceparent !== true) return text;
  return (changes[template] ?? []).reduce((changed, [from, to]) => {
    if (!changed.includes(from)) throw new Error(`The template '${template}' does not contain '${from}'.`);
    return changed.replaceAll(from, to);
  }, text);
}
