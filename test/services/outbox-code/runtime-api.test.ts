import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { globSync } from 'tinyglobby';
import ts from 'typescript';
import { beforeAll, expect, test } from 'vitest';
import { tarball } from '../../cli/tarball.js';
import { temporaryProject } from '../../project.js';
import { copyPackedRuntime } from './packed-runtime.js';

const root = temporaryProject({});
const installed = path.join(root, 'current/node_modules/@outboxify/runtime');

beforeAll(async () => {
  await copyPackedRuntime(root);
  symlinkSync(path.resolve('node_modules'), path.join(root, 'node_modules'), 'junction');
  mkdirSync(installed, { recursive: true });
  execFileSync('tar', ['-xzf', path.join(root, tarball), '--strip-components=1', '-C', installed]);
});

test('the package has no text that Vitest 2 takes for an ES module, and so loads a second time', () => {
  const looksLikeModule =
    /(?:^|[\s;])(?:import[\s\w*,{}]*from|import\s*["'*{]|export\s*(?:[*{]|default|class|type|function|const|var|let))/m;
  const files = globSync('dist/**/*.js', { cwd: installed, absolute: true });

  expect(files.length).toBeGreaterThan(100);
  expect(files.filter((file) => looksLikeModule.test(readFileSync(file, 'utf8')))).toEqual([]);
});

test('the package does not export the folders of its sources', () => {
  const { resolve } = createRequire(path.join(root, 'current/'));
  expect(() => resolve('@outboxify/runtime/core/state/frames')).toThrow(/not defined by "exports"/);
});

test('options of the other kind of scope do not compile, and internal exports are deprecated', () => {
  const right = [
    '',
    "savepoints: true, isolation: 'read-committed', retry: true, keep: true, idleMs: 1, recover: true, send: 'caught'",
    "quiet: true, protection: 'gap', holds: 'none', sendFirst: true, defer: true, withdraw: true, inTransaction: true",
    "quiet: true, idleMs: 1, recover: true, send: { a: 'caught' }",
    'quiet: Math.random() > 0.5',
  ];
  const wrong = [
    'quiet: true, retry: true',
    "holds: 'none'",
    'quiet: false, defer: true',
    'isOff: true',
    "inbox: 'recorded'",
  ];
  const toCalls = (options) => [
    `withOutbox({ stage: 'dual-publish', events: [], ${options} }, async () => 1);`,
    `WithOutbox({ stage: 'dual-publish', events: () => [], ${options} });`,
  ];
  const refused = [...wrong.flatMap(toCalls), 'dualPublish([], { keep: true }, async () => 1);'];
  const lines = [
    "import { dualPublish, withOutbox } from '@outboxify/runtime/scope';",
    "import { openFrame } from '@outboxify/runtime/pool/frames';",
    "import { WithOutbox } from '@outboxify/runtime/decorator';",
    "import type { ScopeOptions } from '@outboxify/runtime/scope';",
    'interface Own extends ScopeOptions { label: string }',
    'declare const own: Own;',
    'withOutbox(own, async () => 1).then((one) => one.toFixed());',
    'withOutbox<number>({ ...own, retry: true }, async () => 1);',
    'WithOutbox({ ...own, events: () => [] });',
    'openFrame();',
    ...right.flatMap(toCalls),
    ...refused,
  ];
  const file = path.join(root, 'current/calls.ts');
  writeFileSync(file, lines.join('\n'));
  const service = ts.createLanguageService({
    ...ts.sys,
    useCaseSensitiveFileNames: () => true,
    getCompilationSettings: () => ({ strict: true, types: [], lib: ['lib.es2020.d.ts'], module: ts.ModuleKind.Node16 }),
    getDefaultLibFileName: ts.getDefaultLibFilePath,
    getScriptFileNames: () => [file],
    getScriptVersion: () => '',
    getScriptSnapshot: (name) => ts.ScriptSnapshot.fromString(readFileSync(name, 'utf8')),
  });
  const lineOf = (found) => lines[found.file.getLineAndCharacterOfPosition(found.start).line];
  expect(service.getSemanticDiagnostics(file).map(lineOf)).toEqual(refused);
  const deprecated = service.getSuggestionDiagnostics(file).filter(({ reportsDeprecated }) => reportsDeprecated);
  expect(new Set(deprecated.map(({ messageText }) => messageText))).toEqual(new Set(["'openFrame' is deprecated."]));
});
