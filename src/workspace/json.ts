import { applyEdits, format, modify, parse, type Edit, type JSONPath, type ParseError } from 'jsonc-parser';
import { lineIn } from '../core/place.js';
import { joinPath } from './paths.js';
import type { Workspace } from './workspace.js';
import { oncePerFileText } from '../core/memo.js';

/** JSON as people write it in tsconfig files: comments and trailing commas. Null when it can't be read even so. */
export function parseLooseJson(text: string): unknown {
  if (text === '') return null;
  try {
    // Most files are strict JSON, which the built-in parser reads much faster.
    return JSON.parse(text);
  } catch {
    const errors: ParseError[] = [];
    const value: unknown = parse(withoutMark(text), errors, { allowTrailingComma: true });
    return errors.length === 0 ? value : null;
  }
}

/** The line of the first mistake in a text that is no JSON. */
export function lineOfError(text: string): number {
  const errors: ParseError[] = [];
  const json = withoutMark(text).trimEnd();
  parse(json, errors, { disallowComments: true });
  return lineIn(json, errors[0]?.offset ?? 0);
}

/** The text with a value at this path, or with one more item before the one that is there; all else stays as it is written. */
export function editJson(text: string, path: JSONPath, value: unknown, { isInsertion = false } = {}): string {
  const json = withoutMark(text);
  // Package managers sort dependencies, and Yarn would do it at the next install.
  const section = String(path[0]);
  const isDependency =
    path.length === 2 &&
    /^(?:(?:d|devD)ependencies|require)$/.test(section) &&
    section in toObject(parseLooseJson(json));
  // Composer lists PHP and its extensions first.
  const comesBefore = (key: string): boolean => key < String(path[1]) || (section === 'require' && !key.includes('/'));
  const getInsertionIndex = (keys: readonly string[]): number =>
    isDependency ? keys.findLastIndex(comesBefore) + 1 : keys.length;
  const edits = modify(json, path, value, { isArrayInsertion: isInsertion, getInsertionIndex }).map((edit) => ({
    ...edit,
    content: json.includes('\n') ? inStyle(json, edit) : edit.content,
  }));
  return text.slice(0, text.length - json.length) + applyEdits(json, edits);
}

/** What an edit puts in has no white space: with that of the text around, on lines of its own. */
function inStyle(json: string, { offset, length, content }: Edit): string {
  const eol = json.includes('\r\n') ? '\r\n' : '\n';
  const step = /^([ \t]+)"/m.exec(json)?.[1] ?? '  ';
  const outer = /^[ \t]*/.exec(json.slice(json.lastIndexOf('\n', offset - 1) + 1))?.[0] ?? '';
  const [isLast, isBefore] = [content.startsWith(','), content.endsWith(',')];
  const isOnly = length === 0 && !isLast && !isBefore;
  const line = eol + outer + (isOnly ? step : '');
  const bare = content.replace(/^,|,$/g, '');
  const spaced = applyEdits(
    bare,
    format(bare, undefined, { insertSpaces: !step.includes('\t'), tabSize: step.length, eol }),
  ).replaceAll(eol, line);
  const hasShortLists = /\["[^"\n]*"[,\]]/.test(json);
  const item = hasShortLists
    ? spaced.replaceAll(
        /\[\s*("[^"\n]*"(?:,\s*"[^"\n]*")*)\s*\]/g,
        (_, items: string) => `[${items.replaceAll(/,\s+/g, ', ')}]`,
      )
    : spaced;
  if (isLast) return `,${line}${item}`;
  // A first property is inserted right after the brace, and a first item at the item that follows.
  const gap = /^\s*/.exec(json.slice(offset))?.[0] ?? '';
  if (isBefore && gap !== '') return `${gap}${item.replaceAll(line, gap)},`;
  if (isBefore) return `${item},${line}`;
  return isOnly ? `${line}${item}${eol}${outer}` : item;
}

function withoutMark(text: string): string {
  return text.replace(/^\ufeff/, '');
}

export type JsonObject = Readonly<Record<string, unknown>>;

/** The value as an object; an empty one when it is something else. */
export function toObject(value: unknown): JsonObject {
  return isObject(value) ? value : {};
}

export function isObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** The strings of an array; none when the value is something else. */
export function toStrings(value: unknown): readonly string[] {
  return Array.isArray(value) ? value.filter((item): item is string => typeof item === 'string') : [];
}

/** Returns the object in a JSON file, or an empty one if the file is missing or broken. */
export function readObject(workspace: Pick<Workspace, 'read'>, file: string): JsonObject {
  return parseObject(file, workspace.read(file) ?? '');
}

const parseObject = oncePerFileText((text) => toObject(parseLooseJson(text)));

export function manifestIn(workspace: Pick<Workspace, 'read'>, folder: string): JsonObject {
  return readObject(workspace, joinPath(folder, 'package.json'));
}
