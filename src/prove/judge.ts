import type { Protection } from '../core/outcome.js';
import type { Observed, ProofVerdict } from '../core/proof.js';
import { CRASH_LEAVES } from '../core/protection.js';
import { count } from '../report/figures.js';
import { compareCalls, type Difference } from './compare.js';
import type { TraceRecord, TracedMessage } from './record.js';
import type { ProofRuleId } from './rules.js';

/** The records of one handler in each pass. */
export interface Calls {
  readonly off: readonly TraceRecord[];
  readonly on: readonly TraceRecord[];
  /** Null if nothing differed, so that the pass was not needed. */
  readonly offAgain: readonly TraceRecord[] | null;
  readonly crash: readonly TraceRecord[];
}

export interface Judgement {
  readonly verdict: ProofVerdict;
  /** Null if the handler is proved. */
  readonly rule: ProofRuleId | null;
  readonly summary: string;
  /** Further differences. */
  readonly details: readonly string[];
}

export interface Surroundings {
  /** Returns a site as ` (file:line)`, or nothing. */
  readonly cite: (site: string) => string;
  /** Message types that the relay has no route for. */
  readonly unrouted: readonly string[];
  /** What the handler's scope states, if that is a quiet one. */
  readonly protection?: Protection | undefined;
}

const nothingStored = 'no outbox row could be stored: has the migration run on this database?';

const rowFaults: Readonly<Record<string, string>> = {
  missing: 'has no row after the commit',
  refused: 'is not allowed by its route',
  changed: 'reads back from its row as another message',
};

export function notProved(reason: string, rule: ProofRuleId = 'not-proved'): Judgement {
  return { verdict: 'not-proved', rule, summary: `not proved: ${reason}`, details: [] };
}

export function judge(calls: Calls, surroundings: Surroundings): Judgement {
  const { off, on } = calls;
  if (off.length + on.length === 0) return { ...notProved(''), summary: 'not reached by this command' };
  if (off.some(({ scope }) => scope !== 'off') || on.some(({ scope }) => scope !== 'on'))
    return notProved('the command sets OUTBOX_SCOPES itself', 'command-unreliable');
  return findDifference(calls, surroundings) ?? findLoss(calls, surroundings) ?? judgeCrash(calls, surroundings);
}

function findDifference({ off, on, offAgain }: Calls, { cite }: Surroundings): Judgement | null {
  const noise = offAgain === null ? [] : compareCalls(off, offAgain);
  const differences = compareCalls(off, on);
  if (differences.length === 0) return null;
  const describe = ({ what, counts, site }: Difference, first: string, second: string): string =>
    `${shorten(what)} ${times(counts[0])} ${first}, ${times(counts[1])} ${second}${cite(site)}`;
  const [summary, ...details] = differences
    .filter(({ what }) => !noise.some((each) => each.what === what))
    // Text with a random part is new in each run, so what only the scope's pass has may be noise too.
    .filter(
      ({ what, counts }) => counts[0] > 0 || what.startsWith('it threw') || !noise.some((each) => each.counts[0] === 0),
    )
    .map((each) => describe(each, 'without the scope', 'with it'));
  if (on.some(hasFailedToStore) && !messagesOf(on).some(({ isStored }) => isStored)) details.unshift(nothingStored);
  if (summary !== undefined)
    return { verdict: 'differs', rule: 'behaviour-differs', summary: `DIFFERS: ${summary}`, details };
  const [example = ''] = noise.map((each) => describe(each, 'in one run without scopes', 'in another'));
  return notProved(`the command differs from itself: ${example}`, 'command-unreliable');
}

function findLoss({ on, crash }: Calls, { unrouted, protection }: Surroundings): Judgement | null {
  const writing = on.filter((call) => protection === 'gap' || hasWritten(call));
  const unstored = writing.flatMap(({ messages, earlyCommits: [early] }) =>
    messages
      .filter(({ isSent, isStored, isMocked }) => isSent && !isStored && !isMocked)
      .map(({ type, isLate }) => {
        const late = isLate === true ? ', after its scope had ended' : '';
        return `'${type}' was sent without a row${early === undefined ? late : `, after an early commit (${early})`}`;
      }),
  );
  const checked = messagesOf(crash).filter(({ row }) => row !== undefined);
  const undeliverable = checked.flatMap(({ type, destination, row = '' }) => {
    const fault = rowFaults[row] ?? (unrouted.includes(type) ? "is not among the relay's routes" : null);
    return fault === null ? [] : [`'${type}' to '${destination}' ${fault}`];
  });
  const apart = protection === undefined || protection === 'gap' ? [] : writing.flatMap(findStoredApart);
  const [first, ...details] = new Set([...unstored, ...undeliverable, ...apart]);
  if (first === undefined) return null;
  // A quiet scope sends a message that it cannot store.
  if (protection !== undefined && messagesOf(on).every(({ isStored, isLate }) => !isStored && isLate !== true))
    details.push(nothingStored);
  const lost = unstored.length + undeliverable.length + apart.length;
  const losses = describeLosses(Math.max(lost, checked.length + unstored.length), lost);
  return { verdict: 'loses', rule: 'event-unprotected', summary: `LOSES: ${first}; ${losses}`, details };
}

