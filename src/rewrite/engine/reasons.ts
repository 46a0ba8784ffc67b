/** Every reason for which a codemod leaves a handler or subscriber alone. The ids are stable; `explain <id>` prints the text. */
export const refusalReasons = {
  'no-outbox': 'The outbox code of the service is missing: the rewrite calls its `store`.',
  'no-delivery-column':
    "The rewrite stores each message's destination in the column `delivery`, which this outbox lacks. `migration outbox --upgrade` adds it.",
  unanswered: 'The rewrite depends on a fact that only you know. Answer the question with `--answer id=value`.',
  'query-unsupported':
    'A query between the write and the publish cannot run in a transaction: a stream, DDL, a lock or a session setting.',
  'database-unsupported':
    'The database of the service is not known, or is SQLite, which cannot hold a transaction for each request.',
  'span-too-large': 'Too much code runs between the first write and the publish to check all of it.',
  'shared-library':
    'The handler is in a shared library, or a query or publish is in a library that the rewrite cannot edit.',
  'client-unknown':
    'The relay needs the client that the handler publishes through, and can neither import nor inject it.',
  'no-inbox': 'The inbox code of the service is missing: the rewrite calls its `isFirstDelivery`.',
  'nothing-to-rewrite': 'No finding of this handler is at the stage that the rewrite starts from.',
  'already-there': 'The handler or subscriber is already at the stage that was asked for.',
  'no-codemod': 'The write or the publish goes through a library that no codemod knows how to rewrite.',
  'in-process': 'The publish goes to an in-process bus, which a relay in another process can not reach.',
  'by-name': 'Only the names of a package and of its functions say that it publishes, or writes: no adapter knows it.',
  'own-outbox':
    "The event is stored in an outbox of the project's own already, outside of the transaction of its write: that is for the project to mend.",
  bridge:
    'An in-process bus stands between the handler and the publish: no transaction and no event can be handed through it.',
  hook: 'A hook, validator or extension that the ORM calls publishes, or queries where the pool is not joined.',
  'typeorm-too-old': 'The codemods emit `manager.withRepository`, which TypeORM has since 0.3.',
  'not-async': 'A transaction has to be awaited, and the function is not async.',
  generator: 'The function is a generator: its caller decides when the next statement runs.',
  'mixed-transactions': 'Some writes of the handler run in a transaction and some outside, or in different ones.',
  'transaction-handed-in':
    'A manager or repository that the caller hands in, perhaps in a transaction, is used for some of the database calls, or perhaps for none.',
  'several-publishes':
    'Publishes and writes of the handler alternate, so one transaction can not stand before all of the publishes.',
  'publish-in-closure':
    'The publish is in a callback; when it runs, and how often, is up to the function that gets it.',
  'write-in-closure': 'A database call is in a callback; when it runs is up to the function that gets it.',
  'publish-in-loop': 'The publish is in a loop and the write is not: one invocation would store any number of events.',
  'publish-in-catch': 'The publish is in a `catch`: it announces a failure, after the transaction is rolled back.',
  'publish-in-finally': 'The publish is in a `finally`: it also runs when the write has failed.',
  'conditional-publish': 'The publish is in a branch that the write does not share.',
  'publish-result-used': 'The result of the publish is used, and an outbox row has none.',
  command: 'The publish is a request whose reply nobody reads: the relay sends events, no requests.',
  'publish-options': 'The publish has options (priority, headers, expiration …) that an outbox row does not carry.',
  'publisher-does-more':
    'A function on the way to the publish checks or changes the message, or has other work to do. The relay goes past it.',
  'publish-not-found': 'The publish statement could not be found in the handler.',
  'message-built-elsewhere':
    'The message is built in another function, from arguments, so the handler has no event to store.',
  'message-not-object': 'The message is no object, so it can not take an `eventId`.',
  'message-has-event-id': 'The message already has an `eventId`, or an `occurredAt` that is no time.',
  'message-shape-unknown':
    'It can not be told what object the message is; an event has to be an object literal or a new event.',
  'entity-as-message': 'The message is an ORM entity: what is stored would change with its relations and columns.',
  'message-class':
    'The message class has `toJSON`, accessors or private fields, which a copy with an `eventId` would lose.',
  'message-changed-behind':
    'The message, or an object in it, is changed behind the publish: what is sent could differ from what is stored.',
  'message-wrapped': 'The message is wrapped in an envelope of the transport, so an `eventId` beside it would be lost.',
  'connection-options':
    "The broker connection has a 'serializer' or 'defaultPublishOptions' that change each message, and the relay would not apply them.",
  'destination-varies': 'The destination is put together at run time, and a message type has one route.',
  'no-event-name': 'The event has no name that the code tells.',
  'route-conflict': 'The event has another route already: one message type can go to one destination.',
  'routes-unreadable': '`routes.ts` of the outbox has no object literal `routes` to add the route to.',
  'exit-in-span':
    'A `return`, `throw`, `break` or `continue`, or a call that fails on purpose, stands inside what becomes the transaction, or between it and the publish.',
  'catch-in-span':
    'A database call stands in a `try` whose `catch` goes on, or in the `catch` or `finally` behind another one: inside a transaction nothing works after a failed statement.',
  'shared-transaction':
    'In one transaction the statements could deadlock, share a time or read stale rows. The captured form asks about that, or prevents it.',
  'lock-in-span':
    'A lock is released between a write and the commit, so the next request would get the lock and not see the write.',
  'write-not-awaited': 'A write is not awaited, so it may run after the transaction is over.',
  'parallel-writes': 'Database calls are started in parallel; the one connection of a transaction runs one at a time.',
  'stream-in-span':
    'A query is read as a stream inside what becomes the transaction; it keeps the one connection busy.',
  'external-await':
    'Something other than the database is awaited inside what becomes the transaction; it would hold it open, and can not be taken back.',
  'unknown-call':
    'A call inside what becomes the transaction can not be resolved; it may use the database outside of it.',
  'publish-in-span': 'Another publish stands between the write and the publish.',
  'reassigned-variable': 'A variable that lives outside the transaction is assigned between write and publish.',
  'declaration-in-span':
    'A function, a class, a `var` or a reassigned `let` is declared between write and publish and used after it.',
  'query-builder-outside': 'A query builder made before the transaction is used inside it.',
  'receiver-unknown': 'It can not be told which repository or manager a database call goes through.',
  'active-record': 'The entity saves itself (active record): no transaction can be handed to it.',
  'several-data-sources':
    'The service has several data sources; it can not be told which one the transaction belongs to.',
  'no-data-source': 'No data source is at hand, and none can be injected.',
  'not-injectable': 'The class is not made by dependency injection, so it can not be given a data source.',
  'inherited-constructor': 'The class extends another one and has no constructor of its own.',
  'constructed-by-hand': 'Project code constructs the class itself and would have to pass a data source.',
  'helper-not-plain': 'A function on the way to the write can not take another parameter.',
  'helper-decorated':
    'A function on the way to the write or to the publish has a decorator that may change how it is called.',
  'helper-referenced':
    'A function on the way to the write is also passed around as a value, so its arguments are not known.',
  'helper-own-transaction': 'A function on the way to the write opens its own transaction.',
  'write-outside-inbox': 'The subscriber asks the inbox already, but not all of its writes are behind it.',
  'helper-unresolved': 'A function on the way to the write could not be found in the project.',
  'transaction-shape': 'The transaction has a shape that the codemod can not join soundly.',
  'no-sound-place': 'There is no place behind the commit to which the publish could move.',
  'gate-not-met': 'The gate before this stage is not met; `--force <why>` overrides it and the commit says why.',
  'no-write':
    'The subscriber writes nothing to the database, so there is nothing that an inbox record could commit with.',
  'publish-on':
    'The subscriber publishes on without an outbox: with the inbox, a redelivery would no longer repeat a publish that a crash prevented.',
  'effect-behind-commit':
    'Behind its transaction the subscriber does more than acknowledge, which a redelivery would no longer repeat.',
  'message-part': 'The subscriber takes only parts of its message, so its `eventId` can not be seen.',
  'event-id-lost': 'A pipe between the bus and the subscriber takes the `eventId` out of the message.',
  'subscriber-shape': 'The subscriber has a shape that the codemod does not know.',
  'subscriber-result-used': 'What the subscriber returns has a meaning for the bus.',
  'acknowledge-in-span': 'The acknowledgement is not where it can stay behind the commit.',
  'closure-unsafe':
    'The PHP between the write and the publish would mean something else inside a closure: it has variable variables, `extract`, `goto`, a static variable or `__METHOD__`.',
  'name-taken': 'A name that the rewrite needs means something else in the file.',
  'syntax-error': 'The result would not parse.',
  'call-lost': 'The result would lack a call that the code makes today.',
  'file-encoding': 'A character outside ASCII would be copied between a Latin-1 file and a UTF-8 file.',
  'type-errors': 'The result would have type errors that were not there before.',
  'still-used': 'Another rewrite uses an import, a property, a parameter or a route that the undo would take away.',
  'scan-differs': 'Scanning the result does not say what the rewrite was to reach.',
  'internal-error':
    'Planning or verifying this rewrite failed with a bug of outboxify. Other rewrites are not affected.',
  'not-idempotent': 'A second run would change the result again.',
} as const satisfies Record<string, string>;

export type RefusalCode = keyof typeof refusalReasons;
