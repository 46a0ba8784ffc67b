// Rules for calls whose target cannot be resolved.
import { byPattern, byWords } from '../../core/heuristic.js';

/** A cache, logger, metric or list of listeners is neither a database nor a bus. */
export const CACHE_OR_LOGGER = byPattern('cache-or-logger', /cach|logger|metric|listeners?$/i);

/** A variable such as `process` or `socket` belongs to the platform, not to the project. */
export const GLOBAL_OBJECT = byWords('global-object', [
  'process',
  'console',
  'window',
  'document',
  'socket',
  'Promise',
  'Object',
  'Array',
  'JSON',
  'Math',
  'Reflect',
  'localStorage',
  'sessionStorage',
  'navigator',
]);

/** A method such as `save` or `delete` changes stored data. */
export const WRITE_METHOD = byPattern(
  'write-method',
  /^(?:find(?:One|ById)And|save|insert|update|upsert|delete|remove|create(?!.*(?:stream|hash|hmac|server|element|client|connection|url)$)|persist|soft|restore|replace(?!all)|bulk|archive|destroy|truncate|increment(?!s)|decrement)/i,
);

/** A method such as `store` or `mark` may change stored data if it belongs to the project. */
export const PROJECT_WRITE_METHOD = byPattern(
  'project-write-method',
  /^(?:store|add|put|append|mark|set|merge|execute|query|flush|commit|register|record|\[Symbol\.asyncDispose)/i,
);

/** A method such as `save` that takes a callback may change stored data. */
export const CALLBACK_WRITE_METHOD = byPattern(
  'callback-write-method',
  /^(?:save|insert|update|upsert|remove|destroy)$/,
);

/** A method such as `query` or `run` executes the SQL that it is given. */
export const SQL_METHOD = byPattern(
  'sql-method',
  /^(?:query|execute|exec|run|raw|unsafe|none|any|one|many|all|first)/i,
);

/** A method such as `sql` in `db.sql('close_order')` runs a statement that is kept elsewhere. */
export const NAMED_QUERY_METHOD = byPattern('named-query-method', /^(?:sql|query|execute)$/);

/** An object called `db` or `database` runs statements. */
export const DATABASE_OBJECT = byPattern('database-object', /^(?:db|database)$/);

/** A method such as `publish` or `emit` may publish. */
export const PUBLISH_METHOD = byPattern('publish-method', /^(?:publish|emit|dispatch|produce)/i);

/** An object such as `orderRepository` stores data. */
export const REPOSITORY_OBJECT = byPattern('repository-object', /Repositor(?:y|ies)|^repositor(?:y|ies)$|(?:Dao|DAO)$/);

/** Each member of an object such as `db` or `models` stores data: `db.orders.create(order)`. */
export const REPOSITORY_GROUP = byPattern(
  'repository-group',
  /^(?:dataAccess|repositories|daos|models|orm|db|database|waterline)$/,
);

/** A variable such as `tx` is the handle of a transaction. */
export const TRANSACTION_VARIABLE = byPattern(
  'transaction-variable',
  /^(?:tx|trx|txn|transaction(?:al)?(?:Entity)?Manager)$/,
);

/** A method such as `publishOrderEvent` publishes, whatever it is called on. */
export const PUBLISH_EVENT_METHOD = byPattern('publish-event-method', /^(?:publish|produce)\w*Events?$/);

/** An object such as `eventBus` or `appEvents` is a bus. */
export const BUS_OBJECT = byPattern(
  'bus-object',
  /^(?:events|event(?:Bus|Emitter|Dispatcher)|bus|emitter)$|(?:Events|Bus|Emitter|EventDispatcher)$/,
);

/** An object such as `io` or `socket` emits only to browsers. */
export const SOCKET_OBJECT = byPattern('socket-object', /^(?:io|broadcast)$|sockets?$/i);

/** An object such as `pool` or `knex` is a connection. */
export const CONNECTION_OBJECT = byPattern(
  'connection-object',
  /^(?:db|database|knex|pool|conn|connection|client|(?:app)?dataSource)$|(?:Knex|Pool|Connection|DataSource)$/i,
);

/** `destroy()` without arguments closes a connection and deletes no row. */
export const CLOSING_METHOD = byPattern('closing-method', /^destroy/);

/** An object such as `dataAccess` has only repositories as members. */
export const DATA_ACCESS_OBJECT = byPattern('data-access-object', /^(?:dataAccess|repositories|daos)$/);

/** A name such as `get` or `run` is too common to suggest a function of the project. */
export const COMMON_METHOD = byPattern(
  'common-method',
  /^(?:get|find|send|json|status|end|run|exec|start|stop|close|connect|init|handle|process|post|patch|check|request|call|next|resolve|all|map|write|read|list|validate|verify)$/,
);

/** A method such as `where` returns the query that it is called on. */
export const QUERY_CONDITION_METHOD = byPattern('query-condition-method', /^(?:and|or)?where(?:In|Not)?$/i);

/** A method such as `findById` returns a row that can be saved again. */
export const ROW_RETURNING_METHOD = byPattern(
  'row-returning-method',
  /^(?:find|get|load|fetch|create|insert|new|model|collection|table)(?![a-z])/,
);

/** A method such as `afterCommit` runs its callback after the commit. */
export const AFTER_COMMIT_METHOD = byPattern('after-commit-method', /^(?:after|on)(?:Transaction)?Commit$/);

/** A list such as `postCommitCallbacks` is run after the commit. */
export const AFTER_COMMIT_LIST = byPattern('after-commit-list', /(?:after|post|on)_?commit/i);

/** A method such as `resolve` may ask a dependency injection container. */
export const CONTAINER_METHOD = byPattern('container-method', /^(?:get|resolve|inject|make)/);
