/** The codes of all refusals, with their explanations. */

const explicitOnly = (text: string): string => `${text} Only the explicit form refuses for this reason.`;

/** Every reason for which a codemod leaves a handler or subscriber alone. The ids are stable; `explain <id>` prints the text. */
export const refusalReasons = {
  'no-outbox':
    "The service's outbox code is missing, or lacks what the rewrite calls. `migration outbox --write` generates it.",
  unanswered: 'The rewrite depends on a fact that only you know. Answer the question with `--answer id=value`.',
  'query-unsupported':
    'A query between the write and the publish cannot run in a transaction: a stream, DDL, a lock or a session setting.',
  'database-unsupported':
    "The service's database is unknown, its ORM or driver is too old, or it cannot give each request a transaction, as with SQLite or one shared connection.",
  'span-too-large':
    'Too much code runs between the first write and the publish to check all of it, or a Node handler has more than 200 publishes.',
  'shared-library':
    'The rewrite needs an edit in a library that it cannot change, or would nest the scopes of packages that share no joined pool. In PHP, the handler does not belong to exactly one service.',
  'client-unknown':
    'The relay needs the client that the handler publishes through, and can neither import nor inject it.',
  'no-inbox': "The service's inbox code is missing. `migration inbox --write` generates it.",
  'nothing-to-rewrite': 'No finding of this handler is at the stage that the rewrite starts from.',
  'nothing-to-protect':
    'The rewrite would not protect the event from a crash or from an outage of the broker. The refusal names the line to move, or says that there is no write that a transaction could contain.',
  'already-there': 'The handler or subscriber is already at the stage that was asked for.',
  'no-codemod': 'The write or the publish goes through a library that no codemod knows how to rewrite.',
  'in-process': 'The publish goes to an in-process bus, which a relay in another process cannot reach.',
  'by-name': 'The call is recognised as a publish or a write only by its name, because no adapter knows its package.',
  'own-outbox':
    "The event is stored in the project's own outbox, but outside the transaction of its write. Put both into one transaction. Or it is stored there with its write, and only a setting sends it directly.",
  bridge:
    'An in-process bus lies between the handler and the publish. A scope needs to follow all of its listeners, and the explicit form follows none.',
  hook: 'The handler is a hook of the ORM, or triggers a hook, validator or extension whose publish or query cannot take part in the transaction.',
  'not-async': 'A transaction has to be awaited, and the function is not async.',
  generator: 'The function is a generator: its caller decides when the next statement runs.',
  'mixed-transactions': 'Some writes of the handler run in a transaction and some outside, or in different ones.',
  'transaction-handed-in':
    'A caller, a middleware or a decorator controls the transaction, the connection or the flush, in a way that the rewrite cannot join.',
  'several-publishes':
    'The publishes cannot be rewritten together: they are at different stages, belong to different handlers, or do not fit the explicit form.',
  'publish-in-closure': 'The publish is in a callback, and the source does not show when or how often that runs.',
  'write-in-closure': 'A database call is in a callback, and the source does not show when that runs.',
  'publish-in-loop': explicitOnly(
    'The publish is in a loop that does not contain the write, or would have to leave its loop to follow the commit, or its stores cannot start together.',
  ),
  'publish-in-catch':
    'The publish announces a failure, as in a `catch`, and would be rolled back with its transaction.',
  'publish-in-finally': 'The publish is in a `finally`: it also runs when the write has failed.',
  'conditional-publish': 'The publish is in a branch that the write does not share.',
  'publish-result-used':
    "The code needs the broker's answer to the publish, or expects the message in the broker before it is sent, or without its id.",
  'publish-options':
    'The publish has options, stamps or a callback that cannot be stored, or is called in a way that cannot be captured.',
  'publisher-does-more':
    'The publisher does work that the relay would skip or cannot safely replay, such as changing the message, flushing a shared buffer or removing jobs.',
  'publish-not-found': 'The publish statement could not be found in the handler.',
  'message-not-object': 'The message is not an object, so it cannot carry an `eventId`.',
  'message-has-event-id': 'The message already has an `eventId`, or an `occurredAt` that is not a time.',
  'message-shape-unknown':
    "The source does not show the message's type. With `--integration-event`, the message cannot be mapped to a class of primitives. In PHP, a transport's serializer would load the relations of its entities.",
  'message-changed-behind':
    'The message, or an object in it, is changed after the publish: what is sent could differ from what is stored.',
  'route-conflict':
    'The message type has another route already, or its publishes use clients or destinations that one route cannot cover. A sweep of your own that sends it counts too.',
  'routes-unreadable': '`routes.ts` of the outbox has no object literal `routes` to add the route to.',
  'exit-in-span':
    'A `return`, `throw`, `break`, `continue` or `exit` leaves the code that would become the transaction, and the rewrite cannot preserve its effect.',
  'catch-in-span':
    'A `catch` or `finally` goes on after a failure, and one transaction would change which writes and events survive it.',
  'shared-transaction':
    'In one transaction the statements could deadlock, share a time or read stale rows. A scope asks about that, or prevents it.',
  'lock-in-span':
    'A lock is released between a write and the commit, so the next request would get the lock and not see the write.',
  'write-not-awaited': 'A write is not awaited, so it may run after the transaction is over.',
  'external-await':
    'A call outside the database can neither run in the transaction nor wait for the commit, or a loop polls the database after the publish.',
  'unknown-call':
    'A call inside what becomes the transaction cannot be resolved; it may use the database outside of it.',
  'reassigned-variable': explicitOnly(
    'A variable that lives outside the transaction is assigned between write and publish.',
  ),
  'declaration-in-span':
    'A function, a class, a `var` or a reassigned `let` is declared between write and publish and used after it.',
  'query-builder-outside': 'A query builder made before the transaction is used inside it.',
  'receiver-unknown': 'The source does not show which client, repository or manager a query goes through.',
  'active-record': explicitOnly('The entity saves itself (active record), so it cannot be passed a transaction.'),
  'several-data-sources':
    'The queries use several databases or connections, or a different one from the outbox. One transaction cannot span them.',
  'no-data-source': 'The handler has no access to a data source, and none can be injected.',
  'not-injectable':
    'Dependency injection cannot give the class what the rewrite needs: a data source, or in PHP the outbox or inbox.',
  'constructed-by-hand': 'Project code constructs the class itself, and would have to pass the new dependency.',
  'helper-not-plain': explicitOnly('A function on the way to the write cannot take another parameter.'),
  'helper-decorated':
    'A function on the way to the write or to the publish has a decorator that may change how it is called.',
  'helper-referenced': explicitOnly(
    'A function on the way to the write is also passed around as a value, so its arguments are not known.',
  ),
  'helper-own-transaction': 'A function on the way to the write opens its own transaction.',
  'write-outside-inbox':
    'The subscriber has an inbox, but a write is outside it, so a duplicate makes that write again. Move it into `withInbox` or `handleOnce`, or after `isFirstDelivery` in the same transaction.',
  'helper-unresolved': 'A function that the handler calls to reach the write could not be found in the project.',
  'transaction-shape': 'The code manages its transaction in a way that the codemod cannot safely join.',
  'no-sound-place': explicitOnly('The publish cannot be moved to after the commit.'),
  'gate-not-met': 'The gate before this stage is not met; `--force <why>` overrides it and the commit says why.',
  'no-write':
    'The subscriber writes nothing to the database, so there is nothing that an inbox record could commit with.',
  'publish-on':
    'The subscriber publishes without an outbox. With an inbox, a redelivery would no longer make a publish that a crash prevented.',
  'message-part': 'The subscriber receives only some fields of its message, so the inbox cannot read the `eventId`.',
  'subscriber-shape': 'The subscriber is written in a way that the codemod does not support.',
  'subscriber-result-used': "The bus uses the subscriber's return value.",
  'acknowledge-in-span':
    'The subscriber acknowledges or rejects its message during the work, in a way that a duplicate cannot imitate.',
  'closure-unsafe':
    'The PHP between the write and the publish would mean something else inside a closure: it has variable variables, `extract`, `goto`, a static variable or `__METHOD__`.',
  'name-taken': 'A name that the rewrite needs means something else in the file.',
  'syntax-error': 'The file has a syntax error, or the result would have one.',
  'call-lost': 'The rewritten code would lack a call that the code makes today.',
  'file-encoding': 'A file is not UTF-8, or ends lines with a CR alone, so an edit could not keep its bytes.',
  'type-errors':
    'The result would have type errors that were not there before. From `migration`, it is a warning: your compiler rejects the generated code.',
  'still-used': 'Another rewrite uses an import, a property, a parameter or a route that the undo would take away.',
  'scan-differs':
    'A scan of the result does not show the expected stage, or shows a change to another handler or subscriber.',
  'internal-error':
    'Planning or verifying this rewrite failed with a bug of outboxify. Other rewrites are not affected.',
  'not-idempotent': 'Running the rewrite on its own result would change it again.',
} as const satisfies Record<string, string>;

export type RefusalCode = keyof typeof refusalReasons;
