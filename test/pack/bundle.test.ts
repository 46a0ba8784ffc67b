import { readdirSync, readFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import ts from 'typescript';
import { expect, test } from 'vitest';
import { packageName } from '../../src/ir/modules.js';

test('the bundle imports only packages that are installed with it', () => {
  const { dependencies } = JSON.parse(readFileSync('package.json', 'utf8')) as { dependencies: object };
  const packages = readdirSync('dist/cli')
    .flatMap(
      (file) => ts.createSourceFile(file, readFileSync(`dist/cli/${file}`, 'utf8'), ts.ScriptTarget.Latest).statements,
    )
    .filter(ts.isImportDeclaration)
    .map(({ moduleSpecifier }) => (moduleSpecifier as ts.StringLiteral).text)
    .filter((specifier) => !specifier.startsWith('.') && !isBuiltin(specifier))
    .map(packageName);

  expect(packages).toContain('commander');
  expect(packages.filter((name) => !(name in dependencies))).toEqual([]);
});
