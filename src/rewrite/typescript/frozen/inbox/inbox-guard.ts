/**
 * Prints the `isFirstDelivery` check (the guard), which records a message in the inbox and lets a duplicate skip the
 * subscriber's work. The text follows the file's own style and line width.
 */
import { freeName, takenNames } from '../../../../editing/scope.js';
import { quoted } from '../../../../editing/style.js';
import type { ExplicitDelivery, SubscriberCode } from './subscriber.js';

/** What the guard of a subscriber is made of. */
export interface GuardText {
  readonly indent: string;
  /** Expression of the manager whose transaction does the work. */
  readonly manager: string;
  /** Statements that a duplicate runs instead of the work, without indentation. */
  readonly exit: readonly string[];
}

/**
 * Returns `if (!(await isFirstDelivery(manager, event, 'billing.onPlaced'))) return;`, with each line indented. If that
 * is too wide, the call gets a constant of its own.
 */
export function guardText(
  code: SubscriberCode,
  delivery: ExplicitDelivery,
  { indent, manager, exit }: GuardText,
): string {
  const { style } = code.edits.open(code.file);
  const args = [manager, delivery.message, quoted(style, code.consumer)];
  if (code.messageType !== null) args.push(quoted(style, code.messageType));
  const call = `await isFirstDelivery(${args.join(', ')})`;
  const line = `${indent}if (!(${call})) `;
  const lines = exit.map((statement) => `${indent}${style.indent}${statement}${style.eol}`);
  const leave = exit.length === 1 ? exit.join('') : `{${style.eol}${lines.join('')}${indent}}`;
  if (columns(line + (leave.split(style.eol)[0] ?? '')) <= style.width) return line + leave;
  const name = freeName(['isFirst', 'isNew'], takenNames(code.fn));
  const declaration = `${indent}const ${name} = ${call}${style.semicolon}`;
  const broken = [
    `${indent}const ${name} = await isFirstDelivery(`,
    ...args.map(
      (argument, index) => `${indent}${style.indent}${argument}${index < args.length - 1 ? ',' : style.trailingComma}`,
    ),
    `${indent})${style.semicolon}`,
  ];
  const check = columns(declaration) <= style.width ? declaration : broken.join(style.eol);
  return `${check}${style.eol}${indent}if (!${name}) ${leave}`;
}

/** Columns of a line; a tab counts as two. */
function columns(line: string): number {
  return line.replaceAll('\t', '  ').length;
}
