/** Words the mistakes that a scan sees in the explicit form, for `check` and for the completion of a patch by hand. */
import type { EventFault } from './finding.js';
import { invocation } from './invocation.js';

interface Wording {
  /** Follows the text of the call. */
  readonly what: string;
  readonly fix: string;
}

const PASS_HANDLE = "Run it on the handle that 'store' gets, inside that transaction.";

const COMPLETE = `Run '${invocation} rewrite <handler> --to dual-publish --write'.`;
export const REDO = `Give outboxEvent [] as its routes. ${COMPLETE}`;

const WORDINGS: Readonly<Record<EventFault['cause'], Wording>> = {
  'write-without-handle': {
    what: 'does not share the transaction of the event, so a crash can leave one without the other.',
    fix: `${PASS_HANDLE} A write that comes between the commit and 'send' has to move there too.`,
  },
  'no-database': {
    what: 'is not given a pool, a client or a data source, so it opens no transaction.',
    fix: 'Pass the object that the write starts from, and not a service or a repository of your own.',
  },
  'earlier-write': {
    what: "commits before the event's transaction, so the protection is last-write.",
    fix: `${PASS_HANDLE} Or give outboxEvent the option protection: 'last-write'.`,
  },
  'handle-unknown': {
    what: 'may not share the transaction of the event: the handle could not be followed.',
    fix: `Declare the type of the handle, or run '${invocation} prove' to see whether they commit together.`,
  },
  'query-without-handle': {
    what: "runs on another connection while the event's transaction is open. It misses that write, and can wait for its locks.",
    fix: `${PASS_HANDLE} Or move it out.`,
  },
  'store-not-awaited': {
    what: 'is not awaited, so the transaction can commit without the event.',
    fix: 'Await it, and each call that leads to it inside the transaction.',
  },
  'send-missing': {
    what: 'is stored and never sent, so its publisher never ends.',
    fix: "Await its 'send()' right after the commit.",
  },
  'send-in-transaction': {
    what: 'stands inside the transaction, so a rollback can follow the message.',
    fix: 'Move it after the commit.',
  },
  'not-captured': {
    what: 'is not captured, so it is sent inside the transaction and nothing is stored.',
    fix: COMPLETE,
  },
  'no-route': { what: 'names no route, so nothing is stored.', fix: COMPLETE },
  'publisher-waits': {
    what: 'follows a query or another send of its publisher, so it is stored after the commit. A crash in between loses it.',
    fix: `Move that work before the transaction, or give each send its own 'store'. Or store the publisher's call. ${REDO}`,
  },
};

export function describeEventFault(cause: EventFault['cause']): Wording {
  return WORDINGS[cause];
}
