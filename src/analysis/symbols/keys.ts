import type { FunctionRef } from '../../core/finding.js';
import { oncePerText } from '../../core/memo.js';
import type { Span } from '../../core/place.js';
import type { ClassRef } from './program.js';

/** Name of the code at the top of a file. */
export const MODULE = '(module)';

/** The code at the top of a file, as a function. */
export function moduleRef(file: string): FunctionRef {
  return { name: MODULE, file, line: 1, span: { file, start: 0, end: 0 }, className: null };
}

export function spanOf(file: string, range: { readonly start: number; readonly end: number }): Span {
  return { file, start: range.start, end: range.end };
}

export function spanKey(span: Span): string {
  return `${span.file}:${span.start}:${span.end}`;
}

/** Keys are interned, since every map would hash a new string again. */
const keysIn = oncePerText((): string[] => []);

export function functionKey(file: string, id: number): string {
  return (keysIn(file)[id] ??= `${file}#${id}`);
}

export function classKey(ref: ClassRef): string {
  return functionKey(ref.file, ref.id);
}

const variableKeysOf = oncePerText((file) => oncePerText((name) => `${file}#${name}`));

/** Key of a module-level variable or type. */
export function variableKey(file: string, name: string): string {
  return variableKeysOf(file)(name);
}

const memberKeysOf = oncePerText((owner) => oncePerText((name) => `${owner}.${name}`));

/** Key of a field or a method of a class. */
export function memberKey(ref: ClassRef, name: string): string {
  return memberKeysOf(classKey(ref))(name);
}