/** A quiet scope goes on after an early commit, so its message has a row, but not in the transaction of the last write. */
function findStoredApart({ messages }: TraceRecord): readonly string[] {
  return messages.flatMap(({ type, isStored, afterEarlyCommit: reason }) =>
    isStored && reason !== undefined ? [`'${type}' was stored after an early commit (${reason}) of its write`] : [],
  );
}

function judgeCrash({ on, crash }: Calls, { protection }: Surroundings): Judgement {
  const messages = messagesOf(on);
  // With a gap, the write may be outside the scope.
  const needsWrite = protection !== 'gap' || !messages.some(({ isStored }) => isStored);
  const rows = messagesOf(crash).flatMap(({ row }) => row ?? []);
  if (needsWrite && on.every(({ statements }) => statements.length === 0))
    return notProved("it ran only against mocks, or on a pool that is not joined (pass the tests' own to joinPool)");
  if (messages.length === 0) return notProved('same statements, but no call published, or its publisher is a mock');
  if (needsWrite && !on.some((call) => hasWritten(call) && call.messages.length > 0))
    return notProved('same statements, but no call both wrote and published');
  if (!messages.some(({ isStored }) => isStored))
    return messages.some(({ isMocked }) => isMocked)
      ? notProved(
          'same statements, but it published only to mocks, and no row was committed (a mocked queue needs its name)',
        )
      : notProved('same statements, same messages, but each transaction was rolled back');
  if (rows.length === 0) return notProved('same statements, same messages, but the crash pass did not reach it');
  if (rows.includes('unreadable')) return notProved('same statements, same messages, but its rows could not be read');
  const mocked = messages.every(({ isMocked }) => isMocked) ? ' (to a mocked client)' : '';
  const losses = protection === 'gap' ? `its stated gap remains: ${CRASH_LEAVES.gap}` : describeLosses(rows.length, 0);
  const summary = `same statements, same messages${mocked}; ${losses}`;
  return { verdict: 'proved', rule: null, summary, details: [] };
}

export function observe(on: readonly TraceRecord[]): Observed {
  const durations = on.flatMap(({ transactionMs }) => transactionMs ?? []);
  const calls = on.flatMap(({ outsideCalls }) => outsideCalls ?? []).filter(({ isInTransaction }) => isInTransaction);
  return {
    calls: on.length,
    maxTransactionMs: durations.length === 0 ? null : durations.reduce((a, b) => Math.max(a, b)),
    outsideCalls: on.some((each) => each.outsideCalls === null) ? null : [...new Set(calls.map(({ text }) => text))],
    earlyCommits: on.filter(({ earlyCommits }) => earlyCommits.length > 0).length,
  };
}

/** Returns what the scope changed by design, but its owner may not expect. */
export function findSideEffects(on: readonly TraceRecord[], { cite, protection }: Surroundings): readonly string[] {
  const withheld = messagesOf(on).filter(isWithheld).length;
  const effects = on.flatMap(({ outsideCalls, earlyCommits }) => [
    ...(outsideCalls ?? [])
      .filter(({ isInTransaction }) => isInTransaction)
      .map(({ text, site = '' }) => `'${text}' left the process while the transaction was open${cite(site)}`),
    ...(protection === 'gap' ? [] : earlyCommits).map((reason) => `the scope committed early (${reason})`),
  ]);
  if (withheld > 0) effects.push(`a rollback withheld ${count(withheld, 'message')} that the legacy code sends`);
  if (on.some((call) => call.outcome === 'returned' && call.messages.some(isWithheld)))
    effects.push('if your tests run in a transaction that is rolled back, let them commit');
  return [...new Set(effects)];
}

function isWithheld({ isSent, isStored }: TracedMessage): boolean {
  return !isSent && !isStored;
}

/** True if a call failed after it had written and published, although none of its own statements did. */
function hasFailedToStore(call: TraceRecord): boolean {
  const hasOwnFault = call.statements.some(({ hasFailed }) => hasFailed === true);
  return call.outcome === 'threw' && !hasOwnFault && hasWritten(call) && call.messages.some(isWithheld);
}

function hasWritten({ statements }: TraceRecord): boolean {
  return statements.some(({ isWrite, hasFailed, isLate }) => isWrite && hasFailed !== true && isLate !== true);
}

function messagesOf(records: readonly TraceRecord[]): readonly TracedMessage[] {
  return records.flatMap(({ messages }) => messages);
}

function describeLosses(legacy: number, outbox: number): string {
  return `crash after commit: legacy loses ${legacy}, outbox loses ${outbox}`;
}

function times(number: number): string {
  return number === 1 ? 'once' : `${number} times`;
}

function shorten(text: string): string {
  return text.length <= 200 ? text : `${text.slice(0, 110)} … ${text.slice(-85)}`;
}
