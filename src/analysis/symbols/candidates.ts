import { posix } from 'node:path';
import type { Catalog } from '../../adapters/catalog.js';
import { harmless } from '../../adapters/harmless.js';
import type { Config } from '../../core/config.js';
import { oncePerText } from '../../core/memo.js';
import type { Frontend } from '../../ir/frontend.js';
import { packageName, type ModuleResolver } from '../../ir/modules.js';
import { findManifests, type Manifest } from '../../workspace/manifests.js';
import { isKnownStack } from '../../workspace/stacks.js';
import type { Workspace } from '../../workspace/workspace.js';

/** The name of a method that is called: `Orders.insertOne(`. */
const CALLED = /\.\s*(\w+)\s*\(/g;

/** Packages that draw pages in a browser, and those by which the same code has a server as well. */
const BROWSER = ['react-dom', 'vue', 'svelte', 'preact', 'solid-js', 'react-native', '@angular/core'] as const;
const SERVER = [
  'next',
  'nuxt',
  'astro',
  'gatsby',
  '@sveltejs/kit',
  '@remix-run/node',
  '@react-router/node',
  '@tanstack/react-start',
  '@angular/ssr',
  'vike',
  'express',
  'fastify',
  'koa',
  'hono',
  '@hono/node-server',
  '@nestjs/core',
  '@hapi/hapi',
  'h3',
] as const;

/** What is left to read, and what the rest imports. */
export interface Candidates {
  readonly files: readonly string[];
  /** Packages that the files left out import, each with one of these files. */
  readonly importedElsewhere: ReadonlyMap<string, string>;
}

/**
 * The sources that can have part in a dual write. A package of the project has none when neither its manifest nor its files name anything
 * that stores or that carries messages out of the process, and nothing that it imports does, however far: a front end, most of all. Plug-ins
 * count too: they are given what they store and publish with. A package counts as a whole, as code may be wired without imports: by a
 * container, by reading a folder. What its files import elsewhere is no candidate, but is read when it is reached. Nothing is parsed for this.
 */
export function candidatesAmong(
  sources: readonly string[],
  given: {
    readonly workspace: Workspace;
    readonly resolve: ModuleResolver;
    readonly frontend: Frontend;
    readonly catalog: Catalog;
    readonly config: Config;
  },
): Candidates {
  const { workspace, config } = given;
  const everything: Candidates = { files: sources, importedElsewhere: new Map() };
  // Functions named in the configuration may stand anywhere.
  if (config.publishers.length > 0 || config.writers.length > 0) return everything;
  const isMeant = oncePerText((module) => isAtEdge(given.catalog, module));
  const graph = readImports(sources, given);
  const manifests = findManifests(workspace);
  const packageOf = nearest(manifests.map(({ root }) => root));
  const packagesImporting = (names: readonly string[]): ReadonlySet<string> =>
    new Set(
      [...graph]
        .filter(([, { packages }]) => packages.some((name) => names.includes(packageName(name))))
        .map(([file]) => packageOf(file)),
    );
  const wanted = new Set(
    manifests.filter(({ dependencies }) => [...dependencies].some(isMeant)).map(({ root }) => root),
  );
  const atEdge = [...graph.keys()].filter((file) => graph.get(file)?.packages.some(isMeant) === true);
  const pages = new Set(manifests.filter(isFrontEnd).map(({ root }) => root));
  // A front end that only takes types and constants from a server is none.
  const reaching = importersOf(atEdge, graph);
  const importers = importersOf([...atEdge, ...[...graph.keys()].filter((file) => wanted.has(packageOf(file)))], graph);
  // What draws pages is built into them: often no manifest has it as a dependency.
  const drawing = packagesImporting(BROWSER);
  const serving = new Set([...packagesImporting(SERVER), ...manifests.filter(hasServer).map(({ root }) => root)]);
  const isOfPages = (root: string): boolean => pages.has(root) || (drawing.has(root) && !serving.has(root));
  for (const file of importers) if (!isOfPages(packageOf(file)) || reaching.has(file)) wanted.add(packageOf(file));
  const callsStore = (file: string): boolean =>
    [...(workspace.read(file) ?? '').matchAll(CALLED)].some(
      ([, name]) => given.catalog.ownerOfWrite(name as string) !== undefined,
    );
  // A server may depend on the pages that it serves.
  const isOpen = (root: string): boolean => !wanted.has(root) && !pages.has(root) && !drawing.has(root);
  for (const root of plugIns(graph, { manifests, packageOf, wanted, isOpen, callsStore })) wanted.add(root);
  // Alone, a plug-in names nothing that it stores and publishes with.
  if (wanted.size === 0) for (const file of sources) if (!pages.has(packageOf(file))) wanted.add(packageOf(file));
  const [files, others] = [
    sources.filter((file) => wanted.has(packageOf(file))),
    sources.filter((file) => !wanted.has(packageOf(file))),
  ];
  return {
    files,
    importedElsewhere: new Map(
      others.flatMap((file) =>
        (graph.get(file)?.packages ?? []).map((specifier) => [packageName(specifier), file] as const),
      ),
    ),
  };
}

interface FileImports {
  /** Files of the project. */
  readonly files: readonly string[];
  /** Specifiers of everything else. */
  readonly packages: readonly string[];
}

interface Packages {
  readonly manifests: readonly Manifest[];
  readonly packageOf: (file: string) => string;
  /** The folders of those that count. */
  readonly wanted: ReadonlySet<string>;
  /** Whether a package may yet come to count. */
  readonly isOpen: (root: string) => boolean;
  /** Whether a file calls what only stores have: `context.collections.Orders.insertOne(…)`. */
  readonly callsStore: (file: string) => boolean;
}

/**
 * The packages that name nothing that they store and publish with, as whoever loads them gives them all that: they call what only stores have,
 * or one that counts depends on them and imports none of their files, so that it loads them by name.
 */
function plugIns(
  graph: ReadonlyMap<string, FileImports>,
  { manifests, packageOf, wanted, isOpen, callsStore }: Packages,
): ReadonlySet<string> {
  const imported = new Set(
    [...graph].flatMap(([file, { files }]) => files.map((target) => `${packageOf(file)} ${packageOf(target)}`)),
  );
  const isLoadedBy = (by: Manifest, { name, root }: Manifest): boolean =>
    name !== null && by.dependencies.has(name) && !imported.has(`${by.root} ${root}`);
  const loading = manifests.filter(({ root }) => wanted.has(root));
  const loaded = manifests
    .filter((manifest) => isOpen(manifest.root) && loading.some((by) => isLoadedBy(by, manifest)))
    .map(({ root }) => root);
  const using = [...graph.keys()].filter((file) => isOpen(packageOf(file)) && callsStore(file)).map(packageOf);
  return new Set([...loaded, ...using]);
}

function isFrontEnd(manifest: Manifest): boolean {
  return BROWSER.some((name) => manifest.dependencies.has(name)) && !hasServer(manifest);
}

function hasServer({ dependencies }: Manifest): boolean {
  return SERVER.some((name) => dependencies.has(name));
}

/** Whether a package stores, or carries messages out of the process. A client for requests does so only in a project that has more than that. */
function isAtEdge(catalog: Catalog, module: string): boolean {
  const name = packageName(module);
  if (harmless[name] === 'neither') return false;
  return (
    catalog.isStore(module) ||
    catalog.isBroker(module) ||
    catalog.isStore(name) ||
    catalog.isBroker(name) ||
    isKnownStack(name)
  );
}

/** The imports of files and of what these reach, beside the project too. */
function readImports(
  sources: readonly string[],
  {
    workspace,
    resolve,
    frontend,
  }: { readonly workspace: Workspace; readonly resolve: ModuleResolver; readonly frontend: Frontend },
): Map<string, FileImports> {
  const graph = new Map<string, FileImports>();
  // A set goes on over what is added while it is gone through.
  const asked = new Set(sources);
  for (const file of asked) {
    const [files, packages] = [[] as string[], [] as string[]];
    for (const specifier of frontend.scanImports(workspace.read(file) ?? '')) {
      const target = resolve(specifier, file);
      if (target === null) packages.push(specifier);
      else if (frontend.isSource(target)) {
        files.push(target);
        asked.add(target);
      }
    }
    graph.set(file, { files, packages });
  }
  return graph;
}

/** Files, and those that import them, however far. */
function importersOf(files: readonly string[], graph: ReadonlyMap<string, FileImports>): ReadonlySet<string> {
  const importers = new Map<string, string[]>();
  for (const [file, { files: targets }] of graph) {
    for (const target of targets) {
      const known = importers.get(target);
      if (known === undefined) importers.set(target, [file]);
      else known.push(file);
    }
  }
  const found = new Set(files);
  for (const file of found) for (const importer of importers.get(file) ?? []) found.add(importer);
  return found;
}

/** Finds the innermost of some folders around a file. */
export function nearest(roots: readonly string[]): (file: string) => string {
  const known = new Map(roots.map((root) => [root, root]));
  const find = (folder: string): string => {
    const found =
      known.get(folder) ??
      (folder === '.' || folder === '/' || folder.endsWith('..') ? folder : find(posix.dirname(folder)));
    known.set(folder, found);
    return found;
  };
  return oncePerText((file) => find(posix.dirname(file)));
}
