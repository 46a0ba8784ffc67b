// Rules for a project's own buses, and for what its messages mean.
import { byPattern, byWords } from '../../core/heuristic.js';

/** A method such as `publish` or `emit` (in six languages) that calls listeners is a bus. */
export const BUS_METHOD = byPattern(
  'bus-method',
  /^(?:publi(?:sh|e|ca|que)|pubblic|emit|[eé]mett|dispatch|despach|raise|fire|trigger|dispar|d[eé]clench|notif[iy]|broadcast|diffuse|difund|announce|annonce|anuncia|ver(?:ö|oe)ffentlich|verk(?:ü|ue)nd|benachrichtig)/i,
);

/** A bus calls a method such as `handle` or `onEvent` on its listeners. */
export const LISTENER_METHOD = byPattern(
  'listener-method',
  /^(?:handle|execute|notify|update|invoke|run|call|next|process|react|consume|receive|on(?:[A-Z]|$)|fn$|cb$|func$|listener$|subscriber$|observer$)/,
);

/** An object such as `handler` or `subscriber` receives an event through any method. */
export const LISTENER_OBJECT = byPattern(
  'listener-object',
  /handler|listener|sub?scri|observer|consumer|abonn|[eé]couteur|auditeur|gestionnaire|manejador|oyente|observador|ouvinte|assinante|manipulador|zuh(?:ö|oe)rer|beobachter|empf(?:ä|ae)nger/i,
);

/** A method such as `canHandle` asks a listener something and delivers no event. */
export const LISTENER_QUERY_METHOD = byPattern(
  'listener-query-method',
  /^(?:can|is|has|get|should|wants|accepts|supports|matches|applies|toString|equals|includes|test|subscri|push|add|remove|delete|log)/,
);

/** A bus for commands or queries has one handler for each, so sending one is a call. */
export const COMMAND_BUS = byPattern('command-bus', /command|query|queries/i);

/** An object such as `logger` in `logger[level](event)` is no table of listeners. */
export const LOGGER_OBJECT = byPattern('logger-object', /log|console|metric/i);

/** A worker's branch that only makes calls such as `logger.warn` needs no inbox. */
export const LOG_CALL = byPattern('log-call', /(?:^|\.)_?(?:console|log|logger)\.\w+$/i);

/** A method such as `flush` publishes the events that a bus has collected. */
export const FLUSH_METHOD = byPattern('flush-method', /^(?:flush|drain|release)/i);

/** What a log, metric, cache or batch flushes are not events. */
export const NON_EVENT_BUFFER = byPattern(
  'non-event-buffer',
  /log|metric|trac[ei]|telemetry|cache|buffer|batch|write/i,
);

/** A class whose name ends in `Subject` passes values to subscribers, as in RxJS. */
export const SUBJECT_CLASS = byPattern('subject-class', /Subject$/);

/** A request such as `user.find` changes nothing, even if its reply is dropped. */
export const READ_ONLY_REQUEST = byPattern(
  'read-only-request',
  /(?:^|[^a-z])(?:get|find|fetch|list|search|check|validate|verify|authenticate|authorize|calculate|exists|ping|health)(?![a-z])/,
);

/** A received message that is sent on with a word such as "retry" or "dead" is a retry, not a new event. */
export const RETRY_NAME = byPattern(
  'retry-name',
  /(?<![a-z])(?:retry|retries|again|attempts?|delay|requeue|resend|republish|redeliver|dead|dl[qx]|park(?:ed|ing)?|poison|quarantine)(?![a-z])/,
);

/** A publisher class keeps its destination in a field such as `topic` or `subject`. */
export const DESTINATION_FIELD = byPattern(
  'destination-field',
  /^(?:subject|topic|channel|queue|exchange|stream|pattern|routingKey|event)(?:Name|Type)?$/,
);

/** A field such as `type` says which event an object is. */
export const EVENT_TYPE_FIELD = byWords('event-type-field', ['type', 'eventType', 'eventName']);

/** A bus that only calls methods such as `push` or `log` is a test double. */
export const TEST_DOUBLE_METHOD = byPattern(
  'test-double-method',
  /^(?:push|unshift|set|add|log|trace|debug|info|warn|error)$/,
);

/** An emitter passed to a method such as `set` or `register` can be reached by other code. */
export const STORING_METHOD = byWords('storing-method', [
  'set',
  'add',
  'push',
  'unshift',
  'register',
  'provide',
  'decorate',
]);
