// Rules for writes that no event announces: counters, locks, logs, and what a lookup stores on the side.
import { byPattern } from '../../core/heuristic.js';

/** A table such as `cache_entries` is a cache, and no event announces its changes. */
export const CACHE_TABLE = byPattern(
  'cache-table',
  /(?:^|[-_.])caches?[-_.]|caches?$|cached?[-_]?(?:items?|entr(?:y|ies)|tags?|keys?|records?|rows?|values?)$/i,
);

/** A table such as `rate_limits` only counts requests. */
export const RATE_LIMIT_TABLE = byPattern('rate-limit-table', /rate[-_]?limit|throttl/i);

/** A table such as `failed_events` only keeps messages that could not be handled. */
export const DEAD_LETTER_TABLE = byPattern(
  'dead-letter-table',
  /(?:event|message)s?[-_]?(?:errors?|failures?|dead[-_]?letters?)$|(?:failed|dead)[-_]?(?:event|message|letter)s?$/i,
);

/** A table such as `job_locks` only says which worker runs a job. */
export const LOCK_TABLE = byPattern(
  'lock-table',
  /(?:cron|jobs?|tasks?|workers?|schedulers?|leaders?|distributed)[-_]?(?:locks?|leases?)$/i,
);

/** A table such as `idempotency_keys` only records earlier requests. */
export const IDEMPOTENCY_TABLE = byPattern('idempotency-table', /duplicate[-_]?check|idempoten/i);

/** A table such as `schema_migrations` belongs to a migration tool. */
export const MIGRATION_TABLE = byPattern('migration-table', /_migrations?$/i);

/** A function such as `acquireTaskLock` writes only to claim a job for one worker. */
export const LOCK_FUNCTION = byPattern(
  'lock-function',
  /(?:[cC]ron|[jJ]ob|[tT]ask|[wW]orker|[sS]cheduler|[lL]eader|[dD]istributed)(?:Lock|Lease)s?(?![a-z])/,
);

/** A method such as `Logger.warn` stores only log lines, unless its class is an audit or history logger. */
export const LOGGER_METHOD = byPattern(
  'logger-method',
  /^(?!.*(?:Audit|Activity|Event|History))(?:\w*[a-z])?Logger\.(?:log|trace|debug|verbose|silly|info|notice|success|warn(?:ing)?|error|fatal)$/,
);

/** A table such as `audit_log` only records who did what. */
export const AUDIT_TABLE = byPattern(
  'audit-table',
  /(?:^|[-_.])audits?$|audit[-_]?(?:logs?|trails?|entr(?:y|ies)|records?)$/i,
);

/** A table such as `order_history` or `EventLog` only notes what has happened to other rows. */
export const HISTORY_TABLE = byPattern(
  'history-table',
  /(?:[hH]istor(?:y|ies)|(?:^|[-_.])logs?|Logs?)(?:[-_]?[eE]ntr(?:y|ies))?(?:Entity|Model)?$/,
);

/** A table such as `events` is such a log if a publisher fills it. Elsewhere it may hold concerts. */
export const ACTIVITY_TABLE = byPattern(
  'activity-table',
  /(?:events?|activit(?:y|ies)|journals?|timelines?)(?:entity|model)?$/i,
);

/** A function such as `announce` or `Events.record` tells of what its caller has done. */
export const PUBLISHER_NAME = byPattern(
  'publisher-name',
  /(?:^|\.)(?:publish|emit|announce|dispatch|notify|track|record|log|send|trigger|fire|raise|broadcast)(?![a-z])\w*$/,
);

/** A table such as `processed_events` only records which messages a consumer has handled. */
export const PROCESSED_MESSAGES_TABLE = byPattern(
  'processed-messages-table',
  /^(?:processed|handled|consumed)[-_]?(?:[a-z]+[-_]?)?(?:events?|messages?)(?:[-_]?(?:entity|model|document))?$/i,
);

