/** Prints the code that stores an event and returns it from its transaction. */
import type { Aggregate, EventName } from './event.js';
import type { SendNote } from './note-send.js';
import { quoted, type TextStyle } from '../../../../editing/style.js';

/** Returns `await store(manager, orderPlaced, { type: … })`, on several lines if it is too wide for one. */
export function storeLines(
  style: TextStyle,
  indent: string,
  event: {
    readonly variable: string;
    readonly name: EventName;
    readonly aggregate: Aggregate;
    readonly note: SendNote;
    readonly manager: string;
  },
): string {
  const { variable, name, aggregate, note, manager } = event;
  const fields = [
    `type: ${quoted(style, name.type)}`,
    `aggregateType: ${quoted(style, aggregate.type)}`,
    `aggregateId: ${aggregate.id ?? `${variable}.eventId`}`,
    ...(note.dataSource === null ? [] : [`noteSendIn: ${manager}.${note.dataSource}`]),
  ];
  const head = `await store(${manager}, ${variable}, {`;
  const line = `${indent}${head} ${fields.join(', ')} })${style.semicolon}`;
  if (columns(line) <= style.width) return line;
  const broken = fields.map(
    (field, index) => `${indent}${style.indent}${field}${index < fields.length - 1 ? ',' : style.trailingComma}`,
  );
  return [`${indent}${head}`, ...broken, `${indent}})${style.semicolon}`].join(style.eol);
}

/** Columns of a line; a tab counts as two. */
export function columns(line: string): number {
  return line.replaceAll('\t', '  ').length;
}

/**
 * Returns `a` or `{ a, b }`: the expression in which a callback returns variables, and the pattern that receives them.
 */
export function returned(names: readonly string[]): string {
  return names.length === 1 ? names.join('') : `{ ${names.join(', ')} }`;
}
