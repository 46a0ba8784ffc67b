import { posix } from 'node:path';
import type { Machine } from '../run/machine.js';
import type { Program } from '../program/program.js';
import { valueOfSymbol } from './modules.js';
import { externalOf, UNKNOWN, type Value } from './values.js';

/** Files by the names that others know them by, and the folder that each is in. */
type Index = ReadonlyMap<string, readonly { readonly file: string; readonly folder: string }[]>;

const indexes = new WeakMap<Program, Index>();

/** What a name stands for that no code declares, where a framework gives every file what is in a folder: `Order` is `api/models/Order.js`. */
export function namedByFolder(machine: Machine, from: string, name: string): Value {
  let index = indexes.get(machine.program);
  if (index === undefined) indexes.set(machine.program, (index = indexOf(machine)));
  // Each application has its own.
  const found = index
    .get(name)
    ?.find(({ file, folder }) => from.startsWith(file.slice(0, file.lastIndexOf(`${folder}/`))));
  const yields = found === undefined ? undefined : machine.catalog.folders.get(found.folder);
  if (found === undefined || yields === undefined) return UNKNOWN;
  const whole = machine.program.exportOf(found.file, '*default');
  if (yields === 'exports') return valueOfSymbol(machine, whole ?? { kind: 'namespace', file: found.file });
  // Whoever has no use for the models of the framework keeps those of another library there.
  const own = whole === null ? UNKNOWN : valueOfSymbol(machine, whole);
  return own.kind === 'external' || own.kind === 'class' ? own : externalOf(yields, { target: name });
}

function indexOf({ program, catalog }: Machine): Index {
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
