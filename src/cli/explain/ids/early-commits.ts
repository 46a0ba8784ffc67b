/** Why a scope has committed before the end of its work, as `prove` and the metrics name it. */
export const earlyCommits: Readonly<Record<string, string>> = {
  clock:
    'A statement read the current time, which does not advance within a transaction. On PostgreSQL, use clock_timestamp().',
  connection: "The work also used a connection or transaction that is not the scope's own.",
  contention: "Only in rows that release 0.5.0 stored: a statement had to wait for another transaction's lock.",
  'earlier-message':
    'An earlier message committed the write, before this one was published. List it in the option defer, or publish both in the same tick.',
  idle: "The scope sent no statement for too long. Raise 'idleMs' if it waits for a timer, a file or a call in 'harmless'.",
  inbox: 'A handler that the subscriber calls committed before its own work had ended.',
  isolation:
    "An isolation level or access mode did not let the scope's transaction go on. Put the scope inside that transaction.",
  length:
    "The scope's transaction had too many reads after its write: over 100, or parallel ones that waited half a second. Read before the write.",
  lock: "The work used a lock of the database's session. Take it around the scope.",
  'not-held':
    "The scope let the write commit by itself, as its option 'holds' or 'hold' asks, or for a flush listener.",
  output:
    'The handler waited for an outside call after its write, and that call must follow the commit. Publish before it, or do not await it.',
  'outside-call': "The work called 'commitSoFar' or ran an 'afterCommit' hook of Sequelize, and no write followed.",
  'scope-end': 'The message was published after the scope of its write had ended. Await the work that publishes it.',
  session: 'A stream, cursor or LISTEN needed a connection of its own. Use it before the first write.',
  setting: 'A setting of the connection could not be read, or was made for another borrower.',
  statement:
    "A statement cannot share the scope's transaction, or may end it: DDL on MySQL, a locking read, a stored function, or a read or write concern of MongoDB. Move it out of the scope.",
  timeout: "A read after the write has a timeout in the client. Use the server's, such as 'statement_timeout'.",
  transaction: 'A transaction of the work began after the write, and wrote nothing itself.',
};
