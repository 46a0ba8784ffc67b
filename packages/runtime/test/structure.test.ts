import { readFileSync } from 'node:fs';
import { posix as path } from 'node:path';
import { globSync } from 'tinyglobby';
import { expect, test } from 'vitest';
import { sources, variantsByModule } from '../build/modules.mjs';

const root = 'packages/runtime/src';
const read = (file) => readFileSync(path.join(root, file), 'utf8');
const stems = globSync('**/*.ts', { cwd: root }).map((file) => file.slice(0, -3));

/** Imports of types count too. */
const imports = stems.flatMap((from) =>
  [...read(`${from}.ts`).matchAll(/^(?:import|export) ([^;]*?) from '(\..*)\.js';/gm)].map(([, names, specifier]) => ({
    from,
    to: path.join(from, '..', specifier),
    names: names.match(/\w+/g) ?? [],
  })),
);

/** From each selector to its variants, one of which takes its place in a service. */
const selections = [...variantsByModule].flatMap(([module, variants]) =>
  variants.map((variant) => ({ from: sources[module], to: sources[`${module}.${variant}`] })),
);

/** MongoDB's store names a variant of `database` for its types. The package loads the selector instead. */
const betweenFolders = imports
  .filter(({ from }) => selections.every((each) => each.from !== from))
  .map(({ from, to }) => ({ from, to: to === sources['database.mongodb'] ? sources.database : to }));

function findCycles(edges) {
  const targets = new Map();
  for (const { from, to } of edges) targets.set(from, [...(targets.get(from) ?? []), to]);
  return [...targets.keys()].filter((start) => {
    const reached = new Set(targets.get(start));
    for (const each of reached) for (const next of targets.get(each) ?? []) reached.add(next);
    return reached.has(start);
  });
}

test('each file is in a folder of the README, and imports only from the folders above it there', () => {
  const folders = [...read('README.md').matchAll(/^\| `([\w-]+\/)`/gm)].map(([, folder]) => folder);
  const rank = (stem) => folders.findIndex((folder) => stem.startsWith(folder));
  expect(imports.length).toBeGreaterThan(1000);
  expect(stems.filter((stem) => rank(stem) < 0)).toEqual([]);
  expect(betweenFolders.filter(({ from, to }) => rank(to) > rank(from))).toEqual([]);
  const { exports } = JSON.parse(read('../package.json'));
  expect(folders.filter((folder) => exports[`./${folder}*`] !== null)).toEqual([]);
});

test('the explicit form imports nothing of the scope, whichever library a service has', () => {
  const reached = new Set(
    ['outbox-event', 'register-database', 'capture', 'recovery/start'].map((name) => sources[name]),
  );
  for (const stem of reached)
    for (const { from, to } of [...imports, ...selections]) if (from === stem) reached.add(to);
  expect(reached).toContain('orms/mongoose/library');
  expect([...reached].filter((stem) => /^(?:scope|manual|output)\//.test(stem))).toEqual([]);
});

// In a cycle, the package's modules would see exports that are still empty.
test('no files import each other, whichever variants a service has', () => {
  expect(findCycles([...imports, ...selections])).toEqual([]);
});

test('no folders side by side import each other, at any depth', () => {
  const edges = betweenFolders.flatMap((edge) => {
    const [from, to] = [edge.from, edge.to].map((stem) => path.dirname(stem).split('/'));
    const fork = from.findIndex((name, at) => name !== to[at]);
    if (fork < 0 || fork === to.length) return [];
    return { from: from.slice(0, fork + 1).join('/'), to: to.slice(0, fork + 1).join('/') };
  });
  expect(findCycles(edges)).toEqual([]);
});

test('the state through which the parts meet is used only by the file that owns it', () => {
  const state = ['joins', 'runtime', 'recovery', 'tracing'];
  expect(imports.filter(({ names }) => names.some((name) => state.includes(name)))).toEqual([]);
});

test("each name has a source of its own, and takes no other source's path", () => {
  expect(Object.values(sources).filter((stem) => !stems.includes(stem))).toEqual([]);
  expect(new Set(Object.values(sources)).size).toBe(Object.keys(sources).length);
  expect(stems.filter((stem) => (sources[stem] ?? stem) !== stem)).toEqual([]);
});
