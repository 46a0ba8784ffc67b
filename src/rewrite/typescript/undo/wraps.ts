/**
 * Takes a scope out of code that another scope still runs, and keeps the wraps that the other one needs: `enlist(…)`,
 * which joins a query to its transaction, and `capture(…)`, which diverts a publish to the outbox.
 *
 *     await withOutbox(options, () => enlist(this.orders).save(order));   // the hunk's rewritten lines, `from`
 *     await this.orders.save(order);                                      // its original lines, `to`
 *     await enlist(this.orders).save(order);                              // the `to` that this file returns
 */
import type { Hunk } from '../../engine/hunks.js';
import { WRAPPER_NAMES } from '../../../core/scope-names.js';

/**
 * Matches `enlist(this.orders)` or `capture(kafkaBus, producer)`. Group 1 is the wrapped expression, and group 2 is the
 * member or the bracket that follows the wrap.
 */
const WRAP =
  /\b(?:enlist\(|outsideScope\(|capture\(\s*[\w$]+(?:\([^()]*\))?,\s*)((?:[^()]|\([^()]*\))+)\)(?=\s*(\??\.[\w$]+|[(<`]))/g;
const ANY_WRAP = new RegExp(String.raw`\b(?:${WRAPPER_NAMES})\(`, 'g');

/**
 * Returns a hunk that takes the scope away and leaves the wraps, or null if they cannot all be placed in the old lines.
 * `all` are the hunks of its function: a diff may remove a line in one, and add it with its new indentation in another.
 */
export function keepingWraps(hunk: Hunk, all: readonly Hunk[]): Hunk | null {
  const keepsCount = (hunks: readonly Hunk[]): boolean =>
    countWraps(hunks.flatMap((each) => withWraps(each, hunks).to)) === countWraps(hunks.flatMap(({ from }) => from));
  if (all.every((each) => keepsCount([each]))) return withWraps(hunk, [hunk]);
  return keepsCount(all) ? withWraps(hunk, all) : null;
}

function countWraps(lines: readonly string[]): number {
  return lines.join('\n').match(ANY_WRAP)?.length ?? 0;
}

/** Puts the wraps that stand in `sources` into a hunk's old lines. */
function withWraps(hunk: Hunk, sources: readonly Hunk[]): Hunk {
  const from = sources.flatMap((each) => each.from).join('\n');
  const original = hunk.to.join('\n');
  const wraps = new Map([...from.matchAll(WRAP)].map((match) => [`${match[1] ?? ''} ${match[2] ?? ''}`, match]));
  let to = original;
  for (const [wrap, inner = '', next = ''] of wraps.values()) {
    const wordEnd = /\w$/.test(next) ? String.raw`(?![\w$])` : '';
    // The wrapped expression in the old lines, where the same member or bracket follows it.
    const plain = new RegExp(
      String.raw`(?<![\w$.])${RegExp.escape(inner)}(?=\s*${RegExp.escape(next)}${wordEnd})`,
      'g',
    );
    to = to.replace(plain, () => wrap);
  }
  return to === original ? hunk : { ...hunk, to: to.split('\n') };
}
