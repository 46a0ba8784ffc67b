import { posix } from 'node:path';
import { externalOf, UNKNOWN, type Value } from '../domain/values.js';
import type { Program } from '../symbols/program.js';
import { valueOfSymbol } from './modules.js';
import type { InterpreterState } from './state.js';

/** Maps a global name to the files that define it, each with its folder. */
type Index = ReadonlyMap<string, readonly { readonly file: string; readonly folder: string }[]>;

const indexes = new WeakMap<Program, Index>();

/** Resolves an undeclared name that a framework makes global from a folder: in Sails, `Order` is `api/models/Order.js`. */
export function namedByFolder(state: InterpreterState, from: string, name: string): Value {
  const index = indexes.getOrInsertComputed(state.program, () => indexOf(state));
  // Each application has its own folder: take the one whose root contains the file `from`.
  const found = index
    .get(name)
    ?.find(({ file, folder }) => from.startsWith(file.slice(0, file.lastIndexOf(`${folder}/`))));
  // The adapter gives the library type of the folder's files, or `exports` for a file's own `module.exports` (`*default`).
  const yields = found === undefined ? undefined : state.catalog.folders.get(found.folder);
  if (found === undefined || yields === undefined) return UNKNOWN;
  const moduleExports = state.program.exportOf(found.file, '*default');
  if (yields === 'exports') return valueOfSymbol(state, moduleExports ?? { kind: 'namespace', file: found.file });
  // The folder may hold another library's models instead of the framework's.
  const exported = moduleExports === null ? UNKNOWN : valueOfSymbol(state, moduleExports);
  return exported.kind === 'external' || exported.kind === 'class' ? exported : externalOf(yields, { target: name });
}

function indexOf({ program, catalog }: InterpreterState): Index {
  const index = new Map<string, { file: string; folder: string }[]>();
  for (const file of program.files.keys()) {
    const folder = [...catalog.folders.keys()].find(
      (each) => posix.dirname(file) === each || posix.dirname(file).endsWith(`/${each}`),
    );
    const name = posix.basename(file, posix.extname(file));
    if (folder !== undefined) index.set(name, [...(index.get(name) ?? []), { file, folder }]);
  }
  return index;
}
