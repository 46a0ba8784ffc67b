// Rules for outboxes and relays that a project has written itself.
import { byPattern } from '../../core/heuristic.js';

/** A table, queue or class with "outbox" in its name belongs to an outbox. */
export const OUTBOX_NAME = byPattern('outbox-name', /outbox/i);

/** A publish next to an update or delete in a table with `outbox` in its name is a relay's. */
export const OUTBOX_RELAY = byPattern('outbox-relay', OUTBOX_NAME.pattern);

/** A message to a queue with `outbox` in its name only wakes the relay for an event that was stored. */
export const OUTBOX_WAKE_UP = byPattern('outbox-wake-up', OUTBOX_NAME.pattern);

/** A table such as `events` or `job_queue` is an outbox if workers claim its rows. */
export const EVENT_QUEUE_TABLE = byPattern('event-queue-table', /(?:^|_)(?:events?|queue)$/i);

/** An operation that starts with create, insert or add changes no existing row. */
export const INSERT_OPERATION = byPattern('insert-operation', /^(?:create|insert|add)/i);

/** A table such as `domain_events` holds events to publish, unlike the events of a calendar. */
export const EVENT_TABLE = byPattern(
  'event-table',
  /(?:domain|integration|outgoing|pending|stored)_?events?|event_?(?:log|store|queue|journal)/i,
);

/** An operation such as `create` or `save` puts a row into a table. */
export const ROW_STORING_OPERATION = byPattern(
  'row-storing-operation',
  /^(?:create|insert|add|save|bulk(?:create|insert))/i,
);

/** In a table of events, a column such as `type` says which event a row is. */
export const EVENT_TABLE_TYPE_COLUMN = byPattern(
  'event-table-type-column',
  /^(?:(?:event|message)_?(?:type|name)|type|topic|routing_?key)$/i,
);

/** In a table of events, a column such as `body` holds the message. */
export const EVENT_TABLE_BODY_COLUMN = byPattern(
  'event-table-body-column',
  /^(?:payload|body|data|event|message|content|(?:event|message)_?(?:data|body|payload))$/i,
);

/** In any table, a column such as `event_type` says which event a row is. */
export const EVENT_TYPE_COLUMN = byPattern('event-type-column', /^(?:event_?(?:type|name)|topic|routing_?key)$/i);

/** In any table, a column such as `payload` holds the message. */
export const EVENT_BODY_COLUMN = byPattern(
  'event-body-column',
  /^(?:payload|data|event|event_?(?:data|body|payload))$/i,
);

/** A relay or worker records its progress in a column such as `status` or `sent_at`. */
export const STATUS_COLUMN = byPattern(
  'status-column',
  /stat(?:us|e)|sen[dt]|publish|emit|dispatch|deliver|notif|process|handle|relay|forward|queue|sync|export|done|complet|finish|clos|attempt|retr|tries|lock|claim|lease|error|fail|remind|alert|announc|expire|archiv|active|enabled|phase|stage|step|flag|version|(?<!(?:updated|modified|changed)_?)_?at\b|\bis_?[a-zA-Z]/i,
);

/** A name such as `env`, `config` or `skipOutbox` in a condition stands for a setting of the service. */
export const SETTING_NAME = byPattern(
  'setting-name',
  /(?:^|[$_]|get)(?:env|config|settings|test|skip|bypass|disable|enable|use)(?:d|ing|ironment|uration)?(?![a-z])|(?:Env|Config|Settings|Test|Testing|Enabled|Disabled)(?![a-z])|(?:^|_)(?:ENV|TEST|SKIP|BYPASS|DISABLED?|ENABLED?)(?:_|$)/,
);
