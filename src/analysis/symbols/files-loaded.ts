import { posix } from 'node:path';
import { matchesGlob } from '../../core/glob.js';
import type { Expression } from '../../ir/facts.js';
import { dotted } from '../../ir/visit.js';
import type { Program } from './program.js';
import { constantText } from './tokens.js';

interface Loaded {
  readonly file: string;
  /** What it is called in the container. */
  readonly name: string;
}

/** The files that patterns lead to, `loadModules(['services/*.js'], { formatName: 'camelCase' })`. Functions that make the names nearly all do what `camelCase` does. */
export function filesLoaded(
  program: Program,
  from: string,
  [patterns, options]: readonly Expression[],
): readonly Loaded[] {
  const format =
    options?.kind === 'object' ? options.properties.find(({ name }) => name === 'formatName')?.value : undefined;
  const formatName = format === undefined ? null : constantText(program, from, format);
  if (formatName !== null && formatName !== 'camelCase') return [];
  const items = patterns?.kind === 'array' ? patterns.items : patterns === undefined ? [] : [patterns];
  const found = items.flatMap((item) => {
    const pattern = item.kind === 'array' ? item.items[0] : item;
    return filesAt(program, from, pattern === undefined ? null : patternOf(program, from, pattern));
  });
  return [...new Set(found)].map((file) => ({ file, name: nameOf(file, format !== undefined) }));
}

/** The files in a folder that is loaded as a whole, `requireDir('./models')`, by their names; also where only the end of its path is known: `path.join(ROOT, 'models')`. */
export function filesOfFolder(program: Program, from: string, path: Expression | undefined): readonly Loaded[] {
  const folder = path?.kind === 'object' ? path.properties.find(({ name }) => name === 'dirname')?.value : path;
  if (folder === undefined) return [];
  const pattern =
    patternOf(program, from, folder) ??
    (folder.kind === 'call' ? patternOf(program, from, { ...folder, args: folder.args.slice(1) }) : null);
  return pattern === null
    ? []
    : filesAt(program, from, `${pattern.replace(/\/$/, '')}/*`).map((file) => ({ file, name: nameOf(file, false) }));
}

function nameOf(file: string, isCamelCase: boolean): string {
  const name = posix.basename(file).replace(/\.[cm]?[jt]sx?$/, '');
  return isCamelCase
    ? name
        .replace(/[^A-Za-z\d]+(.)/g, (_, next: string) => next.toUpperCase())
        .replace(/^[A-Z]/, (first) => first.toLowerCase())
    : name;
}

/** Files below the folder of the call, or below the nearest one above it where the pattern leads somewhere: it counts from where the process was started. What is built is there as source. */
function filesAt(program: Program, from: string, pattern: string | null): readonly string[] {
  if (pattern === null) return [];
  for (let folder = posix.dirname(from); ; folder = posix.dirname(folder)) {
    for (const each of [pattern, pattern.replace(/^(?:\.\/)?[^/*]+\//, 'src/')]) {
      const glob = withAnyExtension(posix.join(folder, each));
      const found = [...program.files.keys()].filter((file) => file !== from && matchesGlob(file, glob));
      if (found.length > 0) return found;
    }
    if (folder === '.' || folder === '/') return [];
  }
}

/** `'services/*.js'`, `` `${__dirname}/../services/*.js` ``, `path.join(__dirname, 'services', '*.js')`. */
function patternOf(program: Program, from: string, e: Expression): string | null {
  const text = constantText(program, from, e);
  if (text !== null) return text;
  const url = urlOf(e);
  if (url !== null) return constantText(program, from, url);
  if (e.kind === 'template')
    return e.text.startsWith('${}') && !e.text.includes('${}', 3) ? e.text.slice(3).replace(/^\//, '') : null;
  if (e.kind !== 'call' || !['join', 'resolve'].includes(functionName(e.callee))) return null;
  const parts = e.args.map((arg) => (isOwnFolder(arg) ? '.' : constantText(program, from, arg)));
  return parts.includes(null) ? null : posix.join(...parts.map((part) => part ?? ''));
}

/** `join`, also of `path.join`. */
function functionName(callee: Expression): string {
  return dotted(callee)?.split('.').at(-1) ?? '';
}

/** `__dirname`, `import.meta.dirname`, `path.dirname(fileURLToPath(import.meta.url))`. */
function isOwnFolder(e: Expression): boolean {
  if (e.kind === 'call') return functionName(e.callee) === 'dirname';
  return dotted(e) === '__dirname' || (e.kind === 'member' && e.name === 'dirname' && e.object.kind === 'other');
}

/** The path in `new URL('./services/*.js', import.meta.url).pathname`, also within `fileURLToPath(…)`. */
function urlOf(e: Expression): Expression | null {
  if (e.kind === 'new') return dotted(e.callee) === 'URL' && e.args.length === 2 ? (e.args[0] ?? null) : null;
  if (e.kind === 'member') return e.name === 'pathname' || e.name === 'href' ? urlOf(e.object) : null;
  return e.kind === 'call' && functionName(e.callee) === 'fileURLToPath' && e.args[0] !== undefined
    ? urlOf(e.args[0])
    : null;
}

/** Returns a pattern that matches scripts with any extension. */
function withAnyExtension(pattern: string): string {
  return `${pattern.replace(/\.(?:[cm]?[jt]sx?|\{[^}]*\}|\*)$/, '')}.?([cm])[jt]s?(x)`;
}
