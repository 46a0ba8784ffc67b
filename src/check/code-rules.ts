import type { Problem } from '../core/problem.js';

/** A rule of the check on code. */
export interface CodeRule {
  readonly id: string;
  readonly title: string;
  readonly severity: Problem['severity'];
  readonly problem: string;
  readonly solution: string;
}

export const newDualWrite: CodeRule = {
  id: 'new-dual-write',
  title: 'A dual write is not in the baseline',
  severity: 'error',
  problem: 'A handler writes and publishes without a transaction that covers both.',
  solution:
    'Store the event in the outbox: `outboxify rewrite <handler> --to dual-publish`. Or accept it with `outboxify check --update-baseline`.',
};

export const stageRegression: CodeRule = {
  id: 'stage-regression',
  title: 'A handler no longer stores its event',
  severity: 'error',
  problem:
    'The baseline knows the handler as dual-publish or outbox-only, and the code is back at the stage legacy or has a new gap: its event can be lost.',
  solution:
    'Restore the scope or the call of `store`. If the step back is intended, accept it with `outboxify check --update-baseline`.',
};

export const protectionUntrue: CodeRule = {
  id: 'protection-untrue',
  title: 'A scope or an outbox event states more protection than its code has',
  severity: 'error',
  problem:
    'An edit has put a further write or an outside call before the publish, or has taken the last write out of the scope or off the joined pool. The scope commits without the event there, so a crash can lose more than its option `protection` says. For an outbox event: the write does not use the handle that `store` gets, or the publisher waits before its send. Or `crash` has lost an event of this code.',
  solution:
    'Move the call after the publish, or put the writes in one transaction inside the scope. Or state the lower protection, or accept it with `outboxify check --update-baseline`. The result of a kill holds until the code changes, or `crash` passes.',
};

export const callInHold: CodeRule = {
  id: 'call-in-hold',
  title: 'An outside call runs while a write is uncommitted',
  severity: 'error',
  problem:
    'A scope holds a write, and this call does not wait for the commit. Whoever learns of the write from it may not find the row. On Node, that applies to calls and queries that nothing awaits, and to locks, files and child processes; in PHP, to every outside call. Or the call stands in a `transaction` that a patch has added.',
  solution:
    'Move the call out of the scope or the transaction. In a scope, you can also call `commitSoFar()` before it. Or accept it with `outboxify check --update-baseline`.',
};

export const unsafeScope: CodeRule = {
  id: 'unsafe-scope',
  title: 'A patch can do harm that the original code could not',
  severity: 'error',
  problem:
    'On Node, the scope stores a message before its write or beside its transaction, enters a limiter that other requests share, or delays a message for which its transaction waits. Or the explicit form was written where it does not fit, as beside a mock or a wrapper. On Symfony, a message waits for an unrelated flush, or the explicit form commits after a flush listener has called another system.',
  solution: 'Undo the rewrite and run it again. Or accept it with `outboxify check --update-baseline`.',
};

export const eventMisused: CodeRule = {
  id: 'event-misused',
  title: 'An outbox event is stored or sent in the wrong way',
  severity: 'error',
  problem:
    'Its `store` is not awaited, its `send` is missing or inside the transaction, its publish is not captured, or a query after the write does not use the handle of the transaction. Or a run can skip `send` without a `discard`, or `store` has other conditions than the publish had. Or it needs its row before the commit, and the service has `insertsAtCommit`. In PHP, a dispatch gets another instance than `store` did.',
  solution: 'Follow the message. Or accept it with `outboxify check --update-baseline`.',
};

export const protectionNotSure: CodeRule = {
  id: 'protection-not-sure',
  title: "A scope's protection could not be confirmed",
  severity: 'warning',
  problem:
    'Between its write and its publish, the scope waits for a call that the analysis cannot follow, or the scope could not be planned again.',
  solution:
    'Move the call after the publish, or declare it harmless if it tells nobody of the write. Or accept it with `outboxify check --update-baseline`.',
};

export const staleBaseline: CodeRule = {
  id: 'stale-baseline',
  title: 'The baseline accepts a dual write that is gone or has moved',
  severity: 'warning',
  problem: 'While the baseline still lists it, that dual write could return unnoticed.',
  solution: 'Run `outboxify check --update-baseline` and commit the file.',
};

export const ignoreUnused: CodeRule = {
  id: 'ignore-unused',
  title: 'An outboxify-ignore comment has no effect',
  severity: 'warning',
  problem:
    'The dual write that it has left is gone or rewritten, or the comment lacks its rule or its reason. It could excuse a later dual write by accident.',
  solution: 'Remove it, or write `// outboxify-ignore lost-event: <why>` above the handler or its publishing call.',
};

