import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { outboxify } from '../cli/in-process.js';
import { temporaryProject } from '../project.js';
import { changedFiles, isUpdating, readTree, root } from './harness.js';

// Each folder shows a reviewer what the captured form does to a project. The oracle runs such rewrites.

const fixtures = path.join(root, 'fixtures/default-form');

const runIn = async (cwd, args) =>
  JSON.parse((await outboxify([...args, '--write', '--format', 'json'], { cwd })).stdout);

/** Returns the files of a project after its set-up. */
async function setUpProject(files, setUp) {
  const cwd = temporaryProject(Object.fromEntries(files));
  expect(await runIn(cwd, setUp)).toMatchObject({ outcome: 'written' });
  return readTree(cwd);
}

/** A fixture without a `setUp` adds its files to `_base`, which is set up once. */
let base;

it.each(readdirSync(fixtures).filter((name) => name !== '_base'))('%s', async (name) => {
  const folder = path.join(fixtures, name);
  const { setUp, command } = JSON.parse(readFileSync(path.join(folder, 'case.json'), 'utf8'));
  const own = readTree(path.join(folder, 'before'));
  base ??= await setUpProject(readTree(path.join(fixtures, '_base')), [
    'migration',
    'outbox',
    '--tool',
    'sql',
    '--form',
    'captured',
  ]);
  const files = setUp === undefined ? [...base, ...own] : await setUpProject(own, setUp);
  const cwd = temporaryProject(Object.fromEntries(files));
  const run = (...args) => runIn(cwd, args);
  const sources = () => new Map([...readTree(cwd)].filter(([file]) => /^src\/(?!outbox\/(?!routes\/))/.test(file)));
  const before = sources();
  expect(await run(...command)).toMatchObject({ outcome: 'written', reasons: [] });
  const changed = changedFiles(before, sources());
  if (isUpdating()) {
    rmSync(path.join(folder, 'after'), { recursive: true, force: true });
    for (const [file, text] of changed) {
      mkdirSync(path.dirname(path.join(folder, 'after', file)), { recursive: true });
      writeFileSync(path.join(folder, 'after', file), text);
    }
  }
  expect(changed).toEqual(readTree(path.join(folder, 'after')));
  expect(await run(...command.slice(0, 2), '--undo')).toMatchObject({ outcome: 'written' });
  expect(sources()).toEqual(before);
});
