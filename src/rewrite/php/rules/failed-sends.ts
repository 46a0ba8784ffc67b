/**
 * Chooses what a failed send leads to, as an option of the scope. With `recover`, the request succeeds and recovery
 * sends the event later. With `withdraw`, the code gets the error and the stored row is deleted. That is needed where
 * the code uses the send's result, or reacts to its error: `catch (\Throwable) { $this->cancel($order); }`. It is also
 * needed where nothing runs recovery.
 */
import { note, type Note } from '../../../core/note.js';
import { OUTAGE_FAILS_NO_REQUEST } from '../../engine/questions/protection.js';
import { findSendReaction } from './reactions.js';
import { useOf } from './sends.js';
import { lacksWorker } from './workers.js';
import { describe, findAll, isCall, nameOf, type Located } from '../reading/source/nodes.js';
import { oncePerService, type PhpCode } from '../reading/trace/code.js';
import { ownMiddleware } from '../reading/trace/middleware.js';
import { isOnlyInWorker } from '../reading/trace/worker-tests.js';

export interface SendOutcome {
  /** The scope's option. `recover` is the default of `scope()`. */
  readonly option: 'recover' | 'withdraw';
  /** Of `withdraw`, why the code has to get the error. */
  readonly cause?: string;
  readonly note: Note;
}

/** The calls from a handler down to a send. */
type Way = readonly Located[];

const NO_WORKER = 'this application shows no worker that would send the event later';

const OUTAGE_IS_HIDDEN = note(
  'limit',
  'A send that fails in an outage does not fail the handler, and its event waits until you run recovery.',
);

/**
 * Returns `withdraw` if any send needs its error, or nothing would repeat it, else `recover`. `ways` lead to the sends
 * whose error would reach the handler.
 */
export function chooseOutcome(code: PhpCode, ways: readonly Way[]): SendOutcome {
  const [need] = ways.flatMap((way) => findNeedForError(code, way) ?? []);
  const cause = need ?? (lacksWorker(code) ? NO_WORKER : undefined);
  if (cause !== undefined)
    return {
      option: 'withdraw',
      cause,
      note: note(
        'outage',
        `${cause.replace(/^t/, 'T')}. So a failed send throws as before, and the scope deletes the message's row.`,
      ),
    };
  return { option: 'recover', note: describeOutage(code) };
}

/** Says what an outage does to a send that is not withdrawn. */
export function describeOutage(code: PhpCode): Note {
  return lacksWorker(code) ? OUTAGE_IS_HIDDEN : OUTAGE_FAILS_NO_REQUEST;
}

/** Whether the result of a send is read, or leaves the handler. */
export function isResultUsed(way: Way): boolean {
  return way.map(useOf).findLast((use) => use !== 'returned') !== 'discarded';
}

/** Returns why the code has to get the error of a send, as a clause for the user, or undefined if it need not. */
export function findNeedForError(code: PhpCode, way: Way): string | undefined {
  const send = way.at(-1);
  if (send !== undefined && isResultUsed(way)) return `the result of ${describe(send)} is used`;
  const reaction = findSendReaction(code, way) ?? findReactionOfMiddleware(code);
  if (reaction === undefined) return undefined;
  return `${describe(reaction)} may undo or repeat the work when a send fails`;
}

/** A middleware may catch the error of a transport, and use another one. */
const findReactionOfMiddleware = oncePerService((code: PhpCode): Located | undefined =>
  ownMiddleware(code)
    .flatMap(({ file, node: method }) => findAll([method], isCall).map((node) => ({ file, node })))
    .filter((call) => nameOf(call.file, call.node) === 'handle' && !isOnlyInWorker(call))
    .map((call) => findSendReaction(code, [call]))
    .find((clause) => clause !== undefined),
);