export const fileNotRead: CodeRule = {
  id: 'file-not-read',
  title: 'A file could not be read',
  severity: 'error',
  problem:
    "The file does not parse, for example because of conflict markers, or can't be opened, or the analysis of one of its functions failed. What it writes and publishes is unknown, so the check says nothing about it.",
  solution: 'Fix the file. If it is not your code, list it under `exclude` in `outboxify.json`.',
};

export const importNotRead: CodeRule = {
  id: 'import-not-read',
  title: 'An imported file is outside the scanned code',
  severity: 'warning',
  problem:
    'The import leads out of the project, or to a package of the workspace whose sources are not there. What that code writes and publishes is missing from the check.',
  solution: 'Run the check in a folder that has both. If a script makes or links the code, run that first.',
};

export const publishUnresolved: CodeRule = {
  id: 'publish-unresolved',
  title: 'A publish depends on code that was not analysed',
  severity: 'warning',
  problem:
    'The publish is next to an import that cannot be resolved, in a hook that is not modelled, or reached from skipped code. It may be a dual write.',
  solution: 'Make the missing code available to the scan, or review the publish by hand.',
};

export const ormNotSupported: CodeRule = {
  id: 'orm-not-supported',
  title: 'The project writes through an unsupported ORM',
  severity: 'warning',
  problem:
    'The project writes through an ORM or driver that outboxify does not read. A handler that saves through it and publishes is a dual write that no check sees.',
  solution: 'List the functions that write under `writers` in `outboxify.json`.',
};

export const poolNotJoined: CodeRule = {
  id: 'pool-not-joined',
  title: 'A service has scopes, and its pool is not joined',
  severity: 'warning',
  problem:
    'Without `joinPool`, a query inside `withOutbox` or `withInbox` joins the transaction only through `enlist`. Any other query commits by itself, misses the writes of the scope, and needs a second connection. Replicas have to be joined too. It is an error if `joinPool` is given MikroORM 7, which cannot be joined.',
  solution: 'Run `outboxify update --join --write`.',
};

export const runtimeEdited: CodeRule = {
  id: 'runtime-edited',
  title: "The runtime's files or settings have been edited",
  severity: 'warning',
  problem:
    'Rewrites rely on the runtime as it was written, and on settings that agree with `outboxify.json`. `update` refuses to replace an edited file of the runtime.',
  solution: 'Save what you need of the edit, then run `outboxify update --overwrite --write`.',
};

export const runtimeOutdated: CodeRule = {
  id: 'runtime-outdated',
  title: 'The runtime is from another version',
  severity: 'warning',
  problem:
    'Another version of outboxify wrote the generated code, or a file of it is missing. The service runs as before, but gets no new rewrite until it is updated.',
  solution: 'Run `outboxify update --write`.',
};

export const schemaNotNamed: CodeRule = {
  id: 'schema-not-named',
  title: 'A service with a schema for each tenant has unqualified outbox tables',
  severity: 'error',
  problem:
    "With a tenant's search path, the outbox and the inbox are not found, or a copy is found that no relay reads. It is a warning if the path still includes `public`.",
  solution: 'Set `tables.schema` in `outboxify.json` to the schema that has them, and run `outboxify update --write`.',
};

export const migrationNotRead: CodeRule = {
  id: 'migration-not-read',
  title: 'A migration of the outbox or inbox could not be read',
  severity: 'warning',
  problem:
    'A migration changes the table through a schema builder, through SQL that is built at run time, or by CREATE TABLE … AS, LIKE or a rename. The resulting table is unknown, so it is not checked.',
  solution: 'Check the database that the migrations build: `outboxify check --db <url>`.',
};

export const indexNotSure: CodeRule = {
  id: 'index-if-not-exists',
  title: 'IF NOT EXISTS can leave an INVALID index in place',
  severity: 'warning',
  problem:
    'An interrupted CREATE INDEX CONCURRENTLY leaves an INVALID index. The next attempt with IF NOT EXISTS finds the name, does nothing and succeeds, so the table has no usable index.',
  solution: 'Drop it first, in the same migration: `DROP INDEX CONCURRENTLY IF EXISTS <name>`.',
};

export const indexInTransaction: CodeRule = {
  id: 'index-in-transaction',
  title: 'A migration builds an index CONCURRENTLY inside a transaction',
  severity: 'error',
  problem:
    'PostgreSQL rejects CREATE INDEX CONCURRENTLY and DROP INDEX CONCURRENTLY in a transaction, and the migration tool opens one around this migration. The migration fails.',
  solution: 'Turn off the transaction for this migration, and move its other statements to another one.',
};

export const modelIndex: CodeRule = {
  id: 'model-index',
  title: "The ORM's schema lacks the outbox index",
  severity: 'error',
  problem:
    'The next migration that the ORM generates drops or replaces an index that its entities and schema files do not declare. The relay then reads and sorts the whole table.',
  solution:
    'Declare the index: `@Index(name, [status, occurredAt, availableAt])`, `@@index([status, occurredAt, availableAt])`, `index(name).on(t.status, t.occurredAt, t.availableAt)`.',
};

