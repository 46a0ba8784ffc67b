import { joinPath } from './paths.js';
import { filesIn, type Workspace } from './workspace.js';

/** A route that converts between a message and its integration event. Class names are fully qualified. */
export interface Mapping {
  readonly file: string;
  readonly name: string;
  readonly message: string;
  readonly event: string;
}

/** Finds the result of a mapping's `isPublished`. */
export const IS_PUBLISHED = /(?<=function isPublished\(\)[^{]*\{\s*return )(?:true|false)(?=;)/;

/** Reads the mappings in a folder of generated PHP. */
export function readMappings(workspace: Workspace, outbox: string): readonly Mapping[] {
  return filesIn(workspace, joinPath(outbox, 'Routes')).flatMap((file) => {
    const text = workspace.read(file) ?? '';
    const [message, event] = [returnedClass(text, 'type'), returnedClass(text, 'eventType')];
    return message === null || event === null
      ? []
      : { file, name: resolveName(text, file.replace(/^.*\/|\.php$/g, '')), message, event };
  });
}

/** Returns the `X` of a route's method that returns `X::class`. */
export function returnedClass(text: string, method: string): string | null {
  const [, name] =
    new RegExp(String.raw`function\s+${method}\s*\(\s*\)[^{]*\{\s*return\s+([^\s;:]+)::class`).exec(text) ?? [];
  return name === undefined ? null : resolveName(text, name);
}

/** A formatter may have turned the qualified name into an import. */
export function resolveName(text: string, name: string): string {
  if (name.startsWith('\\')) return name.slice(1);
  const [first = '', ...rest] = name.split('\\');
  const imported = [...text.matchAll(/^use\s+\\?([^\s;]+)(?:\s+as\s+([^\s;]+))?\s*;/gm)].find(
    ([, full = '', alias]) => (alias ?? full.split('\\').at(-1)) === first,
  );
  return [imported?.[1] ?? `${/^namespace\s+([^\s;]+)/m.exec(text)?.[1] ?? ''}\\${first}`, ...rest].join('\\');
}
