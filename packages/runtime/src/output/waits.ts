// Decides which holds some output has to wait for. The hooks ask for each write, and joined pools for each statement.
import { hasMethod } from '../common/reflection.js';
import { output } from './state.js';
import type { OpenHold, RunningStatement, Stream, Wait, Writer } from './state.js';

export function isHolding(): boolean {
  return output.holds.size > 0;
}

/** Returns what the bytes that the caller writes now have to wait for. */
export function findWait(stream: Stream): Wait | null {
  const statement = findStatement(stream);
  if (statement !== null) return statement.subject === null ? null : findStatementWait(statement.subject);
  // A commit may need any socket of its database, so none of those can wait for the commit without a limit.
  const isDatabase = output.databases.has(stream);
  const waits: (Wait | null)[] = [];
  for (const hold of Array.from(output.holds)) {
    const writer = isDatabase ? 'other' : findWriter(hold);
    if (writer === 'harmless') return null;
    waits.push(writer === 'own' ? hold.waitForOwn(stream) : hold.waitForOther(stream));
  }
  return combine(waits);
}

function findWriter(hold: OpenHold): Writer {
  return output.writer.getStore() === hold ? 'own' : hold.findWriter();
}

/** Returns the statement whose bytes these are. */
function findStatement(stream: Stream): RunningStatement | null {
  const current = output.statement.getStore();
  const mayUseStream = current?.subject === null || (current?.stream ?? stream) === stream;
  if (current !== undefined && !current.hasEnded && mayUseStream) {
    current.stream = stream;
    output.databases.set(stream, current);
    return current;
  }
  // A driver sends the later parts of a statement when the server has answered, in the context of the socket.
  const latest = output.databases.get(stream);
  return latest?.subject === null && !latest.hasEnded && latest.stream === stream ? latest : null;
}

/**
 * Returns what a statement has to wait for. `own` is the hold of its scope. Waiting makes that longer, so it then waits
 * only for holds of the tables that it names, and not for one that waits itself: the two might wait for each other.
 */
export function findStatementWait(subject: string, own = findOwnHold()): Wait | null {
  if (!isHolding()) return null;
  const holds = Array.from(output.holds).filter((hold) => hold !== own);
  if (own === null) return combine(holds.map((hold) => hold.waitForStatement(subject) ?? hold.waitForOther(null)));
  const wait = combine(holds.map((hold) => (hold.isWaiting ? null : hold.waitForStatement(subject))));
  if (wait === null) return null;
  own.isWaiting = true;
  void wait.then(() => (own.isWaiting = false));
  return wait;
}

function findOwnHold(): OpenHold | null {
  return Array.from(output.holds).find((hold) => hold.findWriter() !== 'other') ?? null;
}

let latest: { readonly parts: readonly Wait[]; readonly all: Wait } | null = null;

/** Consecutive writes that wait for the same holds get the same promise, so that they still leave together. */
function combine(waits: readonly (Wait | null)[]): Wait | null {
  const parts = waits.filter((wait): wait is Wait => wait !== null);
  if (parts.length <= 1) return parts[0] ?? null;
  if (latest?.parts.length !== parts.length || latest.parts.some((part, at) => part !== parts[at]))
    latest = { parts, all: Promise.all(parts) };
  return latest.all;
}

/** Calls a driver, and tells the hook on its socket which statement it sends. */
export function sendStatement<T>(subject: string, send: () => T): T {
  return !isHolding() || hasWaited() ? send() : output.statement.run({ subject, hasEnded: false }, send);
}

/** Lets a statement wait here, and not on its socket. */
export function sendAfter<T>(findDelay: () => Wait | null, send: () => Promise<T>): Promise<T> {
  if (hasWaited()) return send();
  const wait = findDelay();
  return wait === null ? withoutWaiting(send) : wait.then(() => withoutWaiting(send));
}

/** Runs statements whose bytes wait for nothing, because a hold depends on them or because they have waited already. */
export function withoutWaiting<T>(work: () => Promise<T>): Promise<T> {
  const statement: RunningStatement = { subject: null, hasEnded: false };
  const end = (): void => void (statement.hasEnded = true);
  const result = output.statement.run(statement, work);
  // A new promise, so that a rejection which nobody handles is still reported.
  return hasMethod(result, 'finally') ? result.finally(end) : result;
}

function hasWaited(): boolean {
  const current = output.statement.getStore();
  return current?.subject === null && !current.hasEnded;
}
