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
  title: 'A dual write that the baseline does not know',
  severity: 'error',
  problem:
    'A handler writes and publishes without one transaction over both, and it is not one of those that were accepted.',
  solution:
    'Store the event in the outbox: `outboxify rewrite <handler> --to dual-publish`. Or accept it with `outboxify check --update-baseline`.',
};

export const stageRegression: CodeRule = {
  id: 'stage-regression',
  title: 'A handler that stored its event does not store it any more',
  severity: 'error',
  problem:
    'The baseline knows the handler as dual-publish or outbox-only, and the code is legacy again or has a new gap: its event can be lost.',
  solution:
    'Restore the scope or the call of `store`. If the step back is intended, accept it with `outboxify check --update-baseline`.',
};

export const staleBaseline: CodeRule = {
  id: 'stale-baseline',
  title: 'The baseline accepts a dual write that is gone or has moved',
  severity: 'warning',
  problem:
    'A dual write of the baseline is fixed, has gone, or is in another file now. As long as the baseline accepts it, it could come back unseen.',
  solution: 'Run `outboxify check --update-baseline` and commit the file.',
};

export const fileNotRead: CodeRule = {
  id: 'file-not-read',
  title: 'A file that could not be read',
  severity: 'error',
  problem:
    "The file does not parse, as with the marks of a merge conflict, or can't be opened, or the analysis of one of its functions failed. What it writes and publishes is unknown, so the check says nothing about it.",
  solution: 'Fix the file. If it is not your code, list it under `exclude` in `outboxify.json`.',
};

export const importNotRead: CodeRule = {
  id: 'import-not-read',
  title: 'An import of code that is out of reach',
  severity: 'warning',
  problem:
    'The import leads out of the project, or to a package of the workspace whose sources are not there. What that code writes and publishes is missing from the check.',
  solution: 'Run the check in a folder that holds both. If a script makes or links the code, run that first.',
};

export const publishUnresolved: CodeRule = {
  id: 'publish-unresolved',
  title: 'A publish that depends on code that was not analysed',
  severity: 'warning',
  problem:
    'The publish is next to an import that cannot be resolved, in a hook that is not modelled, or reached from skipped code. It may be a dual write.',
  solution: 'Make the missing code available to the scan, or review the publish by hand.',
};

export const ormNotSupported: CodeRule = {
  id: 'orm-not-supported',
  title: 'Writes through an ORM that is not read',
  severity: 'warning',
  problem:
    'The project writes through an ORM or driver that outboxify does not read. A handler that saves through it and publishes is a dual write that no check sees.',
  solution:
    'Name the functions that write under `writers` in `outboxify.json`: what they write counts then, and this warning goes.',
};

export const poolNotJoined: CodeRule = {
  id: 'pool-not-joined',
  title: 'A service has scopes, and its pool is not joined',
  severity: 'warning',
  problem:
    'Without `joinPool`, a query below `withOutbox` or `withInbox` takes part only through `enlist`. Any other query commits by itself, misses the writes of the scope, and needs a second connection. Replicas have to be joined too.',
  solution: 'Run `outboxify update --join --write`.',
};

export const runtimeEdited: CodeRule = {
  id: 'runtime-edited',
  title: 'A file of the run time has been edited',
  severity: 'warning',
  problem: 'Rewrites rely on the run time as it was written, and `update` refuses to replace an edited file.',
  solution: 'Save what you need of the edit, then run `outboxify update --overwrite --write`.',
};

export const runtimeOutdated: CodeRule = {
  id: 'runtime-outdated',
  title: 'The run time is not that of this version',
  severity: 'warning',
  problem:
    'The copy lacks a file, or another version of outboxify wrote it. It may lack fixes, and features that rewrites need.',
  solution: 'Run `outboxify update --write`.',
};

export const schemaNotNamed: CodeRule = {
  id: 'schema-not-named',
  title: 'A service has a schema for each tenant, and its tables are named without one',
  severity: 'error',
  problem:
    "With a tenant's search path, the outbox and the inbox are not found, or a copy is found that no relay reads. It is a warning if the path still includes `public`.",
  solution:
    'Set `tables.schema` in `outboxify.json` to the schema that holds them, and run `outboxify update --write`.',
};