/** A table such as `checkpoints` only records how far a relay has come. */
export const CHECKPOINT_TABLE = byPattern(
  'checkpoint-table',
  /^(?:cursors?|checkpoints?|watermarks?|resume[-_]?tokens?|sync[-_]?states?|(?:events?|messages?|streams?|feeds?|sync|relays?|consumers?|subscriptions?)[-_]?(?:cursors?|checkpoints?|offsets?))$/i,
);

/** A function such as `getConfig` or `authenticate` is called for its result, and its effects are incidental. */
export const LOOKUP_FUNCTION = byPattern(
  'lookup-function',
  /^(?:get|find|is|has|read|load\w*(?:Config(?:uration)?|Settings)|authenticate|authorize|(?:verify|check|validate|require|ensure)(?:Auth|Access|Permission|Session|Api))(?![a-z])/,
);

/** A lookup with a second verb, such as `findOrCreate`, changes data on purpose. */
export const MUTATING_LOOKUP = byPattern(
  'mutating-lookup',
  /(?:And|Or)[A-Z]|Creat|Updat|Upsert|Insert|Save|Delet|Remov|Generat|Assign|Claim|Reserv|Acquir|Lock|Take|Mark|Increment|Next|(?:Add|Set|New)(?![a-z])/,
);

/** A lookup that starts with get, find or read returns a row. */
export const ROW_LOOKUP = byPattern('row-lookup', /^(?:get|find|read)(?![a-z])/);

/** Tokens, sessions, settings and counters are renewed whenever they are read. */
export const RENEWED_ON_READ = byPattern(
  'renewed-on-read',
  /token|session|credential|secret|auth|cookie|setting|config|quota|usage|counter|sequence|connection|client/i,
);

/** A function such as `signingKey` or `refreshCredentials` gives what a caller needs for other work. */
export const CREDENTIAL_FUNCTION = byPattern(
  'credential-function',
  /(?:token|credential|secret|key|cipher|connection|signature)s?(?:id|pair)?$/i,
);

/** An operation such as `upsert` or `save` may create the row. */
export const UPSERT_OPERATION = byPattern(
  'upsert-operation',
  /upsert|save|persist|put|set|replace|or_?(?:create|insert|add)|^find\w*And/i,
);

/** A method such as `execute` does what its class is named for: `GetShelf.execute`. */
export const USE_CASE_METHOD = byPattern('use-case-method', /^(?:execute|handle|run|invoke|perform|call)$/);

/** A function such as `getAccount` that writes only sometimes fills in what an old row lacks. */
export const BACKFILLING_LOOKUP = byPattern(
  'backfilling-lookup',
  /(?:^|\.)(?:get|find|load|fetch|resolve|ensure|lookup)(?![a-z])\w*$/,
);

/** An update of only columns such as `lastUsedAt` or `running` changes nothing that an event announces. */
export const LAST_SEEN_COLUMN = byPattern(
  'last-seen-column',
  /^(?:last_?(?:used|seen|active|accessed)(?:_?(?:at|on|date|time))?|(?:is_?)?running(?:_?since)?|heartbeat(?:_?at)?)$/i,
);

/** Columns such as `views`, `token` or `syncedAt` are updated whenever the row is read. */
export const UPKEEP_COLUMN = byPattern(
  'upkeep-column',
  /^(?:last_?\w+|views?|hits|visits|downloads|\w*counts?|\w*tokens?|\w*expir\w*|(?:updated|seen|synced|fetched|checked|accessed|refreshed|cached)_?(?:at|on)?)$/i,
);

/** A `DELETE` that mentions expiry only removes expired rows. */
export const EXPIRY_STATEMENT = byPattern('expiry-statement', /^\s*delete\b[^]*expir/i);

/** A delete by a column such as `expiresAt` only removes expired rows. */
export const EXPIRY_COLUMN = byPattern('expiry-column', /expir/i);

/** An operation that starts with delete, remove or destroy deletes rows. */
export const DELETE_OPERATION = byPattern('delete-operation', /^(?:delete|remove|destroy)/i);
