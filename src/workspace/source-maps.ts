import { readFileSync } from 'node:fs';
import { SourceMap, type SourceMapPayload } from 'node:module';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Place } from '../core/place.js';

/** Turns `file:line:column` of a stack trace into a place in the project's source. `loaded` is the file that ran. */
export type Locate = (site: string) => Place & { readonly loaded: string };

/** A site in compiled code is followed through its source map, if it has one. */
export function createLocator(root: string): Locate {
  const maps = new Map<string, { readonly map: SourceMap | null }>();
  return (site) => {
    const [, name = '', line = '0', column = '1'] = /^(.*?):(\d+)(?::(\d+))?$/.exec(site) ?? [];
    const file = toPath(name, root, root);
    const { map } = maps.getOrInsertComputed(file, () => ({ map: readSourceMap(file) }));
    const entry = map?.findEntry(Number(line) - 1, Number(column) - 1);
    const place =
      entry !== undefined && 'originalSource' in entry
        ? { file: toPath(entry.originalSource, path.dirname(file), root), line: entry.originalLine + 1 }
        : { file, line: Number(line) };
    return {
      ...place,
      loaded: path.relative(root, file),
      file: path.relative(root, place.file).replaceAll(path.sep, '/'),
    };
  };
}

function toPath(name: string, folder: string, root: string): string {
  if (name.startsWith('file:///')) return fileURLToPath(name);
  return name.startsWith('webpack') && name.includes('/./')
    ? path.resolve(root, name.slice(name.indexOf('/./') + 1))
    : path.resolve(folder, name);
}

function readSourceMap(file: string): SourceMap | null {
  try {
    const url = /\/\/# sourceMappingURL=(\S+)\s*$/.exec(readFileSync(file, 'utf8'))?.[1];
    if (url === undefined) return null;
    const json = url.startsWith('data:')
      ? Buffer.from(url.slice(url.indexOf(',') + 1), 'base64').toString()
      : readFileSync(path.resolve(path.dirname(file), decodeURI(url)), 'utf8');
    return new SourceMap(JSON.parse(json) as SourceMapPayload);
  } catch {
    return null;
  }
}
