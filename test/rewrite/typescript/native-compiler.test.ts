import { mkdirSync, readdirSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, test } from 'vitest';
import manifest from '../../../package.json' with { type: 'json' };
import { compilerOptions } from '../../../src/editing/compiler.js';
import { withShippedNativeCompiler } from '../../../src/editing/native-compiler.js';
import { checkNewFiles, checkTypes } from '../../../src/editing/types-check.js';
import { openWorkspace } from '../../../src/workspace/disk.js';
import { temporaryProject } from '../../project.js';

const ORDERS = "import type { Row } from 'rows';\nexport const old: Row = { id: 'one' };\n";
const WRONG = "Type 'number' is not assignable to type 'string'.";

function createProject(options: object = {}, files: Record<string, string> = {}) {
  const root = temporaryProject({
    'package.json': JSON.stringify({ dependencies: { rows: '*' } }),
    'tsconfig.json': JSON.stringify({ compilerOptions: { strict: true, lib: ['es2022'], ...options } }),
    'node_modules/@types/rows/index.d.ts': 'export interface Row { id: number }\n',
    'node_modules/@types/clock/index.d.ts': 'declare const clock: number;\n',
    'src/ambient.d.ts': 'declare const region: string;\n',
    'src/orders.ts': ORDERS,
    ...files,
  });
  return { root, workspace: openWorkspace(root, { exclude: [] }) };
}

const adding = (code: string) => [
  { file: 'src/orders.ts', before: ORDERS, after: `${ORDERS}import { limit } from './outbox/limit';\n${code}\n` },
  { file: 'src/outbox/limit.ts', before: null, after: 'export const limit = 3;\n' },
];

describe('a project on TypeScript 7', () => {
  function createNativeProject() {
    const project = createProject();
    mkdirSync(path.join(project.root, 'node_modules'), { recursive: true });
    symlinkSync(path.resolve('node_modules/typescript-7'), path.join(project.root, 'node_modules/typescript'));
    return project;
  }

  test('is checked as its own compiler sees it, in memory', () => {
    const { root, workspace } = createNativeProject();
    const listFiles = () => [readdirSync(root), readdirSync(path.join(root, 'src'))];
    const files = listFiles();
    const check = (code: string) => checkTypes(workspace, adding(code), '.');
    expect(check('export const text: string = region + limit;')).toEqual({
      errors: [],
      reserved: [],
      isComplete: true,
    });
    expect(check('export const text: string = limit;')?.errors).toEqual([`src/orders.ts: ${WRONG}`]);
    // Without `types`, it loads nothing from `@types` that is not imported.
    expect(check('export const now = clock;')?.errors).toEqual(["src/orders.ts: Cannot find name 'clock'."]);
    expect(listFiles()).toEqual(files);
  });

  test('has its generated files checked', () => {
    const { workspace } = createNativeProject();
    const check = (after: string) =>
      checkNewFiles(workspace, [{ file: 'src/outbox/a.ts', before: null, after }], 'src/outbox');
    expect(check('export const a = 1;')).toEqual([]);
    expect(check('// Größe\nexport const a: string = 1;')).toEqual([`src/outbox/a.ts:2 ${WRONG}`]);
    expect(check("export * from 'not-installed';")).toBeNull();
  });

  test.each([
    ['cannot be loaded', 'throw new Error();'],
    ['ends early', 'exports.API = class { createSnapshot() {} close() { throw new Error(); } };'],
  ])('does not count as checked if that compiler %s, and is still spared an error', (_how, client) => {
    const broken = {
      'node_modules/typescript/package.json': JSON.stringify({
        version: '7.1.0',
        exports: { './package.json': './package.json', './sync': './sync.cjs' },
      }),
      'node_modules/typescript/sync.cjs': client,
    };
    const { workspace } = createProject({}, broken);
    const changes = adding('export const text: string = limit;');
    expect(checkTypes(workspace, changes, '.')).toMatchObject({
      errors: [`src/orders.ts: ${WRONG}`],
      isComplete: false,
    });
    expect(checkNewFiles(workspace, changes, 'src/outbox')).toBeNull();
  });
});

describe('the TypeScript 7 that comes with outboxify', () => {
  function findMessages(options: object, text: string) {
    const { root } = createProject(options, { 'lib/count.ts': 'export const count = 1;\n' });
    const [tsconfig, file] = [path.join(root, 'tsconfig.json'), path.join(root, 'src/new.ts')];
    return withShippedNativeCompiler(tsconfig, compilerOptions(tsconfig), (findErrors) =>
      findErrors(new Map([[file, text]]), [file])
        .get(file)
        ?.map(({ message }) => message),
    );
  }

  test('reads a tsconfig as older compilers do', () => {
    const text = (from: string) => `import { count } from '${from}';\nexport const texts: string[] = [count, clock];`;
    expect(findMessages({}, text('../lib/count'))).toEqual([WRONG, WRONG]);
    expect(findMessages({ baseUrl: '.' }, text('lib/count'))).toEqual([WRONG, WRONG]);
    expect(findMessages({ baseUrl: 'lib', paths: { '@/*': ['*'] } }, text('@/count'))).toEqual([WRONG, WRONG]);
  });

  test.each([{ moduleResolution: 'node' }, { target: 'es5' }, { esModuleInterop: false, ignoreDeprecations: '6.0' }])(
    'leaves a project with %j to TypeScript 6',
    (options) => {
      expect(findMessages(options, 'export {};')).toBeNull();
      const changes = adding('export const text: string = limit;');
      expect(checkTypes(createProject(options).workspace, changes, '.')?.errors).toEqual([`src/orders.ts: ${WRONG}`]);
    },
  );

  test('has the version of its client on every platform, since their protocol has none', () => {
    const versions = Object.values(manifest.optionalDependencies).map((version) => `npm:typescript@${version}`);
    expect([...new Set(versions)]).toEqual([manifest.devDependencies['typescript-7']]);
  });
});

test('a change with a file that has no tsconfig does not count as checked', () => {
  const root = temporaryProject({
    'package.json': JSON.stringify({ dependencies: { rows: '*' } }),
    'node_modules/@types/rows/index.d.ts': 'export {};\n',
    'desk/tsconfig.json': '{}',
  });
  const changes = ['desk/a.ts', 'shelf/a.ts'].map((file) => ({ file, before: null, after: 'export {};' }));
  expect(checkTypes(openWorkspace(root, { exclude: [] }), changes, '.')?.isComplete).toBe(false);
});
