import { describe, expect, it } from 'vitest';
import { findBrokerVariables } from '../../src/outbox-code/node/broker-variables.js';
import { renderDeploymentFiles } from '../../src/outbox-code/node/deployment.js';
import { relayBuildStep, relayEntry } from '../../src/outbox-code/node/relay-entry.js';
import { detectServices } from '../../src/workspace/services.js';
import { memoryWorkspace, type Workspace } from '../../src/workspace/workspace.js';
import { service as template } from '../outbox-code/render.js';
import { findOldPlatform } from '../../src/outbox-code/node/floor.js';

type Files = Readonly<Record<string, string | object>>;

const single = { ...template, outbox: 'src/outbox' };
const depot = { ...template, name: 'depot', root: 'apps/depot', outbox: 'apps/depot/src/outbox' };

function project(files: Files): Workspace {
  const all = { 'package.json': { devDependencies: { jest: '^29' } }, ...files };
  return memoryWorkspace(
    Object.fromEntries(
      Object.entries(all).map(([file, text]) => [file, typeof text === 'string' ? text : JSON.stringify(text)]),
    ),
  );
}

describe("the relay's entry", () => {
  const out = { compilerOptions: { outDir: './dist' } };
  const nest = {
    'tsconfig.json': { compilerOptions: { baseUrl: './', paths: { '@app/db': ['libs/db/src'] } } },
    'apps/depot/tsconfig.app.json': {
      extends: '../../tsconfig.json',
      compilerOptions: { outDir: '../../dist/apps/depot' },
      include: ['src/**/*'],
    },
  };

  it.each([
    [single, { 'tsconfig.json': out, 'src/main.ts': '' }, 'dist/outbox'],
    [single, { 'tsconfig.json': out, 'src/main.ts': '', 'prisma/seed.ts': '' }, 'dist/src/outbox'],
    [
      single,
      {
        'tsconfig.json': out,
        'tsconfig.build.json': { extends: './tsconfig', exclude: ['test'] },
        'src/main.ts': '',
        'test/a.ts': '',
      },
      'dist/outbox',
    ],
    [single, { 'tsconfig.json': {}, 'package.json': { scripts: { build: 'tsc' } }, 'src/main.ts': '' }, 'src/outbox'],
    [
      depot,
      { 'tsconfig.json': { compilerOptions: { rootDir: '.', outDir: 'dist' } }, 'apps/depot/src/main.ts': '' },
      'dist/apps/depot/src/outbox',
    ],
    [depot, { ...nest, 'apps/depot/src/main.ts': '' }, 'dist/apps/depot/outbox'],
    [
      depot,
      { ...nest, 'apps/depot/src/main.ts': "import { db } from '@app/db';" },
      'dist/apps/depot/apps/depot/src/outbox',
    ],
  ])('is a file that the build makes: %#', (service, files, folder) => {
    expect(relayEntry(project(files), service)).toBe(`${folder}/relay/main.js`);
  });

  it.each([
    [{ webpack: true }, /'nest build store --tsc'.*service$/],
    [{ builder: 'webpack', deleteOutDir: true }, /'nest build store --tsc --builder tsc'.*deleteOutDir/],
  ])('is built by Nest without webpack: %j', (compilerOptions, step) => {
    const cli = { compilerOptions, projects: { store: { root: depot.root } } };
    expect(relayBuildStep(project({ ...nest, 'nest-cli.json': cli }), depot)).toMatch(step);
  });

  it.each([
    [nest, 'apps/depot/deploy'],
    [{ 'apps/depot/package.json': {} }, 'deploy'],
  ])('has the same working directory as the purge: %#', (files, folder) => {
    const unit = renderDeploymentFiles(project(files), depot).find(({ file }) => file.endsWith('purge.service'));
    expect(unit?.content).toContain(`/bin/sh ${folder}/outbox-purge.sh`);
  });
});

describe('the outbox folder', () => {
  it.each([
    ['-r dotenv/config', {}, 'lib/outbox'],
    ['--require ./tools/trace.js --inspect', { 'tools/trace.js': '' }, 'lib/outbox'],
    ['--require ./tools/trace.js', { 'tools/trace.js': '', 'tools/outbox/.generated.json': {} }, 'tools/outbox'],
    ['-r dotenv/config', { 'outbox/index.js': '' }, 'outbox'],
  ])('is beside the file that starts after %s, unless it exists: %#', (flags, files, outbox) => {
    const manifest = { dependencies: { pg: '8', amqplib: '0.10' }, scripts: { start: `node ${flags} lib/server.js` } };
    const workspace = project({ 'package.json': manifest, 'lib/server.js': '', ...files });
    expect(detectServices(workspace)).toMatchObject([{ outbox }]);
  });
});

describe("the broker's variable", () => {
  it.each([
    ["config.getOrThrow<string>('RABBITMQ_URI'); process.env.RABBITMQ_MANAGEMENT_URL", { AMQP_URL: 'RABBITMQ_URI' }],
    ["process.env['KAFKA_BROKER']; process.env.KAFKA_HOST", { KAFKA_BROKERS: 'KAFKA_BROKER' }],
    ['process.env.ORDERS_AMQP_URL; process.env.BILLING_AMQP_URL', {}],
    ['process.env.REDIS_HOST; process.env.REDIS_CACHE_URL', {}],
  ])('is read from %s', (code, expected) => {
    expect(findBrokerVariables(project({ 'src/main.ts': code }), single, '')).toEqual(expected);
  });
});

describe('the outbox folder', () => {
  it.each([
    [{ scripts: { start: 'node app/index.js' } }, {}, 'app/outbox'],
    [{ main: 'app/index.js' }, { 'outbox/store.js': '' }, 'outbox'],
    [{ scripts: { start: 'node ./bin/www' } }, { 'bin/www': '' }, 'outbox'],
  ])('follows the entry point, unless it exists: %#', (manifest, files, expected) => {
    expect(detectServices(project({ 'package.json': manifest, 'app/index.js': '', ...files }))[0]?.outbox).toBe(
      expected,
    );
  });
});

it.each([
  ['~3.7.0', ['typescript 3.8']],
  ['~3.9.0', []],
])('names TypeScript %s only if it is too old for the package, whatever the target', (typescript, expected) => {
  const workspace = project({
    'package.json': { devDependencies: { typescript } },
    'tsconfig.json': { compilerOptions: { target: 'ES5' } },
    'src/main.ts': '',
  });
  const messages = findOldPlatform(workspace, single).map(({ message }) => message);
  expect(messages).toEqual(expected.map((text): unknown => expect.stringContaining(text)));
});
