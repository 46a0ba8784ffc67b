/**
 * The wording of the questions about calls that run between a write and its publish, such as HTTP requests, cache
 * changes and ORM hooks. The rules that ask them are in `typescript/` and `php/`, and kinds.ts has an example for each
 * kind.
 *
 * A `…Question` is a whole question. A `…Text` is only its text, to which the rule adds the `Choice` constants that
 * apply. Parameters such as `call` are quoted code with its place: `'cache.del(id)' (src/users.ts:12)`.
 */
import type { Choice } from '../../../core/outcome.js';
import type { Wording } from '../verdict.js';

export function testsQuestion(sites: string, why: string): Wording {
  return {
    text: `A test builds the class by hand: ${sites}. ${why} Will you adapt the test?`,
    choices: [{ value: 'by-hand', text: 'The test may fail until you do.' }],
  };
}

export function phpExternalText(effect: string): string {
  const question =
    'can run after a write and may reach outside the process. May that happen inside the transaction? If not, move it after the last publish.';
  return `${effect} ${question}`;
}

export const PHP_INSIDE: Choice = {
  value: 'inside',
  text: 'It runs before the commit. A crash or a failed commit after it undoes the write but not the call, so a retry repeats the call: a second payment, a second mail. The transaction and its locks are held meanwhile, and the receiver cannot see the write. A failure of the call rolls the write back and closes the entity manager. If it frees a lock, the next request gets in before the write is visible. If it clears a cache, another request can cache the old row again before the commit.',
};

export const PHP_COMMIT_BEFORE: Choice = {
  value: 'commit-before',
  text: "What was written before the call is committed first, as it is today, and the event commits with the writes after the call. A crash or a failure in between leaves the first writes, and what the call did, without that event. Inside a caller's transaction, scope or inbox nothing commits early.",
};

export function phpAfterChoice(mayThrow: boolean): Choice {
  const failure = mayThrow ? ' If it fails, the caller still gets the error, but the messages after it are sent.' : '';
  return {
    value: 'after',
    text: `It runs after the commit, in the old order, and its arguments are computed only then. Recovery does not wait for it.${failure}`,
  };
}

export function delayQuestion(file: string, consequence: string): Wording {
  return {
    text: `'${file}' opens a transaction of its own. May the listener's messages for a flush in such a transaction be sent later than today?`,
    choices: [{ value: 'wait', text: consequence }],
  };
}

export function loaderQuestion(call: string): Wording {
  return {
    text: `${call} queries through a loader. Does each request have a loader of its own?`,
    choices: [
      {
        value: 'yes',
        text: "Its queries run in the transaction. One that requests share would miss this request's writes, or show them to another before they are committed.",
      },
    ],
  };
}

export function backgroundText(call: string, block: string): string {
  return `${call} starts work with queries or remote calls, and nothing waits for it.${block} May it start after the commit?`;
}

/** Asks where an outside call belongs. Without alternatives, asks whether `place`, the only possible one, will do. */
export function externalText({
  call,
  isAnswer,
  effect,
  block,
  followsPublish,
  hasAlternatives,
  place,
}: Readonly<{
  call: string;
  isAnswer: boolean;
  effect: string;
  block: string;
  followsPublish: boolean;
  hasAlternatives: boolean;
  place: string;
}>): string {
  const what = isAnswer ? 'answers the caller or the broker' : effect;
  const aboutSend = isAnswer
    ? ' It will run even if the send before it fails, and that error is thrown afterwards.'
    : ' The message before it is sent only at the commit.';
  const question = hasAlternatives ? 'Where should it run?' : `May it run ${place}?`;
  return `${call} runs after a write and ${what}.${block}${followsPublish ? aboutSend : ''} ${question}`;
}

export function removalQuestion({ call, isReplacement }: Readonly<{ call: string; isReplacement: boolean }>): Wording {
  return {
    text: `${call} removes a job that an earlier call may have left in the outbox. May that job be added after its removal?`,
    choices: [
      {
        value: 'yes',
        text: `A stored job that is not sent yet is added later, and runs although it was removed. Its subscriber has to check that it is still wanted.${isReplacement ? ' If its replacement has the same id, the queue keeps the old job and drops the new one. A rollback does not bring a removed job back.' : ''}`,
      },
    ],
  };
}

export function evictionQuestion(eviction: string): Wording {
  return {
    text: `${eviction} drops an entry from memory after a write. May it do so before the commit?`,
    choices: [
      {
        value: 'before-commit',
        text: 'A request that comes between the two reads the old row. If it puts that back, the entry stays stale until it is dropped again.',
      },
    ],
  };
}

export function cacheEntryQuestion(entry: string): Wording {
  return {
    text: `${entry} remembers a write in memory. May it do so before the commit?`,
    choices: [
      {
        value: 'before-commit',
        text: 'Other requests find the entry before they can see its row. After a rollback the entry stays, so a retry skips the write and goes on with a row that does not exist.',
      },
    ],
  };
}

export const AFTER_COMMIT: Choice = {
  value: 'after',
  text: 'It runs after the commit, in order with the publishes. Recovery does not wait for it, so a subscriber can get the event before it is done. After a rollback, or a crash that follows the commit, it does not run at all, so a lock that it frees would stay taken. If it fails, the writes stay and the messages are still sent.',
};

export const INSIDE: Choice = {
  value: 'inside',
  text: 'It runs before the commit. A crash or a failure after it undoes the write but not the call, so a retry repeats the call and its effect, or skips the write if the call has recorded it as done. It cannot see the write, its failure rolls the write back, and the rows stay locked while it runs. If it frees a lock, the next request gets in before the write is visible.',
};

export const COMMIT_FIRST: Choice = {
  value: 'commit-before',
  text: 'What was written before the call is committed first, as it is today, and the event commits with the writes after the call. A crash or a failure in between leaves the first writes, and what the call did, without that event.',
};

export function hookPublishText(publish: string): string {
  return `${publish} May it wait for their commit?`;
}

export const PUBLISH_AFTER_COMMIT: Choice = {
  value: 'after',
  text: "In a scope it runs after the commit, and not after a rollback. It sees the row's object as it is by then, and its failure undoes nothing. Its message is not stored, so a crash can lose it, as it can today.",
};

export function hookQuestion(call: string, what: string): Wording {
  return {
    text: `${call} ${what}. May it run before the commit?`,
    choices: [
      {
        value: 'before-commit',
        text: 'Whoever it tells does not find the write yet, a cache that it clears can be filled with the old row, and a rollback does not undo it.',
      },
    ],
  };
}

export const waitChoice: Choice = {
  value: 'wait',
  text: 'The handler waits for it before the commit, and holds its locks that long: for ever, if it never ends. If its promise rejects, everything is rolled back and the handler throws, unless it only reads and has a handler for its error.',
};

export function callbackQuestion(call: string): Wording {
  const cause = `${call} runs a callback that queries or publishes.`;
  return {
    cause,
    text: `${cause} Does it only call that and wait for it, without a lock, a transaction, or a queue that other requests share?`,
    choices: [
      {
        value: 'yes',
        text: "The callback runs in the transaction. A lock would be released before the commit, and a shared queue could run one request's queries in the transaction of another.",
      },
    ],
  };
}
