import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import ts from 'typescript';
import { expect, test } from 'vitest';
import { openInMemory, prepareCase, readReleasedPatches } from '../../codemods/harness.js';

const cases = readReleasedPatches();

/** Returns what the compiler finds unused in one file, and its empty blocks and constructors. */
function leftovers(text: string): string[] {
  const source = ts.createSourceFile('file.ts', text, ts.ScriptTarget.Latest, true);
  const options = { noUnusedLocals: true, noUnusedParameters: true, noResolve: true, noLib: true, types: [] };
  const host = { ...ts.createCompilerHost(options), getSourceFile: () => source };
  const unused = ts
    .createProgram(['file.ts'], options, host)
    .getSemanticDiagnostics(source)
    .filter(({ reportsUnnecessary }) => reportsUnnecessary)
    .map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, ' '));
  return [...unused, ...(text.match(/(?:constructor\(\)|\b(?:if|for) \(.*\)|\btry) \{\s*\}/g) ?? [])];
}

test.each(cases)('$codemod/$name goes on to outbox-only, and leaves nothing unused', async (fixture) => {
  const input = openInMemory(fixture, 'input');
  const { reasons, changes } = await prepareCase(input, { ...fixture, to: 'outbox-only', force: 'test' });
  expect(reasons).toEqual([]);
  for (const { file, after } of changes) {
    const before = leftovers(input.workspace.read(file) ?? '');
    expect(leftovers(after ?? '').filter((each) => !before.includes(each))).toEqual([]);
    expect(after).not.toContain('noteSendIn');
  }
});

test('removes a publish that was wrapped for a scope, with the imports of the wrap', async () => {
  const fixture = readReleasedPatches().find(({ name }) => name === 'catch-passes-the-error-on');
  const file = path.join(fixture.folder, 'input/src/parcels.service.ts');
  const wrapped = readFileSync(file, 'utf8')
    .replace('noteSend(this.client)', 'capture(nestBus, $&)')
    .replace('this.parcels.manager', 'enlist(this.parcels).manager');
  const imports = { capture: 'capture', enlist: 'enlist', nestBus: 'buses/nest' };
  const head = Object.entries(imports).map(([name, stem]) => `import { ${name} } from './outbox/${stem}.js';\n`);
  writeFileSync(file, head.join('') + wrapped);
  mkdirSync(path.join(path.dirname(file), 'outbox/buses'));
  for (const [name, stem] of Object.entries(imports))
    writeFileSync(path.join(path.dirname(file), `outbox/${stem}.ts`), `export declare const ${name}: any;\n`);
  const input = openInMemory(fixture, 'input');
  const { changes } = await prepareCase(input, { ...fixture, to: 'outbox-only', force: 'test' });
  const { after } = changes.find((change) => change.file === 'src/parcels.service.ts');
  expect(after).not.toMatch(/capture|nestBus|noteSend|emit\(/);
  expect(after.match(/\benlist\b[ (]/g)).toHaveLength(2);
});
