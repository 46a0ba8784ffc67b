import path from 'node:path';
import type { Place } from '../../core/place.js';
import { joinPath } from '../../workspace/paths.js';
import { call, type Module, type Runner } from './run.js';
import { unknown, type Value } from './values.js';

/** The files of the project, as a script may read them. */
export interface ProjectFiles {
  /** A path from the root, or from the folder that the tool is started in. Null: there is none. */
  readonly read: (file: string) => string | null;
  readonly list: (folder: string) => readonly string[];
}

export const noFiles: ProjectFiles = { read: () => null, list: () => [] };

/** What `__dirname` and its like stand for, from the root of the project; null: it is none of them. */
export function placeOf({ facts }: Module, source: string): string | null {
  if (/^(?:__dirname|__DIR__|import\.meta\.dirname)$/.test(source)) return path.posix.dirname(facts.file);
  return /^(?:__filename|__FILE__|import\.meta\.(?:url|filename))$/.test(source) ? facts.file : null;
}

const textOf = (text: string, { file, line }: Place): Value => ({ kind: 'text', text, file, line, isOneLine: true });

/** Paths that are put together, and files that are read; null: the call is something else. */
export function ofFiles(
  runner: Runner,
  { name, args, ...at }: { readonly name: string; readonly args: readonly Value[] } & Place,
): Value | null {
  const { files } = runner.shared;
  const texts = args.flatMap((arg) => (arg.kind === 'text' ? [arg.text] : []));
  const [first] = texts;
  const isKnown = args[0]?.kind === 'text' && first !== undefined && !first.includes('${');
  if (/^(?:join|resolve|normalize)$/.test(name))
    return isKnown && texts.length === args.length ? textOf(joinPath(...texts), at) : null;
  if (name === 'dirname') return isKnown ? textOf(path.posix.dirname(first), at) : null;
  if (name === 'fileURLToPath') return args[0] ?? null;
  if (name === 'cwd') return textOf('.', at);
  if (/^readdir(?:Sync)?$/.test(name))
    return isKnown ? { kind: 'list', items: files.list(joinPath(first)).map((file) => textOf(file, at)) } : null;
  if (!/^(?:readFile(?:Sync)?|file_get_contents)$/.test(name)) return null;
  const text = isKnown ? files.read(joinPath(first)) : null;
  const value: Value = text === null ? { kind: 'unknown', text: '', isFile: true } : textOf(text, at);
  const callback = args.at(-1);
  return callback?.kind === 'closure' ? call(runner, callback, [unknown(), value]) : value;
}

/** `new URL('./x.sql', import.meta.url)`. */
export function urlOf([file, base]: readonly Value[], at: Place): Value | null {
  return file?.kind === 'text' && base?.kind === 'text'
    ? textOf(joinPath(path.posix.dirname(base.text), file.text), at)
    : null;
}
