/** The paragraphs that `explain` adds to a kind of question: when it is asked, and what each choice costs. */
export const questionDetails: Readonly<Record<string, readonly string[]>> = {
  external: [
    'With `after`, a rollback or a crash skips the call, and the relay does not wait for it. With `inside`, a crash undoes the write but not the call, so a retry makes it again. With `commit-before`, the event commits only with the writes after the call. One answer about a call in a shared function serves every handler that reaches it.',
    '`after` is not offered for a call in a `finally`. `inside` is not offered for a call that records progress, such as `updateData` of a job. `commit-before` is offered only if a write and then a publish follow the call, and in Node it needs a joined pool.',
    'In a subscriber, `commit-before` is not offered if the work acknowledges the message, or if a `catch` could take the error of `commitSoFar` and go on to an external call. Nor is it offered if a second delivery could skip the rest of the work, as with `if (!claimed) return`: that delivery would record the message as processed, and the rest would never run. Avoid these shapes when you edit such a subscriber.',
    'If a read of a cache decides whether the call runs or which keys it clears, as in `if (await cache.get(key)) await cache.del(key)`, one answer moves both. Otherwise another request could cache the old row between the read and the commit. Reads are recognised by names such as `get`, `exists` and `keys`, and followed through variables, loops, `&&` and early exits. `after` is not offered if the moved block would contain a query, a publish, a `throw` or an unrelated call, or would change a variable outside it.',
    'In PHP, the question covers HTTP, mail, files, cache invalidation, `sleep` and unknown packages, and calls with only one choice share a question. Calls are recognised by class and method, so read the patch for others, such as one behind a callable. A call is not moved after the commit if its result is used, if a `catch` or a redelivery handles its failure, or if the scope goes on to write, change an object, read the cleared cache or make another external call.',
  ],
  database: [
    'Answer `yes` if the queries use the joined pool, or in PHP the default connection. For a library, all applications that run it must use one database. With a database for each tenant, each needs the tables and a relay.',
    'In Node, a rewrite is not blocked merely because the source does not show its pool: the pull request lists that under "Deploy first". The question is asked for a subscriber, and where the source points to another pool.',
  ],
  connection: [
    'This question does not block a rewrite. By default (`own`) the route gets its own connection: `relay` names the variable for its address, and the relay does not start without it. `default` shares the usual connection.',
  ],
  gap: [
    'Beside an awaited outside call, these leave a gap: a write that nothing awaits, a second message that needs the result of the first, a serializable transaction, and a query in `Promise.race`. So does an ORM hook that publishes after the commit. A hook that a package registers by itself is not seen.',
    'In Node, so do a `catch`, retry or writing `finally` around the write, which a failed commit would miss; a released lock, a shared limiter or a change to shared state in between; a publish after your own MongoDB transaction, or after a read that follows one of Prisma; and `aggregate`, or `find` on the written collection. Publishing inside your transaction closes the gap after it.',
    "In PHP, so do a query that calls a function or reads `now()`, a count or search in the written table, a dispatch before the flush that may report a failure, and the `postFlush` listeners of FOSElasticaBundle, TypesenseBundle, SolrBundle, Turbo's `#[Broadcast]` and API Platform's cache invalidation or Mercure.",
    '`harmless` covers the outside calls of that function, but no write, publish or callback. Node still commits early if such a call takes long. In PHP, the write stays uncommitted for as long as it takes, so prefer `publish-first` for a call over the network.',
    '`publish-first` is offered if the call and the publish are statements of one block, with no write, `return` or `throw` between them, and nothing that may change the message. `after-flush` drops the message if its flush fails, and lets other messages overtake it.',
    'The answers also work unasked, for a handler whose protection is `conditional`. To change an answer, undo the rewrite and run it again.',
  ],
  'early-ack': [
    "With Nest's RabbitMQ transport or amqplib, set `noAck: false` and a prefetch limit; every subscriber of that server then has to acknowledge. With node-rdkafka, set `enable.auto.commit` to false. With Service Bus, use `peekLock`. Core NATS, Redis pub/sub, MQTT and TCP keep no message, so move to a queue or a stream. A custom strategy of Nest is not judged.",
    'Acknowledge after the work, and run `inbox` again: nothing is asked then, and a restart loses nothing. Answer `accept-loss` only if the broker cannot do that, and a duplicate is worse than a lost message.',
  ],
  'event-id': [
    'Answer `yes` if the field identifies the message, and otherwise rename it first. In Node, `inbox` asks if the subscriber mentions the field, but not if only a function that it calls does. It also asks if a subscriber without an inbox spreads an object into several messages for this one.',
  ],
  subscriptions: [
    'This happens with a loop, a factory or a base class. Answer `yes` if each event reaches only one of the subscriptions. Otherwise give each its own function.',
  ],
  entry: [
    'Answer `yes` if recovery or the relay may replay the call, with all that the question lists. Each replay makes its writes again, also each attempt during an outage. Take most care if it removes something: a late run could undo a later request.',
    'A call is not offered if it needs a request, a tenant, a transaction, a function or a connected client, which a restarted process lacks. Nor is it if the function reads an async context, returns before its send begins, waits for its job, or writes in the transaction of the handler.',
    'A listener is stored by moving its work into a function, so that a replay runs no other listener. It is not offered if it changes something and sends only under a condition.',
    'The row has all arguments, so pass no secret that the function does not need. It is replayed by the code that is deployed then, so let rows drain before you change the parameters or their classes.',
  ],
  loader: ['Answer `yes` if each request has its own loader.'],
  callback: ['Answer `yes` if the function only calls its callback and waits for it.'],
  'request-context': ['Answer `yes` if the code always runs in a RequestContext or on a fork.'],
  extension: ['Answer `yes` if these queries use another client.'],
  'http-driver': ['Answer `yes` if these queries use another driver.'],
  'single-connection': ['Answer `yes` if these queries use another client.'],
  'kysely-object': ['Answer `yes` if all queries start from one Kysely object.'],
  model: ['Answer `yes` if it is a Sequelize or Mongoose model, or a MongoDB collection.'],
  collection: ['Answer `yes` if the collection is neither.'],
  visibility: [
    'It is asked if a later read counts the written table, or searches it and does more than return or log the rows. In PHP, it is asked if a read counts the table or a collection of its entities, calls `findBy`, or searches after an insert; in a `postFlush` listener, for every read that is not by id.',
  ],
  isolation: ['READ COMMITTED needs the binlog format ROW or MIXED.'],
  effect: [
    'With `record-after`, a crash can repeat the effect. With `record-before` (Node only), a crash can lose it. `idempotent` marks the subscriber as safe to run twice, and adds no inbox.',
  ],
  'other-database': [
    'With `yes`, the write stays outside the transaction and gets an `outboxify-ignore` comment. After a crash, it can run twice.',
  ],
  retry: ['Answer `yes` if a retry makes every write of the first attempt.'],
  swallowed: ['`roll-back` undoes those writes, and the message does not come again. `keep` commits them.'],
  throw: [
    '`roll-back` undoes the write. `keep` commits the work so far, which can leave a write without its event, as today. The question also covers assertions, a write that bypasses its transaction, and in PHP a write in a `finally`.',
  ],
  failure: ['With `roll-back`, the error fails the handler. `keep` commits the write without its event.'],
  order: [
    'It is asked if that write is the first one, or appears to record the send. Otherwise the rewrite only adds a note.',
  ],
  duplicates: [
    'No inbox can recognise the copy of a queued mail, or of a message that is sent without Messenger. Answer `yes` if its consumers tolerate duplicates.',
  ],
  'sns-structure': ['Answer `yes` if every subscriber that must drop duplicates gets a JSON object.'],
  consumer: [
    'Only a project that was set up before 0.13.0 sends its `EventIdStamp`. Answer `yes` if all consumers have that class.',
  ],
  'integration-event': ['Answer `yes` if middleware, serializers and other applications are ready for the new class.'],
  'replica-set': [
    'This question does not block a rewrite. The pull request lists it under "Deploy first" unless the source or a Compose file shows a replica set, and `check --db` tests it.',
  ],
  commit: ['Answer `throw` if a caller handles that error. It is not asked if the error can be passed to `next`.'],
  closed: [
    'Answer `yes` if the `catch` or `finally`, here or in a caller, can do without the entity manager. `keep` commits the work so far and leaves the manager open.',
  ],
  deadlock: [
    'So do calls that insert the same unique values in opposite order, and on MySQL calls that insert a child and then update its parent, or update a row after `INSERT IGNORE`. In Node, a scope that only queries and publishes gets `retry: true` instead of the question.',
  ],
  'table-lock': ['This applies to `LOCK TABLE` and `REFRESH MATERIALIZED VIEW` on PostgreSQL.'],
  batch: ['`one-transaction` commits all batches together. `each-batch` calls `commitSoFar()` after each.'],
  client: [
    'Answer `by-hand` if every request uses the same client, and fill in `findClient` in the route. With BullMQ Pro, change the queue class of the relay.',
  ],
  result: [
    'With `stand-in`, the caller of a publish gets a placeholder for the answer of the broker. With `none`, a duplicate returns `undefined`, and a type assertion keeps the declared type.',
  ],
  unawaited: [
    'With `wait`, the handler waits for it. One answer about a shared function serves every handler that reaches it.',
  ],
  background: [
    'The outbox does not protect the writes and messages of that work. One answer about a shared function serves every handler that reaches it.',
  ],
  'hook-publish': ['The hook remains a finding.'],
  time: [
    'It is asked if the scope inserts twice into a table with such a time, and the source orders that table by a time. Otherwise the rewrite only adds a note.',
  ],
  tests: ['Answer `by-hand` if you will adapt the test.'],
};
