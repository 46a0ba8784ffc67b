import { spawnSync } from 'node:child_process';
import ts from 'typescript';
import { expect, it } from 'vitest';
import { readTemplate } from '../../src/scaffold/common/files.js';

it("what libraries print becomes lines of the relay's log, without the address that an error has beside it", () => {
  const { outputText } = ts.transpileModule(readTemplate('outbox/relay/log.ts'), {
    compilerOptions: { module: ts.ModuleKind.ESNext, target: ts.ScriptTarget.ES2022 },
  });
  const prints = `logConsole(); console.log('%d rows', 3); try { new URL('postgres://user:s3cret/@host/shop'); } catch (error) { console.error('No way:\\n', error); }`;
  const { stdout, stderr } = spawnSync(
    process.execPath,
    ['--input-type=module', '--eval', `${outputText}\n${prints}`],
    { encoding: 'utf8' },
  );
  expect(
    stdout
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line) as unknown),
  ).toMatchObject([
    { level: 'info', event: 'outbox-relay.printed', text: '3 rows' },
    { level: 'error', event: 'outbox-relay.printed', text: expect.stringContaining('Invalid URL') as string },
  ]);
  expect(stdout + stderr).not.toContain('s3cret');
});
