import type { GuessId } from './guess.js';

/** A rule that guesses what a project's code means from a name. Facts about a language or a library are not heuristics. */
export interface Heuristic<Id extends string = string> {
  readonly id: Id;
  /** Whether the rule applies to a name. */
  readonly test: (name: string) => boolean;
}

/** Returns a rule for the names that match a pattern. */
export function byPattern<Id extends string>(id: Id, pattern: RegExp): Heuristic<Id> & { readonly pattern: RegExp } {
  return { id, pattern, test: (name) => pattern.test(name) };
}

/** Returns a rule for the names in a list. */
export function byWords<Id extends string>(
  id: Id,
  words: readonly string[],
): Heuristic<Id> & { readonly words: readonly string[] } {
  const all = new Set(words);
  return { id, words, test: (name) => all.has(name) };
}

/**
 * The rules that can hide a finding or lower it to a warning, each with what it assumes. `disabledHeuristics` in outboxify.json turns them off.
 * Define a new one in `analysis/heuristics/` or a frontend's `heuristics.ts`, test names with `applies`, and add its id here
 * and to `test/scan/heuristics.test.ts`.
 */
export const assumptions = {
  'cache-table': "A table such as 'cache_entries' is a cache, and no event announces its changes.",
  'rate-limit-table': "A table such as 'rate_limits' only counts requests.",
  'dead-letter-table': "A table such as 'failed_events' only keeps messages that could not be handled.",
  'lock-table': "A table such as 'job_locks' only says which worker runs a job.",
  'idempotency-table': "A table such as 'idempotency_keys' only records earlier requests.",
  'migration-table': "A table such as 'schema_migrations' belongs to a migration tool.",
  'audit-table':
    "No event announces a row of a table such as 'audit_log' that is committed after the publish, or that a publisher adds for a caller that writes.",
  'processed-messages-table':
    "A message is delivered again unless it is recorded, after the publish, in a table such as 'processed_events'.",
  'checkpoint-table': "Work runs again unless it is recorded, after the publish, in a table such as 'checkpoints'.",
  'last-seen-column': "No event announces an update of only columns such as 'lastUsedAt' or 'running'.",
  'lock-function': "A function such as 'acquireTaskLock' writes only to reserve a job for one worker.",
  'logger-method': "A method such as 'Logger.warn' stores only log lines.",
  'lookup-function':
    "What a function such as 'getConfig' or 'authenticate' writes or publishes is unrelated to its caller's work.",
  'telemetry-topic': "Nothing depends on a topic such as 'metrics' or 'heartbeat'.",
  'cache-event': "An event such as 'cache.invalidate', in the process or on a Redis channel, only drops cached data.",
  'cache-class': "A class such as 'UserCache' announces only changes of its cache within the process.",
  'connection-event':
    "An in-process event such as 'connected' without a message only reports the state of a connection.",
  'websocket-file': "What a file with 'websocket' in its path publishes on Redis only goes on to browsers.",
  'error-constructor': 'What the constructor of an error class publishes only reports the failure.',
  'observing-subscriber':
    "A subscriber that only calls objects such as 'logger', 'metrics', 'cache' or 'redis' can miss an event.",
  'read-only-request': "A request such as 'user.find' changes nothing, even if its reply is dropped.",
  'retry-name':
    "A received message that is sent on after a failure, with a word such as 'retry' or 'dead', is not a new event.",
  'outbox-relay': "A publish next to an update or delete in a table with 'outbox' in its name is a relay's.",
  'outbox-wake-up': "A message to a queue with 'outbox' in its name only wakes the relay for an event that was stored.",
  'status-column':
    "A loop that publishes each row and then deletes it, or may set a column such as 'status', is a relay.",
  'server-start': "Code that calls 'listen(port)' or handles SIGTERM starts the service, and runs again after a crash.",
  'seed-file': "A file such as 'prisma/seed.ts' fills a new database, and can be run again.",
  'cache-or-logger':
    "An unresolved call with 'cache', 'logger', 'metric' or 'listener' in its name neither writes nor publishes.",
  'socket-object':
    "An unresolved 'emit' on an object such as 'io' or 'userSocket', or to a room, only reaches browsers.",
  'throwing-function': "A function such as 'throwNotFound' always throws, so the code after its call never runs.",
  'test-file': "A file such as 'order.spec.ts' or 'test/fixtures/bus.ts' is test code.",
  'docs-folder': "Code in the top folder 'docs' is an example, unless the service imports it.",
  'offset-field': "A job that enqueues a number such as its own 'offset' or 'page', increased, asks for its next page.",
  'cursor-field':
    "A job that reads a field such as 'cursor', and enqueues a newly fetched one, asks for its next page.",
  'attempt-field': "A job that enqueues a number such as its own 'attempts', increased, after a failure is retrying.",
  'reply-topic':
    "An MQTT topic with a level such as 'ack' or 'cmd' that is built from a received message answers its sender.",
} as const;

export type HeuristicId = keyof typeof assumptions;

export const heuristicIds = Object.keys(assumptions) as readonly HeuristicId[];

/** The rules that a project has turned off. */
export type DisabledHeuristics = ReadonlySet<HeuristicId | GuessId>;

/** Whether a rule is turned on and matches a name. */
export function applies(rule: Heuristic<HeuristicId>, name: string, disabled: DisabledHeuristics): boolean {
  return rule.test(name) && !disabled.has(rule.id);
}
