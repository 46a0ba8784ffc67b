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
