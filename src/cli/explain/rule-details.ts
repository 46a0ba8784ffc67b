/** The paragraphs that `explain` adds to a rule of `check` or a result of `prove`: the cases that it covers. */
export const ruleDetails: Readonly<Record<string, readonly string[]>> = {
  'new-dual-write': [
    'The baseline identifies findings by name, so moving lines does not affect it. It accepts the problems of a scope by rule, file and number, so a further one in the same file fails again. It never accepts `missing-route`, `connector-mismatch` or `write-outside-inbox`.',
  ],
  'protection-untrue': [
    'Under `conditional`, a call that commits early fails only if every run makes it. A call that was answered `harmless` passes, and in Node so does one in `harmless(() => …)`. An earlier write outside the transaction of an outbox event is a warning, unless the event states `last-write`.',
  ],
  'call-in-hold': [
    'In Node, this covers a known call or query that nothing awaits, a response, an acknowledgement, a change to a cache, a released lock, and output that cannot be delayed, such as a file. `afterCommit` moves such a call behind the commit. An unknown call that nothing awaits passes. In PHP, every outside call counts.',
  ],
  'unsafe-scope': [
    'In Node, this covers a message that is stored before its write, a shared limiter without `outsideScope`, and a wait for a job inside its transaction. In PHP, it covers an `afterFlush` for an unrelated write, and a flush that a listener reports to another system before the commit.',
  ],
  'protection-not-sure': [
    'The cause is an awaited call that cannot be followed, a timer or a read of a cache before the publish, a write through a second client or an unknown package, or a handle that the scan cannot follow.',
  ],
  'pool-not-joined': [
    'Add the call in every process that runs a scope. MikroORM 7 cannot be joined: after a move to it, undo the rewrites and inboxes, remove `joinPool`, and run them again.',
  ],
  'connector-mismatch': [
    'The connector cannot send header names that are not constant, a list as a header, a `partition`, a `timestamp`, the output of a Nest `serializer`, an encrypted row, a withdrawn send, or a route to another broker.',
    "For a new header name, regenerate the files and run 'outbox-connector.captured.sql'; on MySQL and MariaDB, only its new statement. Then update the connector, and deploy the handler last. A header that the source does not show is left out.",
  ],
  'not-proved': [
    "In Node, `prove` also runs a publishing function that a test stubs, if that only builds its message, logs and publishes. Otherwise let it run, and stub only its send. Mocked modules and providers need stack traces that name the source file. A function that creates its own client needs a CommonJS file that Node loads unchanged. Hand-made fakes outside a module's factory and Nest's testing module, and Sinon's anonymous stubs, are not recognised.",
    "A module that a factory in `vi.mock` or `jest.mock` replaces is not loaded. Its function runs alone, unless it needs a value that the module computes or assigns, a getter, or a package that the test has not loaded. Then mock the broker's library instead. A stub must not wait for a timer or for I/O.",
    'A handler whose write is stubbed cannot be proved. Neither can one that calls `store` without an `outboxEvent`, or a scope without a joined pool.',
    'In PHP, `sync://` and `InMemoryOutbox` store no row. Under DAMADoctrineTestBundle 7 or a transaction from `setUp`, a message that waits for a commit is sent only when the request or command ends.',
  ],
};
