// Resolves modules that are loaded by a computed path. `${}` marks an unknown part; the export `*default` is `module.exports`.
import { posix } from 'node:path';
import type { Expression } from '../../ir/facts.js';
import { alternatives, union, type Value } from '../domain/values.js';
import { filesOfFolder } from '../symbols/files-loaded.js';
import { functionKey } from '../symbols/keys.js';
import type { Call } from './calls.js';
import { valueOfSymbol } from './modules.js';
import { homeOf, type Frame, type InterpreterState } from './state.js';
import { summarizeFunction } from './summaries.js';

/** Calls the default export of every file that a dynamic path may load, such as models read from a folder. */
export function runLoaded(
  state: InterpreterState,
  frame: Frame,
  path: Expression | undefined,
  args: readonly Value[],
): void {
  for (const file of filesAt(state, frame.file, path)) {
    const defaultExport = state.program.exportOf(file, '*default') ?? state.program.exportOf(file, 'default');
    for (const value of alternatives(valueOfSymbol(state, defaultExport))) {
      if (value.kind !== 'function') continue;
      state.called.add(functionKey(value.file, value.id));
      summarizeFunction(state, {
        value,
        args,
        home: homeOf(state, file, state.program.functionFact(value.file, value.id)),
      });
    }
  }
}

/** Evaluates a folder loader, `requireDirectory(module, './models')`, skipping its `module` argument. Returns null for other packages. */
export function loadedFolder(state: InterpreterState, frame: Frame, module: string, { fact }: Call): Value | null {
  if (!state.catalog.loadsFolders(module)) return null;
  const path = fact.args.find((arg) => !(arg.kind === 'name' && arg.name === 'module'));
  const files = filesOfFolder(state.program, frame.file, path);
  const exported = ({ file }: { readonly file: string }): Value =>
    valueOfSymbol(state, state.program.moduleOf(frame.file, specifierOf(frame.file, file)));
  return {
    kind: 'object',
    fields: new Map(files.map((each) => [each.name, exported(each)])),
    id: `folder:${frame.file}:${fact.start}`,
  };
}

/** Returns the union of the modules that `services[name] = require(path.join(__dirname, file))` may load. Null for other expressions. */
export function modulesByName(state: InterpreterState, from: string, e: Expression): Value | null {
  if (e.kind !== 'call' || e.callee.kind !== 'name' || e.callee.name !== 'require') return null;
  const files = filesAt(state, from, e.args[0]);
  return files.length === 0
    ? null
    : union(...files.map((file) => valueOfSymbol(state, state.program.moduleOf(from, specifierOf(from, file)))));
}

/** With more matching files than this, the match is too vague to use. */
const MOST_ALIKE = 6;

/** Returns the specifiers of the files that match a partly known path: `./setup.${}` for `` require(`./setup.${mode}`) ``. */
export function specifiersLike({ program }: InterpreterState, from: string, text: string): readonly string[] {
  const [folder, name] = [posix.join(posix.dirname(from), posix.dirname(text)), posix.basename(text)];
  if (!text.startsWith('.') || text.indexOf('${}') < text.lastIndexOf('/') || name === '${}') return [];
  const [before, after] = name.split('${}') as [string, string | undefined];
  const isLike = (file: string): boolean => {
    const stem = posix.basename(file).replace(/\.[cm]?[jt]sx?$/, '');
    return (
      posix.dirname(file) === folder &&
      stem.length > before.length + (after ?? '').length &&
      stem.startsWith(before) &&
      stem.endsWith(after ?? '')
    );
  };
  const found = [...program.files.keys()].filter((file) => file !== from && isLike(file));
  return found.length > MOST_ALIKE ? [] : found.map((file) => specifierOf(from, file));
}

/** Adds sibling modules with the same exports, since `` require(`./${process.env.RUNNER ?? 'local'}`) `` may load any of them. */
export function withSimilarModules(
  { program }: InterpreterState,
  from: string,
  specifiers: readonly string[],
): readonly string[] {
  const fileOf = (specifier: string): string | null => {
    const module = program.moduleOf(from, specifier);
    return module !== null && 'file' in module ? module.file : null;
  };
  const namesOf = (file: string): readonly string[] => program.facts(file).exports.map(({ name }) => name);
  const parentFolder = (file: string): string =>
    /\/index\.[cm]?[jt]sx?$/.test(file) ? posix.dirname(posix.dirname(file)) : posix.dirname(file);
  const matched = specifiers.flatMap((specifier) => fileOf(specifier) ?? []);
  const alike = [...program.files.keys()].filter(
    (file) =>
      file !== from &&
      !matched.includes(file) &&
      matched.some((known) => {
        const names = namesOf(known);
        return (
          parentFolder(file) === parentFolder(known) &&
          names.length > 0 &&
          names.every((name) => namesOf(file).includes(name))
        );
      }),
  );
  return alike.length > MOST_ALIKE ? specifiers : [...specifiers, ...alike.map((file) => specifierOf(from, file))];
}

/** Picks from a union of modules the one with this file name: `services.orders` is `services/orders.js`. */
export function moduleNamed(value: Value, name: string): Value {
  const hasName = (file: string): boolean =>
    posix.basename(file).replace(/\.[cm]?[jt]sx?$/, '') === name ||
    (/\/index\.[cm]?[jt]sx?$/.test(file) && posix.basename(posix.dirname(file)) === name);
  return alternatives(value).find((each) => each.kind === 'namespace' && hasName(each.file)) ?? value;
}

/** Returns the files that a dynamic path may refer to: those in its folder, and the index files of direct subfolders. */
function filesAt({ program }: InterpreterState, from: string, path: Expression | undefined): readonly string[] {
  const folder = path === undefined ? null : folderOf(posix.dirname(from), path);
  if (folder === null) return [];
  return [...program.files.keys()].filter(
    (file) =>
      file !== from &&
      (posix.dirname(file) === folder ||
        (posix.basename(file, posix.extname(file)) === 'index' && posix.dirname(posix.dirname(file)) === folder)),
  );
}

/** Returns the folder of `path.join(__dirname, 'models', file)`, `__dirname + '/' + file` or `` `./models/${file}` ``; null if unknown. */
function folderOf(here: string, e: Expression): string | null {
  if (e.kind === 'call' && e.callee.kind === 'member' && (e.callee.name === 'join' || e.callee.name === 'resolve'))
    return joinFromDirname(here, e.args);
  if (e.kind !== 'template') return null;
  const [first] = e.parts;
  if (first?.kind === 'name') return joinFromDirname(here, e.parts);
  return e.text.startsWith('.') ? posix.join(here, posix.dirname(e.text)) : null;
}

/** Joins the parts between a leading `__dirname` and the file name onto `here`. Null unless they are all string literals. */
function joinFromDirname(here: string, [first, ...rest]: readonly Expression[]): string | null {
  if (first?.kind !== 'name' || first.name !== '__dirname') return null;
  const folders = rest.slice(0, -1).map((part) => (part.kind === 'string' ? part.value : null));
  return folders.includes(null) ? null : posix.join(here, ...folders.map((part) => part ?? '')).replace(/\/$/, '');
}

function specifierOf(from: string, file: string): string {
  return `./${posix.relative(posix.dirname(from), file)}`;
}
