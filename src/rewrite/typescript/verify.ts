/**
 * Verifies a TypeScript or JavaScript rewrite in memory, before anything is written. The checks run from cheap to
 * costly:
 * - every changed file parses;
 * - no call of the original code has disappeared;
 * - there are no new type errors;
 * - a new scan shows the handler at its new stage, or the subscriber behind its inbox, and nothing else changed.
 */
import { lostCalls } from '../../editing/lost-calls.js';
import { analyseState } from '../../analysis/recent.js';
import { oncePerFileText } from '../../core/memo.js';
import { parse } from '../../editing/edits.js';
import type { RefusalCode } from '../engine/reasons.js';
import { checkTypes, syntaxErrors } from '../../editing/types-check.js';
import { changed, type Promised, type Verification, type VerificationInput } from '../engine/verification.js';
import { adviseOnDifference, compareRewrite } from '../engine/scan-comparison.js';

/** The rewrites of several handlers add the same generated files. */
const syntaxErrorsOf = oncePerFileText((text, file) => syntaxErrors(parse(file, text)));

/** The checks that need neither types nor a scan. */
export function checkScriptTexts(changes: VerificationInput['changes'], promised: Promised): Verification {
  for (const { file, after } of changes) {
    const errors = after === null || file.endsWith('/.gitattributes') ? [] : syntaxErrorsOf(file, after);
    if (errors[0] !== undefined) return failed('syntax-error', `'${file}' would not parse: ${errors[0]}.`);
  }
  const lost = changes
    .flatMap((change) =>
      lostCalls(change).filter((name) => !isMergedErrorCallback(name, change) && !isReplacedByHandle(name, change)),
    )
    .find((name) => !mayBeRemoved(name, promised));
  if (lost !== undefined)
    return failed(
      'call-lost',
      `A call of '${lost}' would be gone, which is a fault of outboxify. Rewrite this by hand, and please report it.`,
    );
  return { problems: [], analysis: null, typesChecked: false };
}

/** Returns the first problem, or none and the analysis of the result. */
export function verifyTypescript(input: VerificationInput): Verification {
  const texts = checkScriptTexts(input.changes, input.promised);
  if (texts.problems.length > 0) return texts;
  const { onProgress } = input;
  onProgress?.({ phase: 'types', count: 1, total: 1, file: input.changes[0]?.file ?? input.serviceRoot });
  const types = checkTypes(input.workspace, input.changes, input.serviceRoot);
  if (types !== null && types.reserved[0] !== undefined)
    return failed(
      'message-has-event-id',
      `By its type, a message has a field that the event sets itself (${types.reserved.slice(0, 3).join('; ')}). Rename that field, or write down the fields that subscribers need.`,
    );
  if (types !== null && types.errors.length > 0) return failed('type-errors', describeTypeErrors(types.errors));
  const { before, promised } = input;
  const analysis = analyseState('proposed', changed(input.workspace, input.changes), input.config, onProgress);
  const difference = compareRewrite({ before, after: analysis }, promised, 'stay');
  if (difference !== null) return { ...failed('scan-differs', adviseOnDifference(difference)), analysis };
  return { problems: [], analysis, typesChecked: types?.isComplete === true };
}

/**
 * True if the rewrite has added an `error => done(error)` for this callback. In callback style, that one call after the
 * scope replaces all calls that passed on an error.
 */
function isMergedErrorCallback(callback: string, { before, after }: VerificationInput['changes'][number]): boolean {
  const count = (text: string | null): number =>
    text?.replace(/\(error\) =>/g, 'error =>').split(`error => ${callback}(error)`).length ?? 0;
  return count(after) > count(before);
}

/** True for Knex's `db(…)`, which is `tx(…)` in a transaction that is opened on `db`, or where `db` is its default. */
function isReplacedByHandle(name: string, { before, after }: VerificationInput['changes'][number]): boolean {
  const handle = new RegExp(
    String.raw`(?:\btransaction\(\s*|\btx\d* = )(?:[\w$]+\.)*${name.replaceAll('$', '\\$')}\b`,
    'g',
  );
  return (after?.match(handle)?.length ?? 0) > (before?.match(handle)?.length ?? 0);
}

/**
 * True if a rewrite may remove a call. Outbox-only renames the scope's call. An inbox merges
 * equal acknowledgements of several branches into one.
 */
function mayBeRemoved(call: string, promised: Promised): boolean {
  if (promised.kind === 'handler') return promised.stage === 'outbox-only';
  return /^ack|Ack|^(?:commitOffsets|resolveOffset|get(?:ChannelRef|Message|Consumer))/.test(call);
}

/**
 * A declaration that only the rewrite leaves unused cannot be removed beforehand, so such errors get their own advice.
 */
function describeTypeErrors(errors: readonly string[]): string {
  const isLeftOver = errors.every((error) => /is declared but (?:its value is )?never (?:read|used)/.test(error));
  const listed = errors.slice(0, 3).map((error) => error.replace(/\.$/, ''));
  const text = `The result would have new type errors: ${listed.join('; ')}.`;
  if (!isLeftOver) return text;
  return `${text} Something else names it, or making it has an effect, so it can't go by itself: turn 'noUnusedLocals' and 'noUnusedParameters' off for this rewrite, and take it out by hand.`;
}

function failed(code: RefusalCode, message: string): Verification {
  return { problems: [{ code, message }], analysis: null, typesChecked: false };
}
