import type { Problem } from '../../core/problem.js';
import { count } from '../../report/figures.js';
import { printable, type TextStyle } from '../../report/text.js';
import { isError, type HandlerResult } from './conclude.js';

const maxRemarks = 4;
const maxLabelWidth = 56;

/** One line for each handler, then what concerns the whole run, and what to do. Neighbours with one remedy have it once. */
export function renderProof(results: readonly HandlerResult[], general: readonly Problem[], style: TextStyle): string {
  const width = Math.min(maxLabelWidth, Math.max(...results.map(({ label }) => label.length)));
  const sorted = [...results].sort(
    (a, b) => Number(a.proof.observed.calls === 0) - Number(b.proof.observed.calls === 0),
  );
  const lines = sorted.flatMap(({ label, proof: { verdict, summary, observed }, remarks, remedy }, at) => {
    const isShared = remarks.length === 0 && remedy === sorted[at + 1]?.remedy;
    const colour = verdict === 'proved' ? style.green : verdict === 'not-proved' ? style.yellow : style.red;
    const calls =
      observed.calls === 0 ? '' : `${String(observed.calls).padStart(3)} ${observed.calls === 1 ? 'call ' : 'calls'}`;
    const more = remarks.length > maxRemarks ? [`and ${remarks.length - maxRemarks} more; --format json has all`] : [];
    return [
      `${style.bold(printable(label).padEnd(width))}  ${calls.padEnd(9)}  ${colour(printable(summary))}`,
      ...(remedy === undefined || isShared ? [] : [`    ${style.dim('fix')}  ${printable(remedy)}`]),
      ...[...remarks.slice(0, maxRemarks), ...more].map((remark) => `    ${printable(remark)}`),
    ];
  });
  const proved = results.filter(({ proof }) => proof.verdict === 'proved').length;
  const errors =
    general.length > 0
      ? general
      : results.flatMap(({ problems, remedy }) => (remedy === undefined ? problems : [])).filter(isError);
  return [
    ...lines,
    '',
    `${proved} of ${count(results.length, 'rewritten handler')} proved.`,
    ...general.map(({ message }) => `${style.red('error')}  ${printable(message)}`),
    ...new Set(errors.map(({ fix }) => `  ${style.dim('fix')}  ${printable(fix)}`)),
  ].join('\n');
}
