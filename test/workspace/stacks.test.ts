import { expect, test } from 'vitest';
import { adapters } from '../../src/adapters/registry.js';
import type { StackAdapter } from '../../src/adapters/adapter.js';
import { busPackages, findStacks } from '../../src/workspace/stacks.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';

const manifest = (...names: readonly string[]): Record<string, string> => ({
  'package.json': JSON.stringify({ dependencies: Object.fromEntries(names.map((name) => [name, '1'])) }),
});
const seen = (
  files: Readonly<Record<string, string>>,
  imported: readonly string[] = [],
  writers: readonly { module: string; export: string }[] = [],
) => findStacks(memoryWorkspace(files), { writers }, new Map(imported.map((name) => [name, 'src/a.ts'])));

test.each([
  ['waterline', 'Waterline'],
  ['@sequelize/core', 'Sequelize 7'],
  ['tedious', 'Tedious'],
])('%s is %s, which is not supported', (name, title) => {
  expect(seen(manifest(name, 'express'))).toMatchObject({
    hasOrm: false,
    unsupported: [{ title, package: name, file: 'package.json' }],
  });
  expect(seen({}, [name])).toMatchObject({ hasOrm: false, unsupported: [{ title, file: 'src/a.ts' }] });
});

test('an ORM is named, not the driver below it', () => {
  expect(seen(manifest('tedious', 'waterline')).unsupported.map(({ title }) => title)).toEqual(['Waterline']);
});

test('beside TypeORM only an ORM that is imported counts, and no driver does', () => {
  expect(seen(manifest('typeorm', 'tedious', 'waterline'), ['typeorm', 'tedious'])).toMatchObject({
    hasOrm: true,
    unsupported: [],
  });
  expect(seen(manifest('typeorm', 'waterline'), ['waterline']).unsupported.map(({ title }) => title)).toEqual([
    'Waterline',
  ]);
  expect(seen(manifest('express'), ['typeorm'])).toMatchObject({ hasOrm: true, unsupported: [] });
});

test('nothing is said of a project without a database, nor of one whose writers are named', () => {
  expect(seen(manifest('express'))).toMatchObject({ hasOrm: false, unsupported: [] });
  expect(seen(manifest('waterline'), [], [{ module: 'src/orders', export: 'Orders' }])).toMatchObject({
    hasOrm: true,
    unsupported: [],
  });
});

test('an ORM is there where the code uses one that no package tells of', () => {
  expect(findStacks(memoryWorkspace(manifest('wrangler')), { writers: [] }, new Map(), true)).toMatchObject({
    hasOrm: true,
    unsupported: [],
  });
  expect(
    findStacks(memoryWorkspace(manifest('wrangler', 'waterline')), { writers: [] }, new Map(), true),
  ).toMatchObject({ hasOrm: true, unsupported: [{ title: 'Waterline' }] });
});

test.each(['@fastify/postgres', '@fastify/mysql', '@fastify/mongodb', '@medusajs/framework'])(
  '%s brings what is read',
  (name) => {
    expect(seen(manifest(name))).toMatchObject({ hasOrm: true, unsupported: [] });
  },
);

const publishesBeyondTheProcess = ({ effects = [] }: StackAdapter): boolean =>
  effects.some((effect) => 'bus' in effect && effect.transport !== 'in-process');
const buses = adapters.filter(
  (adapter: StackAdapter) =>
    publishesBeyondTheProcess(adapter) && !['redis-messaging', 'dapr-http', 'cloudflare'].includes(adapter.name),
);

test.each(buses.map((adapter) => [adapter.name, adapter.enablers]))(
  'every package of %s says that a service has a bus',
  (_, enablers) => {
    const known = Object.values(busPackages).flat();
    expect(enablers.filter((name) => !known.includes(name))).toEqual([]);
  },
);

test('every bus that a service may have is that of an adapter', () => {
  expect(Object.keys(busPackages).filter((name) => !buses.some((adapter) => adapter.name === name))).toEqual([]);
});
