import { OUTBOX, type Finding, type Unresolved } from '../../core/finding.js';
import type { DoubtEffect, PublishEffect } from '../domain/effects.js';
import type { Occurrence } from '../domain/occurrences.js';
import { spanKey } from '../symbols/keys.js';
import type { EntryWalk } from './findings.js';
import type { Classified, Undecided } from './safe.js';

const NAME_WRITER = "Declare the type of what it is called on, or name it under 'writers' in outboxify.json.";
const NAME_PUBLISHER = "Declare the type of what it is called on, or name it under 'publishers' in outboxify.json.";
const ACROSS_ROUNDS =
  'In each round of the loop, this publish and a write exclude each other; of two rounds, one may write and the next publish. If the event is about that write, this is a dual write.';
const IN_OTHER_ROUND = 'a loop writes in one round and may publish in another';

/** The cause of every place behind a walk that has reached its limit. */
export const CUT_OFF = 'more code is reached than the scan follows';

/** Lists each doubtful call once, with the first publish that it affects. Every other undecided publish gets an entry of its own. */
export function unresolvedOf(
  entries: readonly EntryWalk[],
  findings: readonly Finding[],
  { safe, undecided, isRelay }: Classified & { readonly isRelay: (file: string) => boolean },
): Unresolved[] {
  // By the call in the handler: a helper that publishes has many callers, of which some are findings.
  const reported = new Set(findings.map(({ publish }) => spanKey((publish.path[0] ?? publish).span)));
  const isReported = ({ effect, stack }: Occurrence<PublishEffect>): boolean =>
    reported.has(spanKey(effect.span)) || stack.some(({ span }) => reported.has(spanKey(span)));
  const safePlaces = new Set(safe.map(({ span }) => spanKey(span)));
  const found = new Map<string, Unresolved>();
  /** The publishes that an entry names, with the calls that lead to them. */
  const named = new Set<string>();
  for (const { walk } of entries) {
    for (const [publish, { effect: doubt }] of walk.doubted) {
      const { effect, stack } = publish;
      if (effect.isRequest || effect.bus === OUTBOX || isReported(publish) || walk.relayed.has(publish)) continue;
      if (safePlaces.has(spanKey(effect.span))) continue;
      const entry = toUnresolved(doubt, causeOf(doubt), writeHint(effect, doubt));
      if (!found.has(spanKey(doubt.span))) found.set(spanKey(doubt.span), entry);
      if (found.get(spanKey(doubt.span))?.hint !== entry.hint) continue;
      for (const { span } of [effect, ...stack]) named.add(`${spanKey(span)}>${spanKey(effect.span)}`);
    }
    for (const effect of walk.acrossRounds)
      if (!effect.isRequest && !reported.has(spanKey(effect.span)))
        found.set(
          spanKey(effect.span),
          toUnresolved({ ...effect, text: textOf(effect) }, IN_OTHER_ROUND, ACROSS_ROUNDS),
        );
    // A call in the relay is safe whether it publishes or not.
    for (const { effect } of walk.unclear)
      if (!isRelay(effect.span.file) && !found.has(spanKey(effect.span)))
        found.set(spanKey(effect.span), toUnresolved(effect, causeOf(effect), publishHint(effect)));
  }
  for (const each of undecided) {
    // One finding stands for all the alternative publishes behind its call.
    if (each.cause.kind === 'distant-write' && isReported(each.publish)) continue;
    const key = spanKey(each.place.span);
    if (!found.has(key) && !named.has(`${key}>${spanKey(each.publish.effect.span)}`)) found.set(key, atPublish(each));
  }
  return [...found.values()];
}

function toUnresolved(
  { span, line, text, gap }: Pick<DoubtEffect, 'span' | 'line' | 'text' | 'gap'>,
  cause: string,
  hint: string,
): Unresolved {
  return { file: span.file, line, text, cause, hint, ...(gap === undefined ? {} : { isGap: true }) };
}

function causeOf({ may, gap, leftOut }: DoubtEffect): string {
  if (gap !== undefined) return gap.reason;
  if (leftOut !== undefined) return 'a call has more possible targets than the scan follows';
  return `a call may ${may}, and what it runs is not known`;
}

function textOf({ bus }: PublishEffect): string {
  return `publish through ${bus}`;
}

/** `line 12`, with the file if it is not that of the entry. */
function placeText({ span, line }: Undecided['place'], from: Undecided['place']): string {
  return span.file === from.span.file ? `line ${line}` : `${span.file}:${line}`;
}

function writeHint(publish: PublishEffect, doubt: DoubtEffect): string {
  const { text, gap, advice = NAME_WRITER } = doubt;
  const where = placeText(publish, doubt);
  return gap === undefined
    ? `If '${text}' writes to the database, the publish in ${where} is a dual write. ${advice}`
    : `The publish in ${where} may be a dual write: ${gap.reason}. ${gap.fix}`;
}

function publishHint({ text, gap, advice = NAME_PUBLISHER }: DoubtEffect): string {
  const remedy = gap === undefined ? advice : `It is not known because ${gap.reason}. ${gap.fix}`;
  return `If '${text}' publishes, this is a dual write. ${remedy}`;
}

/** Returns the entry of an undecided publish, at its own place. */
export function atPublish({ publish, place, cause }: Undecided): Unresolved {
  const at = { span: place.span, line: place.line, text: textOf(publish.effect) };
  switch (cause.kind) {
    case 'doubt': {
      const { text, gap } = cause.doubt;
      const advice =
        gap === undefined ? (cause.doubt.advice ?? NAME_WRITER) : `It is not known because ${gap.reason}. ${gap.fix}`;
      const hint = `If '${text}' in ${placeText(cause.doubt, place)} writes to the database, this is a dual write. ${advice}`;
      return toUnresolved({ ...at, gap }, causeOf(cause.doubt), hint);
    }
    case 'unseen-caller': {
      const { callee, gap } = cause;
      return toUnresolved(
        { ...at, gap },
        gap.reason,
        `'${callee}' may have a caller that writes: ${gap.reason}. ${gap.fix}`,
      );
    }
    // No gap: nothing can be mended, so `check` does not warn of it.
    case 'outside-caller':
      return { ...toUnresolved(at, 'a library may call it after a write', cause.hint), unpaired: cause.unpaired };
    case 'cut-short':
      return toUnresolved(
        at,
        CUT_OFF,
        `'${cause.entry}' reaches more code than is followed. If the rest writes to the database, this is a dual write.`,
      );
    case 'unfollowed':
      return toUnresolved(
        at,
        CUT_OFF,
        `A call of '${cause.callee}' lies beyond what is followed. If that caller writes to the database, this is a dual write.`,
      );
    case 'stored-callback':
      return toUnresolved(
        at,
        'a callback is stored, and no code is seen to run it',
        'This callback is stored, and no code is seen to run it. If it runs after a write, as after a commit, this is a dual write.',
      );
    case 'across-rounds':
      return toUnresolved(at, IN_OTHER_ROUND, ACROSS_ROUNDS);
    case 'distant-write':
      return toUnresolved(
        at,
        'a write is too far from the publish to pair them',
        'A write is on the same path, but too far away to tell whether the event is about it. If it is, this is a dual write.',
      );
  }
}
