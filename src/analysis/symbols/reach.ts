import { phaseCounter, type OnProgress } from '../../core/progress.js';
import type { UnreadImport } from '../../core/report.js';
import type { FileFacts } from '../../ir/facts.js';
import type { Frontend } from '../../ir/frontend.js';
import { isCode, isPath, packageName, type ModuleLinks } from '../../ir/modules.js';
import { isDeclaration } from '../../workspace/paths.js';
import { isBeside, type Workspace } from '../../workspace/workspace.js';
import { specifiersOf } from './declarations.js';
import { isPackageModule, isPackageSource } from '../../workspace/runtime-package.js';

interface Reach extends Pick<ModuleLinks, 'resolve'>, Pick<Frontend, 'isSource'> {
  /** The analysis has a model of the runtime, so it reads only those of its files that other code imports, through their forwarders. */
  readonly isRuntime?: (file: string) => boolean;
  readonly onProgress?: OnProgress;
}

/** Facts of some files, and of what these reach by imports, however far: sources of the project, files beside it, and declarations. */
export function readReached(
  files: readonly string[],
  sources: readonly string[],
  { resolve, isSource, isRuntime, onProgress }: Reach,
  read: (file: string) => FileFacts | null,
): Map<string, FileFacts> {
  const facts = new Map<string, FileFacts>();
  const own = new Set(sources);
  const asked = new Set(files);
  const count = phaseCounter(onProgress, 'parsing', () => asked.size);
  // A set goes on over what is added while it is gone through.
  for (const file of asked) {
    count(file);
    const found = read(file);
    if (found === null) continue;
    facts.set(file, found);
    const specifiers = specifiersOf(found);
    const mayBeForwarder = specifiers.length === 1;
    const isModelled = isRuntime?.(file) === true && !mayBeForwarder;
    if (isModelled && !isPackageModule(file, 'outbox-event')) continue;
    for (const specifier of specifiers) {
      const target = resolve(specifier, file);
      // That module passes on the function `transaction`.
      if (target === null || (isModelled && !isPackageModule(target, 'scope/explicit/transaction'))) continue;
      if (own.has(target) || (isBeside(target) && isSource(target)) || isDeclaration(target) || isPackageSource(target))
        asked.add(target);
    }
  }
  return facts;
}

/** Imports of code that no registry has and that is out of reach: what it writes or publishes is missing from the result. Each package, or path, once. */
export function unreadImports(
  facts: Iterable<FileFacts>,
  { resolve, leadsOut }: ModuleLinks,
  workspace: Workspace,
): readonly UnreadImport[] {
  const found = new Map<string, { readonly file: string; readonly specifier: string; files: number }>();
  for (const each of facts) {
    const { file } = each;
    for (const specifier of specifiersOf(each)) {
      if (!isCode(specifier) || resolve(specifier, file) !== null || !leadsOut(specifier, file)) continue;
      const name = isPath(specifier) ? specifier : packageName(specifier);
      const known = found.get(name);
      if (known === undefined) found.set(name, { file, specifier, files: 1 });
      else known.files += 1;
    }
  }
  return [...found].map(([name, { file, specifier, files }]) => ({
    file,
    line: lineOf(workspace.read(file) ?? '', specifier),
    specifier,
    hint: `'${files === 1 ? specifier : name}' was not read${files === 1 ? '' : `, which ${files} imports ask for`}: it lies outside the project, or only its build is there. Scan a folder that holds both. If a script makes or links it, run that first.`,
  }));
}

/** The packages that files import, each with one of these files. */
export function importedPackages(facts: Iterable<FileFacts>, { resolve }: ModuleLinks): ReadonlyMap<string, string> {
  const packages = new Map<string, string>();
  for (const each of facts) {
    for (const specifier of specifiersOf(each)) {
      const name = packageName(specifier);
      if (!isPath(specifier) && !packages.has(name) && resolve(specifier, each.file) === null)
        packages.set(name, each.file);
    }
  }
  return packages;
}

function lineOf(text: string, specifier: string): number {
  const offset =
    [`'${specifier}'`, `"${specifier}"`].map((quoted) => text.indexOf(quoted)).find((index) => index >= 0) ?? 0;
  return text.slice(0, offset).split('\n').length;
}
