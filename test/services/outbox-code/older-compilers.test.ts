import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire, isBuiltin } from 'node:module';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import current from 'typescript';
import { afterAll, expect, it } from 'vitest';
import type { CodeStyle } from '../../../src/outbox-code/node/code-style.js';
import { adapt } from '../../../src/outbox-code/node/place.js';
import { renderAll, renderService, renderSharedPool, renderStandalone } from '../../outbox-code/render.js';
import { isLong, repetitions } from '../../repetitions.js';
import { shippedNames } from '../../outbox-code/shipped.js';
import { readTemplate } from '../../../src/outbox-code/common/files.js';

const repository = fileURLToPath(new URL('../../..', import.meta.url));
const cache = path.join(repository, 'node_modules', '.cache');
mkdirSync(cache, { recursive: true });
const directory = mkdtempSync(path.join(cache, 'outboxify-older-'));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

const require = createRequire(import.meta.url);
const oldest = require('typescript-4.1') as typeof current;

/** Returns the errors in the generated files. Packages are untyped here, because TypeScript 4.1 cannot read today's typings. */
function compile(ts: typeof current, style: CodeStyle, { node = 16, strictNullChecks = true } = {}): string[] {
  const root = mkdtempSync(path.join(directory, 'project-'));
  const library = shippedNames.filter((name) => name.startsWith('library/') || name === 'pool-registry.ts');
  const stack = { orm: 'knex', database: 'postgresql' } as const;
  const projects = {
    nest: renderAll(style, ['nest', 'amqp', 'kafkajs']),
    parts: renderService({ orm: 'prisma' }, { style, transports: ['amqp'], parts: ['ordering', 'leader'] }),
    plain: [...renderStandalone(stack, style, ['amqp', 'bull', 'ioredis']), ...renderSharedPool(stack, style)],
    library: library.map((name) => ({
      file: name.replace('library/', ''),
      content: adapt(readTemplate(`outbox/${name}`), style),
    })),
  };
  const files = Object.entries(projects).flatMap(([name, generated]) =>
    generated.map(({ file, content }) => {
      const target = path.join(root, name, file);
      mkdirSync(path.dirname(target), { recursive: true });
      writeFileSync(target, content);
      return target;
    }),
  );
  writeFileSync(path.join(root, 'nest/source/ledger.module.ts'), 'export class LedgerModule {}\n');
  const options: current.CompilerOptions = {
    target: ts.ScriptTarget.ES2015,
    lib: ['lib.es2015.d.ts'],
    module: ts.ModuleKind.CommonJS,
    strict: true,
    strictNullChecks,
    esModuleInterop: true,
    experimentalDecorators: true,
    types: [],
  };
  const nodeTypes = require.resolve(`types-node-${node}/index.d.ts`);
  const host = ts.createCompilerHost(options);
  host.resolveModuleNames = (names, from) =>
    names.map((name) =>
      /^(?:\.|@outboxify\/)/.test(name) ? ts.resolveModuleName(name, from, options, host).resolvedModule : undefined,
    );
  const program = ts.createProgram([nodeTypes, ...files], options, host);
  // Most files are the same for every ORM. The long tests check each copy.
  const distinct = new Map(files.map((file) => [isLong() ? file : program.getSourceFile(file)?.text, file]));
  return [...distinct.values()].flatMap((file) => {
    const source = program.getSourceFile(file);
    const usesPackage = [...(source?.text ?? '').matchAll(/from '([^.'][^']*)'/g)].some(
      ([, name = '']) => !isBuiltin(name),
    );
    return [...program.getSyntacticDiagnostics(source), ...program.getSemanticDiagnostics(source)]
      .filter(({ code }) => !usesPackage || !untypedPackageErrors.includes(code))
      .filter(({ messageText }) => !usesPackage || strictNullChecks || !isAboutUnknown(messageText))
      .map(({ start = 0, code, messageText }) => {
        const line = (source?.getLineAndCharacterOfPosition(start).line ?? 0) + 1;
        return `${path.relative(root, file)}:${line} TS${code} ${ts.flattenDiagnosticMessageText(messageText, ' ')}`;
      });
  });
}

/** "Cannot find module", also for a bare import, "implicitly has an 'any' type" and "is of type 'unknown'". */
const untypedPackageErrors = [2307, 2882, 7006, 7031, 2571, 18046];

/** Without `strictNullChecks`, "is of type 'unknown'" has this form. */
const isAboutUnknown = (message: string | current.DiagnosticMessageChain): boolean =>
  typeof message === 'string' && message.endsWith("does not exist on type 'unknown'.");

const style: CodeStyle = { importExtension: '', quotes: 'single' };

it('generates code that compiles with noImplicitAny and without strictNullChecks', () => {
  expect(compile(current, style, { strictNullChecks: false })).toEqual([]);
});

it.each([14, ...repetitions(16)])('generates code that TypeScript 4.1 accepts with the typings of Node %i', (node) => {
  expect(compile(oldest, { ...style, typescript: [4, 1] }, { node })).toEqual([]);
});

it.runIf(isLong())("generates code for TypeScript 4.1 and the typings of Node 16 that today's accepts too", () => {
  expect(compile(current, { ...style, typescript: [4, 1] })).toEqual([]);
});