export const migrationNotRead: CodeRule = {
  id: 'migration-not-read',
  title: 'A migration of the tables that could not be read',
  severity: 'warning',
  problem:
    'A migration changes the outbox or inbox by a builder of its tool, by SQL that is put together at run time, or by a statement whose result is not followed (CREATE TABLE … AS, LIKE, a rename). What the table is like after it is not known, so the check of the migrations says nothing about it.',
  solution: 'Check the database that the migrations build: `outboxify check --db <url>`.',
};

export const indexNotSure: CodeRule = {
  id: 'index-if-not-exists',
  title: 'An index is taken for made where a broken one has its name',
  severity: 'warning',
  problem:
    'A CREATE INDEX CONCURRENTLY that is broken off leaves an INVALID index. The next attempt with IF NOT EXISTS finds its name taken, does nothing and succeeds, and the table is read without an index.',
  solution: 'Drop it first, in the same migration: `DROP INDEX CONCURRENTLY IF EXISTS <name>`.',
};

export const indexInTransaction: CodeRule = {
  id: 'index-in-transaction',
  title: 'An index is to be made CONCURRENTLY in a transaction',
  severity: 'error',
  problem:
    'PostgreSQL refuses CREATE INDEX CONCURRENTLY and DROP INDEX CONCURRENTLY in a transaction, and the migration tool opens one around this migration: it fails, and the index is not made.',
  solution: 'Turn the transaction of this migration off by the switch of its tool, and leave nothing else in it.',
};

export const modelIndex: CodeRule = {
  id: 'model-index',
  title: 'The schema of the ORM lacks the index of the outbox',
  severity: 'error',
  problem:
    'An ORM takes what its entities and schema files declare for the truth: an index of the database that they do not declare is dropped by the next migration that it generates, and one with other columns is made in its place. The relay then reads and sorts the whole table.',
  solution:
    'Declare the index: `@Index(name, [status, occurredAt, availableAt])`, `@@index([status, occurredAt, availableAt])`, `index(name).on(t.status, t.occurredAt, t.availableAt)`.',
};

export const modelUnique: CodeRule = {
  id: 'model-unique',
  title: 'The schema of the ORM lacks the key of the inbox',
  severity: 'error',
  problem:
    'An ORM takes what its entities and schema files declare for the truth. Where they do not declare the key on event and consumer, the next migration that it generates takes it away, and every duplicate is processed.',
  solution: 'Declare the two as the primary key, or as unique.',
};

export const missingRoute: CodeRule = {
  id: 'missing-route',
  title: 'A stored event has no route',
  severity: 'error',
  problem:
    'The code stores an event whose type has no route that the relay knows, so its rows stay pending. No baseline accepts this. It is a warning if the type is computed or its route is `unresolved`.',
  solution:
    'Add a route for the type: to `routes.ts`, to `routes/` for a captured message, or to `Routes/` in PHP. After adding a file to `routes/`, run `outboxify relay --write`.',
};

export const writeOutsideInbox: CodeRule = {
  id: 'write-outside-inbox',
  title: 'A subscriber writes outside its inbox',
  severity: 'error',
  problem:
    'A subscriber asks the inbox, but one of its writes comes before that, ignores the answer, or is in another transaction. A duplicate repeats that write, or a crash loses it. No baseline accepts this.',
  solution:
    'Move the write into `withInbox` or `handleOnce`, or after `isFirstDelivery` in the same transaction. If repeating it is harmless, say so above it: `// outboxify-ignore write-outside-inbox: <why>`.',
};

export const codeRules: readonly CodeRule[] = [
  newDualWrite,
  stageRegression,
  staleBaseline,
  missingRoute,
  writeOutsideInbox,
  fileNotRead,
  importNotRead,
  publishUnresolved,
  ormNotSupported,
  poolNotJoined,
  runtimeEdited,
  runtimeOutdated,
  schemaNotNamed,
  migrationNotRead,
  indexNotSure,
  indexInTransaction,
  modelIndex,
  modelUnique,
];
