import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { builtRuntime } from '../../scripts/installed-runtime.mjs';

it("what libraries print becomes lines of the relay's log, without the address that an error has beside it", () => {
  const prints = `logConsole(); console.log('%d rows', 3); try { new URL('postgres://user:s3cret/@host/shop'); } catch (error) { console.error('No way:\\n', error); }`;
  const { stdout, stderr } = spawnSync(
    process.execPath,
    ['--eval', `const { logConsole } = require('./relay/log');\n${prints}`],
    { cwd: builtRuntime, encoding: 'utf8' },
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
