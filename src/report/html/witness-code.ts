import type { WitnessStep } from '../../core/finding.js';
import { cut } from '../text.js';
import { markup, type Markup } from './markup.js';

/** Returns the lines of a source file, or null if it cannot be read. */
export type LinesOf = (file: string) => readonly string[] | null;

const [linesBefore, linesAfter, longestLine] = [1, 2, 200];

/** The code around the steps of a witness, file by file, with each step's number in the margin. */
export function witnessCode(witness: readonly WitnessStep[], linesOf: LinesOf): readonly Markup[] {
  return [...Map.groupBy(witness, ({ file }) => file)].flatMap(([file, steps]) => {
    const lines = linesOf(file);
    return lines === null ? [] : excerpt(file, lines, steps);
  });
}

function excerpt(file: string, lines: readonly string[], steps: readonly WitnessStep[]): Markup {
  const around = (line: number): readonly number[] =>
    Array.from({ length: linesBefore + 1 + linesAfter }, (_, index) => line - linesBefore + index);
  const numbers = [...new Set(steps.flatMap(({ line }) => around(line)))]
    .filter((number) => number >= 1 && number <= lines.length)
    .sort((a, b) => a - b);
  const texts = withoutIndent(numbers.map((number) => lines[number - 1] ?? ''));
  const rows = numbers.map((number, index) => {
    const own = steps.filter(({ line }) => line === number);
    const classes = [own.length > 0 ? 'hit' : '', index > 0 && numbers[index - 1] !== number - 1 ? 'gap' : ''];
    return markup`<tr class="${classes.join(' ').trim()}"><td>${own.map(stepNumber)}</td><td>${number}</td><td>${cut(texts[index] ?? '', longestLine)}</td></tr>\n`;
  });
  return markup`<figure><figcaption>${file}</figcaption><table role="presentation">${rows}</table></figure>`;
}

function withoutIndent(lines: readonly string[]): readonly string[] {
  const indent = Math.min(...lines.map((line) => line.search(/\S/)).filter((column) => column >= 0));
  return lines.map((line) => line.slice(indent));
}

export function stepNumber({ step, role }: WitnessStep): Markup {
  return markup`<b class="step ${role}">${step}</b>`;
}
