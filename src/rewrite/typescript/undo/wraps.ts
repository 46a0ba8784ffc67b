/**
 * Removes a scope, `withOutbox(…)`, from code that another scope still runs. That one needs the wraps to stay:
 * `enlist(…)`, which joins a query to its transaction, and `capture(…)`, which diverts a publish to the outbox. A hunk
 * turns the rewritten lines (`from`) back into the original ones (`to`).
 */
import type { Hunk } from '../../engine/hunks.js';

/** `enlist(this.orders)` or `capture(kafkaBus, producer)`, with the member or the bracket that follows it. */
const WRAP = /\b(?:enlist\(|capture\(\s*[\w$]+(?:\([^()]*\))?,\s*)((?:[^()]|\([^()]*\))+)\)(?=\s*(\??\.[\w$]+|[(<`]))/g;
const ANY_WRAP = /\b(?:enlist|capture|captureCall|afterCommit|waitFor)\(/g;

/** Returns a hunk that takes the scope away and leaves the wraps, or null if they cannot all be placed in the old lines. */
export function keepingWraps(hunk: Hunk): Hunk | null {
  const from = hunk.from.join('\n');
  const original = hunk.to.join('\n');
  const wraps = new Map([...from.matchAll(WRAP)].map((match) => [`${match[1] ?? ''} ${match[2] ?? ''}`, match]));
  let to = original;
  for (const [wrap, inner = '', next = ''] of wraps.values()) {
    const wordEnd = /\w$/.test(next) ? String.raw`(?![\w$])` : '';
    // The wrapped expression in the old lines, where the same member or bracket follows it.
    const plain = new RegExp(String.raw`(?<![\w$.])${escape(inner)}(?=\s*${escape(next)}${wordEnd})`, 'g');
    to = to.replace(plain, () => wrap);
  }
  const count = (text: string): number => text.match(ANY_WRAP)?.length ?? 0;
  if (count(to) !== count(from)) return null;
  return to === original ? hunk : { ...hunk, to: to.split('\n') };
}

function escape(text: string): string {
  return text.replace(/[^\w\s]/g, String.raw`\$&`);
}
