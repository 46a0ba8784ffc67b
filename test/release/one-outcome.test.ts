import { expect, it } from 'vitest';
import { run, runOk } from '../command-line.js';
import { copyProject, fifthPackageRelease } from './fixture.js';
import { editFile, readText } from '../files.js';

const named = async (project) => ((await runOk(project, ['status'])).throwsAndRecovers ?? []).map(({ name }) => name);
const rewrite = ['rewrite', 'placeOrder', '--to', 'dual-publish', '--write'];

it('a scope of 0.5.0 keeps its behaviour until it is rewritten, and that can be undone', async () => {
  const project = copyProject({ release: fifthPackageRelease });
  const released = readText(project, 'src/orders.js');
  await runOk(project, ['update', '--write']);
  expect(readText(project, 'src/orders.js')).toBe(released);
  expect(await named(project)).toContain('placeOrder');
  // `update` cannot replace a package, and that of 0.5.0 would ignore the option.
  expect(JSON.parse((await run(project, [...rewrite, '--format', 'json'])).stdout).reasons).toMatchObject([
    { code: 'no-outbox' },
  ]);
  editFile(project, 'package.json', (text) => text.replace('0.5.0', '0.6.0'));
  await runOk(project, rewrite);
  expect(readText(project, 'src/orders.js').match(/recover: true/g)).toHaveLength(1);
  expect(await named(project)).not.toContain('placeOrder');
  await runOk(project, ['rewrite', 'placeOrder', '--undo', '--write']);
  expect(readText(project, 'src/orders.js')).toBe(released);
});

it('a runtime without dualPublish gets a patch that it can run, and its owner is told to update', async () => {
  const project = copyProject({ release: fifthPackageRelease });
  await runOk(project, ['rewrite', 'placeOrder', '--undo', '--write']);
  expect((await runOk(project, rewrite)).notes.join()).toMatch(/update --write' first.* too old for 'dualPublish'/);
  expect(readText(project, 'src/orders.js')).not.toContain('dualPublish');
});
