import type { SourceLine } from '../core/outcome.js';
import { printable } from './text.js';

/** Formats the code that a question is about, with line numbers and without the indentation that all lines share. */
export function formatSourceLines(lines: readonly SourceLine[] = []): readonly string[] {
  const indent = Math.min(...lines.map(({ text }) => text.search(/\S/)).filter((at) => at >= 0));
  const width = String(lines.at(-1)?.line).length;
  return lines.flatMap(({ line, text }, at) => {
    const isAfterOmission = line > (lines[at - 1]?.line ?? line) + 1;
    const code = printable(text.slice(indent).replaceAll('\t', '  '));
    return [...(isAfterOmission ? ['    …'] : []), `    ${String(line).padStart(width)} | ${code}`.trimEnd()];
  });
}
