import { log } from './logger.js';
import { addToCounter } from './scope-metrics.js';

/** Why a scope commits before its work has ended. */
const earlyReasons = {
  isolation: 'an isolation level or access mode does not let its transaction go on',
  lock: "it uses a lock of the database's session",
  session: 'a stream, cursor or LISTEN needs a connection of its own',
  setting: 'a setting of its connection cannot be read, or was made for another borrower',
  statement: 'one of its statements cannot share its transaction, or may end it',
  connection: 'it also uses a connection or transaction that is not its own',
  inbox: 'a handler that the subscriber calls commits before its own work has ended',
  idle: "it sent no statement for too long; raise 'idleMs' if it waits for a slow call",
  timeout: 'a read after its write has a timeout in the client',
  clock: 'a statement reads the time, which stands still in a transaction',
  length: 'its transaction had too many reads',
} as const;

export type EarlyReason = keyof typeof earlyReasons;

const logPauseMs = 60_000;
const loggedAt = new Map<string, number>();

/** `scope` is the type of its first event, or the consumer of its inbox. */
export function reportEarlyCommit(scope: string, reason: EarlyReason): void {
  countEarlyCommit(scope, reason);
  if (!isDue(`${reason} ${scope}`, logPauseMs)) return;
  log.warn(
    `the scope of '${scope}' committed early, because ${earlyReasons[reason]}. The rest of its work ran without the outbox.`,
  );
}

/** A quiet scope goes on after such a commit, which may be routine, so each reason is logged once. */
export function reportQuietCommit(scope: string, reason: EarlyReason): void {
  countEarlyCommit(scope, reason);
  if (!isDue(`quiet ${reason} ${scope}`, Infinity)) return;
  log.warn(
    `the scope of '${scope}' committed early, because ${earlyReasons[reason]}. A crash at that point would leave its writes without their event.`,
  );
}

function countEarlyCommit(scope: string, reason: EarlyReason): void {
  const help = 'Scopes that committed before their work had ended.';
  addToCounter('outbox_early_commits_total', help, { scope, reason }, 1);
}

function isDue(key: string, pauseMs: number): boolean {
  if (Date.now() - (loggedAt.get(key) ?? -Infinity) < pauseMs) return false;
  loggedAt.set(key, Date.now());
  return true;
}

/**
 * `no-write`: the scope saw no write. `early-commit` and `late`: the message came after the scope's commit.
 * `unknown-client`: the client did not show the destination. `store-failed`: a quiet scope could not store it.
 */
export type UnstoredReason = 'no-write' | 'early-commit' | 'late' | 'unknown-client' | 'store-failed';

export function reportUnstored(scope: string, reason: UnstoredReason, count: number): void {
  const help = 'Messages of a scope that were sent without an outbox row.';
  if (count > 0) addToCounter('outbox_unstored_messages_total', help, { scope, reason }, count);
}

export function reportUnknownClient(scope: string, transport: string): void {
  reportUnstored(scope, 'unknown-client', 1);
  if (!isDue(`unknown-client ${scope}`, Infinity)) return;
  log.warn(
    `'${scope}' is sent without an outbox row, because its '${transport}' client does not show where the message goes. Unless it is a mock, pass the library's own client to 'capture'.`,
  );
}

export function reportStoreFailure(scope: string, count: number, error: unknown): void {
  reportUnstored(scope, 'store-failed', count);
  if (isDue(`store-failed ${scope}`, logPauseMs))
    log.error(`a message of '${scope}' could not be stored, so it is sent without a row.`, error);
}
