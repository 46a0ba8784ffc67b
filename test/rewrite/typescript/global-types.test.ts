import path from 'node:path';
import { expect, it } from 'vitest';
import { compilerOptions } from '../../../src/editing/compiler.js';
import { checkTypes } from '../../../src/editing/types-check.js';
import { openContext } from '../../../src/cli/context.js';
import { temporaryProject } from '../../project.js';

const root = temporaryProject({
  'package.json': JSON.stringify({ dependencies: { plain: '*' } }),
  'tsconfig.json': JSON.stringify({ compilerOptions: { strict: true, lib: ['es5'] } }),
  'node_modules/@types/plain/index.d.ts': 'export interface Plain { id: number }\n',
  'node_modules/@types/script/index.d.ts': 'declare const fromScript: number;\n',
  'node_modules/@types/nested/index.d.ts': "import './more';\n",
  'node_modules/@types/nested/more.d.ts': 'export {};\ndeclare global { const fromNested: number }\n',
  'node_modules/@types/augments/index.d.ts':
    "import 'plain';\ndeclare module 'plain' { interface Plain { added: number } }\n",
  'node_modules/@types/refers/index.d.ts': '/// <reference types="elsewhere" />\nexport {};\n',
  'node_modules/elsewhere/index.d.ts': 'declare const fromElsewhere: number;\n',
});

it('loads only the @types packages that have an effect without an import', () => {
  const { types } = compilerOptions(path.join(root, 'tsconfig.json'));
  expect(types).toEqual(expect.arrayContaining(['augments', 'elsewhere', 'nested', 'script']));
  expect(types).not.toContain('plain');
  expect(types).not.toContain('refers');
});

it('still finds the type errors that depend on any of them', async () => {
  const { workspace } = await openContext({ cwd: root, quiet: true });
  const values = ['plain.id', 'plain.added', 'fromScript', 'fromNested', 'fromElsewhere'];
  const after = `import type { Plain } from 'plain';\nexport const texts = (plain: Plain): string[] => [${values.join()}];`;
  const errors = checkTypes(workspace, [{ file: 'a.ts', before: null, after }], '.')?.errors;
  expect(errors).toEqual(values.map(() => "a.ts: Type 'number' is not assignable to type 'string'."));
});

it("checks no types until the runtime is installed, also under a service's own name for it", async () => {
  const cwd = temporaryProject({
    'package.json': JSON.stringify({ workspaces: ['desk', 'shelf'] }),
    'desk/package.json': JSON.stringify({ dependencies: { '@outboxify/runtime-desk': '*', plain: '*' } }),
    'shelf/package.json': JSON.stringify({ dependencies: { plain: '*' } }),
    'tsconfig.json': JSON.stringify({ compilerOptions: { strict: true, lib: ['es5'] } }),
    'node_modules/@types/plain/index.d.ts': 'export {};\n',
  });
  const { workspace } = await openContext({ cwd, quiet: true });
  const changes = [
    { file: 'shelf/a.ts', before: null, after: 'export {};' },
    { file: 'desk/a.ts', before: null, after: "export * from '@outboxify/runtime-desk/capture';" },
  ];
  expect(checkTypes(workspace, changes, 'desk')).toBeNull();
});
