// Logs and counts the cases in which a scope could not protect a message: an early commit, or a send without a row.

import { describeError } from '../common/error-text.js';
import { isTestRun } from '../common/mocks.js';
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
  output: 'an outside call, which must follow the commit, was awaited or had waited too long; publish before that call',
  timeout: 'a read after its write has a timeout in the client',
  clock: 'a statement reads the time, which stands still in a transaction',
  length: 'its reads were too many, or too slow to take turns',
} as const;

/** The commits that a scope of one write makes by design. They are early only for a message that still follows. */
const plannedReasons = {
  'earlier-message': "an earlier message committed it; list that one in 'defer'",
  'outside-call': "it called 'commitSoFar', or a Sequelize transaction had an 'afterCommit' hook",
  'scope-end': 'the scope had ended; await the work that publishes',
  'not-held':
    "an option such as 'holds' let the write commit by itself, the process holds no output, or the service needs 'outboxify update'",
  transaction: 'it then began a transaction that wrote nothing',
} as const;

const reasons = { ...earlyReasons, ...plannedReasons };

export type EarlyReason = keyof typeof reasons;

export function isPlanned(reason: EarlyReason): boolean {
  return reason in plannedReasons;
}

const logPauseMs = 60_000;
const loggedAt = new Map<string, number>();

/** `scope` is the type of its first event, or the consumer of its inbox. */
export function reportEarlyCommit(scope: string, reason: EarlyReason): void {
  countEarlyCommit(scope, reason);
  if (!isDue(`${reason} ${scope}`, logPauseMs)) return;
  log.warn(
    `the scope of '${scope}' committed early, because ${reasons[reason]}. The rest of its work ran without the outbox.`,
  );
}

interface Unprotected {
  readonly publish: string | undefined;
  /** Of the call that has caused the commit. Empty if it is not known. */
  readonly cause: string;
  /** Whether the scope states that some of its runs commit early. */
  readonly isConditional: boolean;
}

/** Reports a message of a scope of one write that has no stated gap, and was stored after its write had committed. */
export function reportUnprotected(scope: string, type: string, reason: EarlyReason, details: Unprotected): void {
  const { publish, cause, isConditional } = details;
  if (isConditional) countConditionalCommit(scope, reason);
  else countEarlyCommit(scope, reason);
  const isFirst = isDue(`unprotected ${scope} ${String(isConditional)}`, Infinity);
  const isFirstWithCause = cause !== '' && isDue(`cause ${scope}`, Infinity);
  if (!isFirst && !isFirstWithCause) return;
  const message = publish === undefined ? `'${type}'` : `'${type}' (${publish})`;
  const place = cause === '' ? '' : ` at ${cause}`;
  const claim = isConditional ? 'has conditional protection, and in this run' : 'is stated to be protected, but';
  log.warn(
    `${message} ${claim} was stored after its write had committed, so a crash in between would lose it. The scope of '${scope}' committed early (${reason})${place}, because ${reasons[reason]}.`,
  );
}

/** A handler may have a path without a write, so one such run says little. */
const runsBeforeReport = 5;
/** By the site of a scope. Infinite once it has seen a write. */
const runsWithoutWrite = new Map<string, number>();

export function noteWriteSeen(site: string): void {
  runsWithoutWrite.set(site, Infinity);
}

/** Reports a scope of one write that keeps storing messages, and has never seen a write. */
export function reportNoWrite(
  scope: string,
  site: string,
  cause = "goes through a pool that is not passed to 'joinPool'",
): void {
  const runs = (runsWithoutWrite.get(site) ?? 0) + 1;
  runsWithoutWrite.set(site, runs);
  if (runs !== runsBeforeReport) return;
  log.warn(
    `the scope of '${scope}' (${site}) has stored messages in ${runs} runs, and saw no write. If the handler's write ${cause}, a crash after that write loses its event.`,
  );
}

function countEarlyCommit(scope: string, reason: EarlyReason): void {
  const help = 'Commits that left a message without the protection that its scope states.';
  addToCounter('outbox_early_commits_total', help, { scope, reason }, 1);
}

/** These are expected, so they stay out of the counter that alerts watch. */
function countConditionalCommit(scope: string, reason: EarlyReason): void {
  const help = 'Messages with conditional protection that were stored after their write had committed.';
  addToCounter('outbox_conditional_commits_total', help, { scope, reason }, 1);
}

function countSlowHold(scope: string): void {
  const help = "Holds whose handler's output left without a commit, because that was slow or had failed.";
  addToCounter('outbox_slow_holds_total', help, { scope }, 1);
}

export function reportEscapedOutput(scope: string): void {
  countSlowHold(scope);
  if (!isDue(`escaped ${scope}`, logPauseMs)) return;
  log.warn(
    `the commit of '${scope}' was slow or has failed, so its handler's output has left without it, and may tell of a row that others cannot read. Run 'outboxify check' to look for the call, and put 'await commitSoFar()' before it.`,
  );
}

export function reportRolledBack(scope: string): void {
  log.error(
    `a message of '${scope}' is not sent, because its write is lost: a statement of its transaction failed, so PostgreSQL answered the COMMIT with a rollback. Look for code that catches that error and goes on.`,
  );
}

export function reportNoDatabase(): void {
  if (isTestRun || process.env['NODE_ENV'] === 'test') return;
  logOnce(
    "messages are sent without an outbox row, because no database was passed to 'registerDatabase' or 'joinPool' in this process, or it is closed. A crash can lose an event. Load the file with that call at start-up.",
  );
}

export function logOnce(warning: string): void {
  if (isDue(warning, Infinity)) log.warn(warning);
}

function isDue(key: string, pauseMs: number): boolean {
  if (Date.now() - (loggedAt.get(key) ?? -Infinity) < pauseMs) return false;
  loggedAt.set(key, Date.now());
  return true;
}

/**
 * `no-write`: the scope saw no write. `early-commit` and `late`: the message came after the scope's commit.
 * `unknown-client`: the client did not show the destination. `store-failed`: a scope of one write could not store it.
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
  const rights = /(?:permission|command) denied/.test(describeError(error))
    ? ' Grant SELECT, INSERT, UPDATE and DELETE on the outbox.'
    : '';
  if (isDue(`store-failed ${scope}`, logPauseMs))
    log.error(`a message of '${scope}' could not be stored, so it is sent without a row.${rights}`, error);
}
