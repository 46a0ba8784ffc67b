import { isBuiltin } from 'node:module';
import { posix } from 'node:path';
import type { Catalog } from '../../adapters/catalog.js';
import { harmless } from '../../adapters/harmless.js';
import { oncePerText } from '../../core/memo.js';
import type { FileFacts } from '../../ir/facts.js';
import { isCode, isPath, packageName, type ModuleLinks } from '../../ir/modules.js';
import { visitFile } from '../../ir/visit.js';
import { parseLooseJson, toObject } from '../../workspace/json.js';
import type { Workspace } from '../../workspace/workspace.js';
import { specifiersOf } from './declarations.js';
import type { Program } from './program.js';

const DEPENDENCY_GROUPS = ['dependencies', 'devDependencies', 'peerDependencies', 'optionalDependencies'];

const LOCK_FILES = ['package-lock.json', 'npm-shrinkwrap.json', 'yarn.lock', 'pnpm-lock.yaml', 'bun.lock'];

/** Modules that a runtime or a framework provides: `bun:sqlite`, `$app/stores`. */
const PROVIDED = /^[a-z]+:|^\$(?:env\/|app\/|service-worker)/;

/** Returns one specifier for each missing module, by the name that its symbols have. Such a module may be code of the project behind an alias. */
export function findMissingModules(
  { files }: Program,
  {
    workspace,
    links,
    catalog,
  }: { readonly workspace: Workspace; readonly links: ModuleLinks; readonly catalog: Catalog },
): ReadonlyMap<string, string> {
  const declaredIn = declaredPackages(workspace);
  const isLocked = lockedPackages(workspace);
  const isMissing = (specifier: string, file: string): boolean => {
    const name = packageName(specifier);
    if (links.leadsOut(specifier, file) || specifier.startsWith('#')) return true;
    if (isBuiltin(specifier) || PROVIDED.test(specifier) || Object.hasOwn(harmless, name)) return false;
    const declared = declaredIn(posix.dirname(file));
    return !declared.has(name) && !declared.has(`@types/${name}`) && !isLocked(name);
  };
  const missing = new Map<string, string>();
  for (const facts of files.values())
    for (const specifier of [...specifiersOf(facts), ...loadedSpecifiers(facts)]) {
      const name = packageName(specifier);
      if (missing.has(name) || isPath(specifier) || !isCode(specifier) || !catalog.isForeign(name)) continue;
      if (links.resolve(specifier, facts.file) === null && isMissing(specifier, facts.file))
        missing.set(name, specifier);
    }
  return missing;
}

/** Returns what `import()` and `require` are given where the name of the package is written out, also inside functions. */
function loadedSpecifiers(facts: FileFacts): readonly string[] {
  const specifiers: string[] = [];
  visitFile(facts, (e) => {
    if (e.kind !== 'call' || e.callee.kind !== 'name' || !/^(?:import|require)$/.test(e.callee.name)) return;
    const [given] = e.args;
    if (given?.kind === 'string') specifiers.push(given.value);
    else if (given?.kind === 'template' && !packageName(given.text).includes('${}')) specifiers.push(given.text);
  });
  return specifiers;
}

/** Returns the packages that the manifests in a folder and above it declare. */
function declaredPackages(workspace: Workspace): (folder: string) => ReadonlySet<string> {
  const top = workspace.surroundings?.root ?? '.';
  const declaredIn: (folder: string) => ReadonlySet<string> = oncePerText((folder) => {
    const manifest = toObject(parseLooseJson(workspace.read(posix.join(folder, 'package.json')) ?? ''));
    const own = DEPENDENCY_GROUPS.flatMap((group) => Object.keys(toObject(manifest[group])));
    const isTop = folder === top || (folder.endsWith('..') && folder.length > top.length);
    const above = isTop ? new Set<string>() : declaredIn(posix.join(folder, '..'));
    return own.length === 0 ? above : new Set([...above, ...own]);
  });
  return declaredIn;
}

/** Returns whether a lock file of the project lists a package, as it does an indirect dependency. */
function lockedPackages(workspace: Workspace): (name: string) => boolean {
  const folders = ['.', ...(workspace.surroundings === null ? [] : [workspace.surroundings.root])];
  const locks = folders.flatMap((folder) => LOCK_FILES.map((file) => posix.join(folder, file)));
  return oncePerText((name) => {
    const spellings = [`node_modules/${name}"`, ...['\n', ' ', '"', "'", ' /'].map((before) => `${before}${name}@`)];
    return locks.some((file) => {
      const text = workspace.read(file) ?? '';
      return spellings.some((spelling) => text.includes(spelling));
    });
  });
}
