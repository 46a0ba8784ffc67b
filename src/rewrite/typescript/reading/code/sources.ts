/** Lists and searches a service's production source files: no tests, tooling or generated code. */
import { findSpecifiers } from '../../../../core/import-specifiers.js';
import { oncePerObject, oncePerPair } from '../../../../core/memo.js';
import type { ts } from '../../../../core/typescript.js';
import { walk } from '../../../../editing/ast.js';
import { isSource, isTestFile, type Project } from '../../../../editing/project.js';
import { builtBy } from '../../../../frontends/typescript/built.js';
import { isBuilt, isTestSuite } from '../../../../frontends/typescript/sources.js';
import { isNameAssumed } from '../../../../workspace/joins.js';
import { isInFolder } from '../../../../workspace/paths.js';
import { filesIn } from '../../../../workspace/workspace.js';
import type { Code } from './code.js';

/** Files that only a migration tool, a seed or a script loads. */
const TOOLING = /(?:^|[/.-])(?:migrat\w*|seed\w*|scripts?|cli|ormconfig|knexfile|tools?)(?:[/.-]|$)/i;

export interface Source {
  readonly file: string;
  readonly text: string;
}

const listedIn = oncePerObject(({ workspace }: Project) => new Set(workspace.files()));

/** Returns a file's text. Null for a test, a bundle, and a file that is not a source file of the workspace. */
const sourceAt = oncePerPair((project: Project, file: string): Source | null => {
  const listed = listedIn(project);
  if (!isSource(file) || isTestFile(file) || !listed.has(file) || isBuilt(file, listed)) return null;
  const text = project.text(file) ?? '';
  return builtBy(file, text) === null && !isTestSuite(text) ? { file, text } : null;
});

const knownImports = oncePerObject((_: Project) => new Map<string, readonly string[]>());

/** Returns the files of the project that a source loads at run time. */
export function importsOf(project: Project, { file, text }: Source): readonly string[] {
  return knownImports(project).getOrInsertComputed(file, () =>
    findSpecifiers(text.replace(/^(?:im|ex)port type [^'"=;]*['"].*/gm, '')).flatMap(
      (specifier) => project.resolve(specifier, file) ?? [],
    ),
  );
}

const findSources = oncePerService((code, _: null): readonly Source[] => {
  const { root } = code.context.service;
  const { project } = code;
  const pathInService = (file: string): string =>
    root !== '.' && isInFolder(file, root) ? file.slice(root.length) : file;
  const isProduction = ({ file }: Source): boolean =>
    !code.isGenerated(file) &&
    !code.context.services.some(({ outbox }) => isInFolder(file, outbox)) &&
    !TOOLING.test(pathInService(file));
  const found = new Set<Source>();
  const add = (file: string): void => {
    const source = sourceAt(project, file);
    if (source !== null && !found.has(source) && isProduction(source)) found.add(source);
  };
  filesIn(project.workspace, root).forEach(add);
  if (code.hasLibraries && root !== '.') {
    // The loop also visits the files that it adds.
    for (const source of found) importsOf(project, source).forEach(add);
  }
  return [...found];
});

export function sourcesOf(code: Code): readonly Source[] {
  return findSources(code, null);
}

const matchesOf = oncePerObject((_: readonly Source[]) => new Map<string, readonly Source[]>());

/** Returns the sources whose text has a string or matches a pattern. */
export function sourcesWith(code: Code, mention: RegExp | string): readonly Source[] {
  const sources = sourcesOf(code);
  return matchesOf(sources).getOrInsertComputed(`${typeof mention} ${String(mention)}`, () =>
    sources.filter(({ text }) => (typeof mention === 'string' ? text.includes(mention) : text.search(mention) >= 0)),
  );
}

export function isInSources(code: Code, mention: RegExp | string): boolean {
  return sourcesWith(code, mention).length > 0;
}

/** True if the service loads the file at run time. A connection file that no source imports only configures the migration tool. */
export function isLoadedAtRunTime(code: Code, file: string): boolean {
  const { findings, subscribers } = code.context.analysis.result;
  if (findings.some(({ handler }) => handler.file === file)) return true;
  if (subscribers.some((each) => each.file === file)) return true;
  const stem = stemOf(file);
  if (/^(?:main|app|server|src)$/.test(stem) || !file.includes('/'))
    return !/data-?source|config/i.test(stem) || isImported(code, file);
  return isImported(code, file);
}

function stemOf(file: string): string {
  return (
    file
      .replace(/(?:\/index)?\.\w+$/, '')
      .split('/')
      .at(-1) ?? ''
  );
}

/** True if one of the service's sources imports the file, even for types only. A file outside its folder is a source only if imported. */
export const isImported = oncePerService((code: Code, file: string): boolean => {
  if (!isInFolder(file, code.context.service.root)) return sourcesOf(code).some((each) => each.file === file);
  const stem = stemOf(file);
  return sourcesOf(code).some(
    (source) => source.text.includes(stem) && allImportsOf(code.project, source).includes(file),
  );
});

/** Like `importsOf`, with the imports of types. */
const allImportsOf = oncePerPair((project: Project, { file, text }: Source) =>
  findSpecifiers(text).map((specifier) => project.resolve(specifier, file)),
);

/** Returns the nodes that pass a test, in those files of the service whose text matches all `mentions`. */
export function findInSources<Found extends ts.Node>(
  code: Code,
  mentions: RegExp | readonly [RegExp, ...RegExp[]],
  test: (node: ts.Node) => node is Found,
): readonly Found[] {
  const found: Found[] = [];
  const [first, ...rest] = mentions instanceof RegExp ? [mentions] : mentions;
  for (const { file, text } of sourcesWith(code, first)) {
    if (!rest.every((each) => each.test(text))) continue;
    const source = code.project.source(file);
    if (source === null) continue;
    walk(source, (node) => {
      if (test(node)) found.push(node);
    });
  }
  return found;
}

/** Memoizes `find` per service and key (`null` if it needs none), because a scan asks again for every handler. */
export function oncePerService<Key, Fact>(find: (code: Code, key: Key) => Fact): (code: Code, key: Key) => Fact {
  const factsOf = oncePerObject((_: Project) => new Map<string, Map<Key, Fact>>());
  return (code, key) => {
    const name = `${code.context.service.name} ${String(code.hasLibraries)}`;
    const facts = factsOf(code.project).getOrInsertComputed(name, () => new Map<Key, Fact>());
    return facts.getOrInsertComputed(key, () => find(code, key));
  };
}

/** Whether the sources call `joinPool` or `registerDatabase` themselves, and not through a provider, or will after the set-up. */
export function passesPool(code: Code): boolean {
  if (isNameAssumed(code.context.workspace, code.context.service)) return true;
  return isInSources(code, 'joinPool(') || isInSources(code, 'registerDatabase(');
}
