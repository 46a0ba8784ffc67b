import path from 'node:path';
import ts from 'typescript';
import { describe, expect, it } from 'vitest';
import { readTemplate } from '../../src/outbox-code/common/files.js';
import { toCommonJs } from '../../src/outbox-code/node/javascript/commonjs.js';
import { stripTypes } from '../../src/outbox-code/node/javascript/strip-types.js';
import { outboxLanguage } from '../../src/outbox-code/common/language.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';
import { shippedNames } from './shipped.js';

const templates = shippedNames.map((file) => `outbox/${file.replaceAll('\\', '/')}`);

/** Nest's decorators are not JavaScript, so a relay inside Nest is written in TypeScript only. */
const convertible = templates.filter((file) => !/^\s*@\w+\(/m.test(readTemplate(file)));

function compile(text: string, fileName: string): ts.TranspileOutput {
  const compilerOptions = {
    target: ts.ScriptTarget.ESNext,
    module: ts.ModuleKind.ESNext,
    removeComments: true,
    useDefineForClassFields: true,
  };
  return ts.transpileModule(text, { fileName, compilerOptions, reportDiagnostics: true });
}

/** The syntax tree as text, without parentheses, empty exports, and fields that have no value. */
function shapeOf(text: string): string {
  const read = (node: ts.Node): string => {
    if (ts.isParenthesizedExpression(node)) return read(node.expression);
    if ((ts.isPropertyDeclaration(node) && !node.initializer) || node.getText() === 'export {};') return '';
    const children: string[] = [];
    ts.forEachChild(node, (child) => void children.push(read(child)));
    const isLeaf = children.length === 0 && ts.isToken(node);
    return isLeaf ? node.getText() : `${node.kind}(${children.filter(Boolean).join(' ')})`;
  };
  return read(ts.createSourceFile('file.js', text, ts.ScriptTarget.Latest, true));
}

describe('templates as JavaScript', () => {
  it.each(convertible)('%s is the program that the compiler emits', (template) => {
    const text = readTemplate(template);
    const stripped = stripTypes(text);
    expect(shapeOf(stripped)).toBe(shapeOf(compile(text, 'file.ts').outputText));
    // Throws on syntax that a CommonJS file cannot have, such as `import.meta` or a top-level `await`.
    expect(new Function(toCommonJs(stripped))).toBeTypeOf('function');
  });

  it('have no cycle of imports and no exported variable, which `require` would copy too early', () => {
    const importsOf = (template: string): string[] =>
      [...stripTypes(readTemplate(template)).matchAll(/from '(\.[^']+)\.js'/g)].map(([, name = '']) =>
        path.posix.join(template, '..', `${name}.ts`),
      );
    const imports = new Map(convertible.map((template) => [template, importsOf(template)]));
    const cyclic = convertible.filter((template) => {
      const reached = new Set(imports.get(template));
      for (const each of reached) for (const next of imports.get(each) ?? []) reached.add(next);
      return reached.has(template);
    });
    expect(cyclic).toEqual([]);
    expect(convertible.filter((template) => /^export (?:let|default|\*) /m.test(readTemplate(template)))).toEqual([]);
  });

  it('keep the comments and blank lines of code, and lose those of types', () => {
    const text = `import type { A } from './a.js';
import { b, type C } from './b.js';

/** A type. */
export interface D {}

/** A class. */
export class E implements D {
  constructor(private readonly a: A) {}

  // A method.
  run<T>(c?: C): T {
    return (b as C).run<T>(this.a, c!);
  }
}
`;
    expect(toCommonJs(stripTypes(text))).toBe(`'use strict';

const { b } = require('./b.js');

/** A class. */
class E {
  constructor(a) {
    this.a = a;
  }

  // A method.
  run(c) {
    return b.run(this.a, c);
  }
}

module.exports = { E };
`);
  });
});

describe('outboxLanguage', () => {
  const required = "const a = require('a');\n";
  const imported = "import a from 'a';\n";
  it.each<[string, Record<string, string>, string]>([
    ['TypeScript sources', { 'src/a.ts': imported }, 'ts'],
    ['one TypeScript file with a tsconfig.json', { 'tsconfig.json': '{}', 'a.js': '', 'b.js': '', 'c.ts': '' }, 'ts'],
    ['require', { 'src/a.js': required }, 'cjs'],
    ['a tool configured in TypeScript', { 'a.js': required, 'prisma.config.ts': imported }, 'cjs'],
    ['type: module', { 'package.json': '{ "type": "module" }', 'src/a.js': imported }, 'esm'],
    ['imports that Babel compiles', { 'package.json': '{}', 'src/a.js': imported }, 'esm'],
    ['.mjs files without type: module', { 'package.json': '{}', 'src/a.mjs': imported }, 'cjs'],
    [
      'generated JavaScript beside TypeScript',
      { 'src/outbox/runtime-settings.js': required, 'a.ts': '', 'b.ts': '' },
      'cjs',
    ],
    ['generated TypeScript beside JavaScript', { 'src/outbox/runtime-settings.ts': '', 'a.js': '', 'b.js': '' }, 'ts'],
  ])('follows %s', (_, files, expected) => {
    expect(outboxLanguage(memoryWorkspace(files), { root: '.', outbox: 'src/outbox' })).toBe(expected);
  });
});
