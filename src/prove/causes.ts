// Why a handler that behaves the same with its scope is still not proved.
import type { Protection } from '../core/outcome.js';
import { hasRow, hasWritten, messagesOf, type TraceRecord, type TracedStub } from './record.js';

export interface Cause {
  readonly reason: string;
  readonly remedy: string;
}

/** Returns a site as ` (file:line)`, or nothing. */
export type Cite = (site: string) => string;

const stubClient = "Stub the method of the broker's client instead, such as 'add' of the queue.";
const runMigration = "Run the outbox migration on the tests' database, and look for 'outbox:' in their output.";

/** Returns null if the calls with the scope on have stored a message that can be checked. */
export function findCause(
  on: readonly TraceRecord[],
  cite: Cite,
  protection: Protection | undefined,
  hasEvent: boolean,
): Cause | null {
  const messages = messagesOf(on);
  const stubs = on.flatMap((call) => call.stubs ?? []);
  const writer = stubs.find(({ obstacle }) => obstacle === 'writes');
  const blocked = stubs.find(({ obstacle }) => obstacle !== undefined && obstacle !== 'writes');
  // With a gap, the write may be outside the scope.
  const isGap = protection === 'gap';
  const counted = isGap ? messages : messagesOf(on.filter(hasWritten));
  if (counted.some(hasRow)) return null;
  if (!isGap && writer !== undefined && !on.some(hasWritten))
    return {
      reason: `a test stubs '${writer.name}'${cite(writer.site)}, which makes its write`,
      remedy: `Add a test that lets '${writer.name}' run on a real database.`,
    };
  if (hasEvent && messages.length === 0)
    return blocked === undefined ? explainNoMessage(on) : explainStub(blocked, cite);
  if (hasEvent && counted.length === 0) return explainNoWrite(on);
  if (!hasEvent && on.every(({ isJoined, statements }) => isJoined === false && statements.length === 0))
    return {
      reason: "the test process never called 'joinPool' for its database, so the scope has no pool",
      remedy:
        "If the tests make their own pool or module, pass that pool to 'joinPool' there too. If they have none, add a test on a real database.",
    };
  if (!isGap && !hasEvent && on.every(({ statements }) => statements.length === 0)) return explainNoStatement(on);
  if (blocked !== undefined && counted.length === 0) return explainStub(blocked, cite);
  if (messages.length === 0) return explainNoMessage(on);
  if (counted.length === 0)
    return { reason: 'no call both wrote and published', remedy: 'Add a test in which one call does both.' };
  if (counted.every(({ isSent }) => !isSent))
    return {
      reason: 'each call that published was rolled back, with its message',
      remedy: 'Add a test in which the handler succeeds and commits.',
    };
  if (counted.every(({ destination }) => destination === ''))
    return {
      reason: 'its mocked client does not show where a message goes',
      remedy: "Spy on the method of a real client, such as 'add' of the queue.",
    };
  if (on.every(({ statements }) => statements.length === 0))
    return {
      reason: 'no outbox row was stored: the tests have no database, or it has no outbox',
      remedy: runMigration,
    };
  return { reason: 'its message went to a mock, and no outbox row was stored', remedy: runMigration };
}

function explainNoWrite(on: readonly TraceRecord[]): Cause {
  if (on.some(({ store }) => store === 'empty'))
    return {
      reason: 'its transaction had written nothing when the event was stored',
      remedy: "Pass the handle to the write, call 'store' after it, and let a test change a row.",
    };
  return {
    reason: "'store' got no open transaction of a registered database",
    remedy:
      "Let a test run it on a pool that is passed to 'registerDatabase', outside a transaction of the test's own.",
  };
}

function explainNoStatement(on: readonly TraceRecord[]): Cause {
  if (on.some(({ isConnected }) => isConnected === true))
    return {
      reason: 'its database is real, but its scope ran no statement: the write comes before it, as for a listener',
      remedy: 'Rewrite and prove the handler that makes the write.',
    };
  if (on.some(({ site }) => /\.php:\d+$/.test(site)))
    return { reason: 'it ran without a database connection', remedy: 'Add a test that calls it on a real database.' };
  return {
    reason: "no statement of it reached the outbox's pool, so its write is mocked or uses another pool",
    remedy: "Let a test run its write, on a pool that is passed to 'joinPool'.",
  };
}

function explainNoMessage(on: readonly TraceRecord[]): Cause {
  if (on.every(({ stubs }) => stubs === null))
    return {
      reason: 'no call published, and stubs cannot be seen because the command does not pass NODE_OPTIONS on',
      remedy: 'Keep the given value in it: NODE_OPTIONS="$NODE_OPTIONS …".',
    };
  if (on.every(({ outcome }) => outcome === 'threw'))
    return {
      reason: `each call threw before it published (${on[0]?.error ?? 'an error'})`,
      remedy: 'Add a test in which the handler succeeds.',
    };
  return {
    reason:
      'no call published: each took a path without a message, or a fake that cannot be seen replaces the publisher',
    remedy: "Add a test that gets as far as the broker's client, which may be a mock.",
  };
}

function explainStub({ name, site, obstacle, effect, error, field, missing }: TracedStub, cite: Cite): Cause {
  const stub = `a test stubs '${name}'${cite(site)}`;
  if (effect !== undefined)
    return {
      reason: `${stub}, and the real one was not run because it also has '${effect.text}' (${effect.file}:${effect.line})`,
      remedy: `Let '${name}' run in that test, and stub the call in it that sends.`,
    };
  if (missing !== undefined)
    return {
      reason: `${stub}, and the real one needs ${missing}, which that test does not load`,
      remedy: `Mock the broker's library in place of the module of '${name}'.`,
    };
  if (obstacle === 'unreachable')
    return {
      reason: `${stub}, and the real one ${field === undefined ? 'is not loaded in that test' : `needs 'this.${field}'`}`,
      remedy: stubClient,
    };
  if (obstacle === 'stalls')
    return { reason: `${stub}, and the real one waits for its broker`, remedy: 'Start a test broker for the command.' };
  const failure = obstacle === 'throws' ? `threw ${error ?? 'an error'}` : 'makes the tests fail';
  return { reason: `${stub}, and the real one ${failure} when it is run after the stub`, remedy: stubClient };
}
