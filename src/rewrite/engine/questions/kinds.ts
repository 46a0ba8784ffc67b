/**
 * The catalogue of all kinds of question that a rewrite can ask. A question's id begins with its kind, as in
 * `gap:src/orders.ts:place`. `outboxify explain <kind>` prints the entry, and a list of risks is sorted in this order.
 */

/** What `explain <kind>` says about the questions whose ids begin with that word. */
export interface QuestionKind {
  /** Every value that a question of this kind can offer. */
  readonly choices: readonly string[];
  readonly about: string;
  /** Lines of code that raise it. */
  readonly example: readonly string[];
}

/** Worst first: lost or wrong data, then duplicates, then failed requests, then changes in timing. */
export const questionKinds: ReadonlyMap<string, QuestionKind> = new Map(
  Object.entries({
    gap: {
      choices: ['as-is', 'harmless', 'publish-first', 'after-flush', 'close', 'only-reads'],
      about:
        "A call between the last write and the publish reaches outside the process, so the write has to commit before it. 'as-is' keeps that order: a crash during the call loses the event, as today. 'harmless' declares, for the whole project, that nobody can tell whether the write had committed when that function ran; 'only-reads' is another name for it. 'publish-first' moves the publish before the call. In PHP, 'after-flush' lets a message that precedes its write wait for that write. 'close' makes one transaction, and asks where each such call belongs.",
      example: ['await orders.insert(order);', 'await payments.charge(order);', "await queue.add('placed', order);"],
    },
    external: {
      choices: ['after', 'inside', 'commit-before', 'harmless'],
      about:
        "A call between a write and its publish reaches outside the process, where a rollback cannot undo it. 'after' runs it after the commit. 'inside' leaves it in the transaction, which keeps its rows locked meanwhile. 'commit-before' commits the earlier writes first, as the original code does. In an inbox on Node, 'harmless' leaves it where it is, and is kept for that function in the whole project.",
      example: [
        'await orders.insert(order);',
        'await payments.charge(order); // A retry after a rollback charges again.',
        "await queue.add('placed', order);",
      ],
    },
    database: {
      choices: ['yes'],
      about:
        'The service has several databases or pools, and only writes to that of the outbox commit with their event.',
      example: [
        "await reportsDb('totals').insert(row); // Is this the outbox's pool?",
        "await queue.add('counted', row);",
      ],
    },
    connection: {
      choices: ['own', 'default'],
      about: 'The service has several connections to one kind of broker, and the relay has to use the right one.',
      example: ["new Queue('mail', { connection: mailRedis });", "new Queue('video', { connection: videoRedis });"],
    },
    'early-ack': {
      choices: ['accept-loss'],
      about:
        'The broker forgets a message before its work is done. An inbox delays that work, so a restart loses more messages than without it.',
      example: [
        'channel.consume(queue, handle, { noAck: true }); // A message that waits for the inbox is only in memory.',
      ],
    },
    'event-id': {
      choices: ['yes'],
      about:
        "If a message carries no id outside its body, such as in a header, the inbox uses its field 'eventId' as the id.",
      example: ["await queue.add('booked', { eventId: concert.id }); // A second booking would be skipped."],
    },
    subscriptions: {
      choices: ['yes'],
      about: 'Several subscriptions, or all replicas, get the same message and share one name in the inbox.',
      example: ['for (const name of queues) channel.consume(name, handle); // Only the first gets a common event.'],
    },
    entry: {
      choices: ['yes', 'no'],
      about: 'The call of your own publisher is stored in place of its message, so it can run twice, and late.',
      example: ['async publish(event) { this.buffer.push(event); } // The broker does not have it yet.'],
    },
    package: {
      choices: ['yes'],
      about: 'The publish is inside a package that no adapter knows. A resend would replay the call.',
      example: ["await companyBus.publish('placed', order);"],
    },
    skip: {
      choices: ['as-today'],
      about: 'The code skips its publish while the client is not connected, so no event is stored either.',
      example: ['if (!channel) return;', "channel.publish('orders', 'placed', body);"],
    },
    loader: {
      choices: ['yes'],
      about: 'A loader that requests share would run the queries of one in the transaction of another.',
      example: ['await orders.insert(order);', 'const user = await userLoader.load(order.userId);'],
    },
    callback: {
      choices: ['yes'],
      about: 'A function whose source cannot be read runs a callback that queries or publishes.',
      example: ["await guard(() => orders.insert(order)); // Does 'guard' hold a lock?"],
    },
    'request-context': {
      choices: ['yes'],
      about: "MikroORM's global entity manager would bring the changes of other requests into the transaction.",
      example: ['MikroORM.init({ allowGlobalContext: true });'],
    },
    extension: {
      choices: ['yes'],
      about: 'An extended Prisma client runs each query in a transaction of its own.',
      example: [
        'prisma.$extends({ query: { $allOperations: ({ args, query }) => prisma.$transaction([query(args)]) } });',
      ],
    },
    'kysely-object': {
      choices: ['yes'],
      about: 'Without a joined pool, queries on a second Kysely object stay outside the transaction.',
      example: ["const billing = db.withSchema('billing');"],
    },
    model: {
      choices: ['yes', 'no'],
      about: 'The type of an object is not known, and its method could be a query.',
      example: ['await models[name].update(values, { where: { id } });'],
    },
    visibility: {
      choices: ['miss'],
      about:
        'A check after a write no longer sees what concurrent calls have written but not committed. In an inbox, nobody sees the progress that a long job saves.',
      example: [
        'await seats.insert({ showId });',
        'if ((await seats.countBy({ showId })) > limit) await cancel(); // Two calls can both pass.',
      ],
    },
    isolation: {
      choices: ['read-committed'],
      about: "On MySQL, the scope needs READ COMMITTED, which then also applies to the code's own transaction.",
      example: [
        'await db.transaction(reserve); // It loses its snapshot.',
        'while (!(await isConfirmed(id))) await pause();',
      ],
    },
    effect: {
      choices: ['record-after', 'record-before', 'idempotent'],
      about: 'A subscriber writes nothing to the database, so its effect cannot commit with the inbox record.',
      example: ["new Worker('mail', (job) => mailer.send(job.data));"],
    },
    'other-database': {
      choices: ['yes'],
      about: 'A subscriber writes to a second database, which cannot commit with the inbox record.',
      example: ['await orders.insert(order);', "await archiveDb('orders').insert(order); // A retry repeats it."],
    },
    retry: {
      choices: ['yes'],
      about: 'A job treats a retry differently, although the writes of its first attempt are now rolled back.',
      example: ['if (job.attemptsMade === 0) await runs.insert(run);'],
    },
    swallowed: {
      choices: ['roll-back', 'keep'],
      about: 'A subscriber catches an error after some of its writes, and the message counts as processed.',
      example: ['try { await reserve(); await bill(); } catch (error) { log(error); }'],
    },
    throw: {
      choices: ['roll-back', 'keep'],
      about: 'The code throws after a write. Today that write stays committed, but a transaction would roll it back.',
      example: [
        'await attempts.insert(attempt);',
        "if (!isValid) throw new Error('Denied'); // A rollback forgets the attempt.",
      ],
    },
    failure: {
      choices: ['roll-back', 'keep'],
      about: 'A caught error skips the publish, or ends a transaction that has no savepoints.',
      example: ['try { await save(); await enrich(); await publish(); } catch (error) { log(error); }'],
    },
    send: {
      choices: ['go-on'],
      about: "Messages are sent after the commit, so a 'catch' in the scope no longer sees a failed send.",
      example: ["try { await queue.add('placed', order); } catch { await orders.delete(order.id); }"],
    },
    order: {
      choices: ['commit-first'],
      about: 'A write that waits for the broker today will commit before the message is sent.',
      example: ["await queue.add('remind', user);", 'await users.update(user.id, { isReminderSent: true });'],
    },
    duplicates: {
      choices: ['yes'],
      about: 'Consumers can get a message twice after a crash, and do while a relay repeats it.',
      example: ['$this->producer->publish($body); // No stamp carries an id.'],
    },
    repeat: {
      choices: ['yes'],
      about: 'The outbox has no publisher for a client, so a resend would replay its call.',
      example: ["await inngest.send({ name: 'order/placed', data });"],
    },
    'sns-structure': {
      choices: ['yes'],
      about:
        'The message has a separate text for each protocol, which SNS delivers without attributes. Only a text that is a JSON object can carry the event id.',
      example: ["new PublishCommand({ TopicArn, MessageStructure: 'json', Message });"],
    },
    removal: {
      choices: ['yes'],
      about: 'The code removes a job that a resend may add again afterwards.',
      example: ['await queue.remove(jobId);', "await queue.add('remind', data, { jobId });"],
    },
    consumer: {
      choices: ['yes'],
      about: 'Messenger in another service rejects a message with a stamp whose class it lacks.',
      example: ['$this->bus->dispatch(new OrderPlaced($id)); // No handler in this service.'],
    },
    'integration-event': {
      choices: ['yes'],
      about: 'Code that looks for the class of a message gets the integration event in its place.',
      example: ['if ($envelope->getMessage() instanceof OrderPlaced) { $this->audit($envelope); }'],
    },
    entity: {
      choices: ['store'],
      about: 'A message contains an entity, which the outbox would store with its loaded relations.',
      example: ['$this->bus->dispatch(new OrderPlaced($order));'],
    },
    'replica-set': {
      choices: ['yes'],
      about: 'MongoDB has transactions only in a replica set or a sharded cluster.',
      example: ['mongoose.connect(process.env.MONGO_URL); // A standalone server fails every scope.'],
    },
    'http-driver': {
      choices: ['yes'],
      about: 'The service has a database driver without transactions.',
      example: ["import { drizzle } from 'drizzle-orm/neon-http';"],
    },
    'single-connection': {
      choices: ['yes'],
      about: 'The service has a client with one connection, which all requests share.',
      example: ['const db = drizzle(new Client());'],
    },
    collection: {
      choices: ['yes'],
      about: 'MongoDB allows no write to a capped or time series collection in a transaction.',
      example: ['new Schema(fields, { capped: 4096 });'],
    },
    commit: {
      choices: ['throw'],
      about: "A 'catch' handles every failed write today, but a failed commit will be thrown outside it.",
      example: ['setInterval(async () => { try { await save(); } catch {} await publish(); }, 1000);'],
    },
    closed: {
      choices: ['yes', 'keep'],
      about: "After a rollback Doctrine's entity manager is closed, and the code goes on using it.",
      example: ['try { $this->place($order); } catch (\\Throwable) { $this->entityManager->flush(); }'],
    },
    conflict: {
      choices: ['fail'],
      about: 'In a MongoDB transaction, the second writer of a document fails instead of waiting.',
      example: ['await Order.create(order);', 'await Stock.updateOne({ sku }, { $inc: { left: -1 } });'],
    },
    deadlock: {
      choices: ['fail'],
      about: 'Rows stay locked until the commit, so calls that take them in opposite order deadlock.',
      example: [
        'await accounts.update(from, debit);',
        "await accounts.update(to, credit); // Another call goes from 'to' to 'from'.",
      ],
    },
    hook: {
      choices: ['before-commit'],
      about: 'An ORM hook notifies another system of a write that has not committed yet.',
      example: ['Order.afterCreate((order) => search.index(order));'],
    },
    cache: {
      choices: ['before-commit'],
      about:
        "A cache in memory changes before the commit, so another request can fill it with the old row. Doctrine's second-level cache gets the new row before the commit.",
      example: ['await users.update(id, values);', 'cachedUsers.delete(id);'],
    },
    'table-lock': {
      choices: ['hold'],
      about: 'A lock on a whole table will last until the commit.',
      example: ["await db.raw('REFRESH MATERIALIZED VIEW totals');"],
    },
    batch: {
      choices: ['one-transaction', 'each-batch'],
      about:
        'A loop flushes in batches that commit separately today. In one transaction, they would all commit at the end.',
      example: ['foreach ($rows as $i => $row) { if ($i % 100 === 0) { $this->entityManager->flush(); } }'],
    },
    client: {
      choices: ['by-hand'],
      about: 'A resend cannot find the client whose call it has to replay.',
      example: ["await clientFor(request).emit('placed', order);"],
    },
    result: {
      choices: ['stand-in', 'none'],
      about:
        "The code uses a result that will not be available: the broker's answer before the commit, or that of a skipped duplicate.",
      example: ["return await queue.add('export', data);"],
    },
    confirm: {
      choices: ['go-on'],
      about: 'The code waits for a confirmation that the broker gives only after the commit.',
      example: ["channel.publish('orders', 'placed', body, {}, (error) => done(error));"],
    },
    'send-mode': {
      choices: ['log', 'throw', 'background'],
      about:
        'Paths that publish the same message handle a failed send differently, but a scope has one setting for all.',
      example: ['if (isUrgent) await notify(order);', 'else notify(order).catch(log);'],
    },
    return: {
      choices: ['await'],
      about:
        "A 'try' returns a promise without awaiting it. The rewrite has to await it, and then its 'catch' gets the error.",
      example: ['try { return place(order); } catch (error) { log(error); }'],
    },
    unawaited: {
      choices: ['wait'],
      about: 'The code does not await a query, but that query has to finish before the commit.',
      example: ['await orders.insert(order);', 'void audit.insert(entry);'],
    },
    background: {
      choices: ['after'],
      about: 'Work that nothing awaits would outlive the transaction, unless it starts after the commit.',
      example: ['await orders.insert(order);', 'void rebuildReport();'],
    },
    'hook-publish': {
      choices: ['after'],
      about: 'A hook of the ORM publishes, and has to wait for the commit.',
      example: ["Order.afterCreate((order) => queue.add('created', order));"],
    },
    delay: {
      choices: ['wait'],
      about: 'The messages of a flush listener wait for the end of a transaction that the code has opened.',
      example: ['$connection->beginTransaction();', '$entityManager->flush(); // The listener dispatches here today.'],
    },
    time: {
      choices: ['same'],
      about:
        "PostgreSQL's 'now()' returns the same time throughout a transaction, so it no longer orders the rows that are written there.",
      example: [
        "await history.insert({ status: 'accepted' });",
        "await history.insert({ status: 'queued' }); // Which is the latest?",
      ],
    },
    tests: {
      choices: ['by-hand'],
      about: 'A test builds a class by hand, and its constructor gets another argument.',
      example: ['$handler = new PlaceOrderHandler(...$doubles);'],
    },
  }),
);

export function kindOf(id: string): string {
  return id.split(':')[0] ?? id;
}
