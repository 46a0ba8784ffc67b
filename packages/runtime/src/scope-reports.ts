import { addToCounter } from './scope-metrics.js';

/** Why a scope commits before its work has ended. */
const earlyReasons = {
  isolation: 'a transaction in it has an isolation level or access mode of its own',
  lock: "it uses a lock of the database's session",
  session: 'a stream, cursor or LISTEN needs a connection of its own',
  setting: 'a setting of its connection cannot be read, or was made for another borrower',
  statement: 'one of its statements cannot run in a transaction, or may end it',
  connection: 'it also uses a connection or transaction that is not its own',
  inbox: 'a handler that the subscriber calls commits before its own work has ended',
  idle: "it sent no statement for too long; raise 'idleMs' if it waits for a slow call",
} as const;

export type EarlyReason = keyof typeof earlyReasons;

const logPauseMs = 60_000;
const loggedAt = new Map<string, number>();

/** `scope` is the type of its first event, or the consumer of its inbox. */
export function reportEarlyCommit(scope: string, reason: EarlyReason): void {
  const help = 'Scopes that committed before their work had ended.';
  addToCounter('outbox_early_commits_total', help, { scope, reason }, 1);
  const key = `${reason} ${scope}`;
  if (Date.now() - (loggedAt.get(key) ?? -Infinity) < logPauseMs) return;
  loggedAt.set(key, Date.now());
  console.warn(
    `outbox: the scope of '${scope}' committed early, because ${earlyReasons[reason]}. The rest of its work ran without the outbox.`,
  );
}

/**
 * `no-write`: the scope saw no write. `early-commit` and `late`: the message came after the scope's commit.
 * `unknown-client`: the client did not show the destination.
 */
export type UnstoredReason = 'no-write' | 'early-commit' | 'late' | 'unknown-client';

export function reportUnstored(scope: string, reason: UnstoredReason, count: number): void {
  const help = 'Messages of a scope that were sent without an outbox row.';
  if (count > 0) addToCounter('outbox_unstored_messages_total', help, { scope, reason }, count);
}