export const modelUnique: CodeRule = {
  id: 'model-unique',
  title: "The ORM's schema lacks the inbox's unique key",
  severity: 'error',
  problem:
    'If its entities and schema files do not declare the key on event and consumer, the next migration that the ORM generates drops it. Every duplicate is then processed.',
  solution: 'Declare event and consumer as the primary key, or as unique.',
};

export const confirmsOff: CodeRule = {
  id: 'confirms-off',
  title: 'A transport of Messenger has no publisher confirms',
  severity: 'warning',
  problem:
    'A send then returns before RabbitMQ has the message. During a memory alarm or on a dead connection, its row is marked as sent and the event is lost.',
  solution: 'Run `outboxify update --write`, and remove an empty `confirm_timeout` from the transport.',
};

export const missingRoute: CodeRule = {
  id: 'missing-route',
  title: 'A stored event has no route',
  severity: 'error',
  problem:
    'The code stores an event whose type has no route that the relay knows, or whose route does not allow its destination, so its rows are never sent. No baseline accepts this. It is a warning if the type is computed or its route is `unresolved`.',
  solution:
    'Add a route for the type: to `routes.ts`, to `routes/` for a captured message, or to `Routes/` in PHP. After adding a file to `routes/`, run `outboxify relay --write`.',
};

export const connectorMismatch: CodeRule = {
  id: 'connector-mismatch',
  title: "Debezium's connector would not send an event as the code does",
  severity: 'error',
  problem:
    'The connector sends every row that is stored. This one would get another topic, lose a header, or arrive although the code has deleted its row. No baseline accepts this. It is a warning for an entry of `routes.ts`, and for a subscriber that would get both copies without an inbox.',
  solution:
    'Delete the connector files and run `outboxify relay --cdc debezium --write`. If that is refused, change what it names, or use the relay.',
};

export const writeOutsideInbox: CodeRule = {
  id: 'write-outside-inbox',
  title: 'A subscriber writes outside its inbox',
  severity: 'error',
  problem:
    'A subscriber checks the inbox for a duplicate, but one of its writes comes before that, ignores the answer, or is in another transaction. A duplicate repeats that write, or a crash loses it. No baseline accepts this.',
  solution:
    'Move the write into `withInbox` or `handleOnce`, or after `isFirstDelivery` in the same transaction. If a second write is harmless, say so above it: `// outboxify-ignore write-outside-inbox: <why>`.',
};

export const inboxEarlyAck: CodeRule = {
  id: 'inbox-early-ack',
  title: 'An inbox delays messages that the broker has already forgotten',
  severity: 'warning',
  problem:
    'The messages of this subscriber are acknowledged before its work is done. They wait in memory for the inbox, so a restart loses more of them than without it.',
  solution:
    'Acknowledge after the work, or undo the inbox. If a duplicate is worse than a loss, accept it with `outboxify check --update-baseline`.',
};

export const missingClient: CodeRule = {
  id: 'missing-client',
  title: 'Recovery has no client for a route',
  severity: 'warning',
  problem:
    "No call of `recoverWith` offers the client that a route names, or the one of its queue, or nothing names the variable that its own connection needs, so the service cannot send that route's stored events. No baseline accepts this. A missing call is an error if the relay runs in the service.",
  solution:
    "Where the service makes the client, add `recoverWith('<name>', (send) => send(client))`. Or set the variable, and list it in a file such as `.env.example`.",
};

export const untriedVersion: CodeRule = {
  id: 'untried-version',
  title: 'A library has a major version that was never tried',
  severity: 'warning',
  problem:
    'The runtime relies on private members of data layers and broker clients. With another major version, it may fail at start-up or stop protecting events.',
  solution:
    'Update outboxify, and try a rewritten handler on real servers. Then accept it with `outboxify check --update-baseline`.',
};

export const codeRules: readonly CodeRule[] = [
  newDualWrite,
  stageRegression,
  protectionUntrue,
  callInHold,
  unsafeScope,
  eventMisused,
  protectionNotSure,
  staleBaseline,
  ignoreUnused,
  missingRoute,
  missingClient,
  confirmsOff,
  connectorMismatch,
  writeOutsideInbox,
  inboxEarlyAck,
  fileNotRead,
  importNotRead,
  publishUnresolved,
  ormNotSupported,
  poolNotJoined,
  runtimeEdited,
  runtimeOutdated,
  untriedVersion,
  schemaNotNamed,
  migrationNotRead,
  indexNotSure,
  indexInTransaction,
  modelIndex,
  modelUnique,
];
