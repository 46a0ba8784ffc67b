import type { RefusalCode } from '../../rewrite/engine/reasons.js';

/** The paragraphs that `explain` adds to a refusal: the cases that it covers, and the way out. */
export const refusalDetails: Readonly<Record<string, readonly string[]>> = {
  'lock-in-span': [
    'No answer accepts this. Take and release the lock around both the write and the publish, in the function that has the two; the rewrite then goes inside it. A PHP inbox wraps the whole handler, so its lock has to be in a middleware.',
    'In Node, these count as a release: a call named like `release` or `unlock`; a call of a function or handle that an awaited call returned; the removal of a key, flag or set entry that was taken exclusively; a change to state that a loop or a promise waits for; a write whose promise is kept in shared state; and the end of a `using` or a decorator that holds a lock. Any other release, or one more than twelve calls deep, gets at most the question `external`.',
    "In PHP, Symfony's Lock and Semaphore, `flock` and System V semaphores are released by their own call, `unset`, `= null`, `fclose`, or the end of the function that holds the variable. `pg_advisory_unlock` and `RELEASE_LOCK` count too. So does deleting a Redis or cache key that is named like a lock, whose class sets a key exclusively, or that is set to a flag before the write. A class named like a lock, mutex or semaphore releases in methods such as `release`, `unlock` or `leave`, in a call that takes a callback, and in its destructor. Helpers, `finally` blocks and the middleware of a synchronous command are followed. Other locks are not recognised.",
  ],
  'external-await': [
    'In the explicit form, only logs, pure declarations and exits that test local variables may stand between the write and the publish, since `send` has to follow the commit directly. A new transaction takes no read, second write or outside call, not even in a hook: it would hold the locks of the write, or wait for them. A publisher that waits before its send fits only as a stored call.',
  ],
  'helper-not-plain': [
    'The function implements an interface, other code may wrap it, or the tests may compare its arguments. Without `--form explicit`, the handler gets a scope, which changes no signature.',
  ],
  'query-unsupported': [
    "In Node, this covers TRUNCATE, a session setting with Prisma or without a joined pool, and a write to a capped or time series collection. Without a joined pool, or before `update`, it also covers mysql2's `prepare`, MongoDB's bulk builders, `client.bulkWrite` and `sql.file`. If the publish follows the handler's own MongoDB transaction, move it into that transaction.",
    'So it does a pool with `waitForConnections: false`, and Postgres.js 3 with `fetch_types: false` or a small `max_pipeline`.',
    "The explicit form opens no transaction around MikroORM's `flush`, beside Sequelize's `retry`, or on MySQL around more than one statement that can run again.",
    'In PHP, it covers TRUNCATE, `LOCK TABLES`, a `RESET` that a rollback would undo, and a `SET LOCAL` that would reach later queries.',
  ],
  'database-unsupported': [
    "This includes drivers without transactions, MongoDB through Prisma or MikroORM, and MikroORM's global entity manager.",
  ],
  'no-codemod': [
    'In PHP, it also means that the relay can replay no call of the client, as when the handler opens its own channel.',
  ],
  'by-name': ['The rewrite is refused if it is not clear which argument of the call is the message.'],
  'client-unknown': ['One route cannot name a client that differs by request or by subclass.'],
  hook: [
    'Without a joined pool, this covers a hook that publishes, a hook or validator that queries, and a Prisma extension that opens its own transaction. In PHP, it covers a hook whose message cannot join the flush that a bundle makes outside it, as when another listener or an outside call lies between the two.',
  ],
  'not-async': [
    'A function need not be async if it is a callback of `then` in a scope of one write, returns a promise chain, starts one that ends in a `catch`, or, with a joined pool, takes an error-first callback. The last kind has to write through `pool.query(sql, callback)` of pg or mysql2, or through `util.callbackify` in the same file. It has to begin each callback with `if (error) return callback(error)`, and call its own callback once on every path.',
  ],
  'mixed-transactions': [
    "For example, a write bypasses a caller's or a subscriber's transaction, or one that has locked rows of its table.",
  ],
  'transaction-handed-in': [
    'In Node, a subscriber runs in an ambient transaction. Without a joined pool, it also applies if only some callers pass a transaction in, or the explicit form cannot join an ambient one. In PHP, the handler leaves its flush to a caller, a middleware or a listener that has no transaction.',
  ],
  'transaction-shape': [
    'In Node, for example, the publish follows a transaction with an isolation level, and the explicit form does not apply. Nor does it if a test mocks that transaction. In PHP, a transaction begins or ends elsewhere or is left open, or the code closes the connection or inspects its transaction.',
  ],
  'several-data-sources': ["Kysely's `withSchema` beside another Kysely object counts too."],
  'catch-in-span': [
    "In Node, it applies without a joined pool if a write responds to a failure. If the publish follows the handler's own MongoDB transaction, move it into that transaction. In PHP, a `catch` goes on after a failed DBAL statement on PostgreSQL, or after the failed flush of what a message is about.",
  ],
  'publish-in-catch': [
    'It is refused where `keep` cannot commit it, as in Node without a joined pool.',
    'So is a publish that comes before a throw or a rollback of your own transaction. Publish it outside the transaction.',
  ],
  'publish-in-finally': [
    'In PHP, a scope of one write refuses it if a transaction is open around the `try`. With one transaction, it is refused where `keep` cannot commit it.',
  ],
  'publish-in-closure': [
    'In PHP, the message waits in a list until the request ends, or is dispatched by the handler of an event that is deferred past the scope.',
  ],
  'write-in-closure': ['It is refused if the scope can neither wait for the callback nor start it after the commit.'],
  'publish-result-used': [
    "For example, the code needs a job's result or the broker's message id, adds a BullMQ child job, or looks for the message with `getJob`. For outbox-only, such a call after the scope or in a caller counts too.",
  ],
  'publisher-does-more': ["In PHP, a port that swallows the broker's errors counts too."],
  'message-changed-behind': ['In PHP, this applies to a message that is dispatched after the current bus.'],
  'route-conflict': [
    'For example, one helper sends to one destination through two clients, or the name given to `--event` is taken.',
  ],
  'subscriber-result-used': ['For example, it answers a request, or SQS deletes the message depending on the result.'],
  'closure-unsafe': ['`include` and `func_get_args` count too.'],
  'syntax-error': ['In PHP, an error inside the body of another method does not count.'],
} satisfies Partial<Record<RefusalCode, readonly string[]>>;
