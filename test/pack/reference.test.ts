import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { findMessageId, findQuestionKind, findRule } from '../../src/cli/explain/rules.js';
import { outboxify } from '../cli/in-process.js';
import { temporaryProject } from '../project.js';
import { findLoggedIds, findPrintedIds } from './printed-ids.js';
import { findRaisedIds } from './raised-ids.js';

test.each(['reference', 'runtime-api'])('docs/%s.md is what its script writes', (name) => {
  const current = execFileSync(process.execPath, [`scripts/${name}.mjs`, '--print'], { encoding: 'utf8' });
  expect(readFileSync(`docs/${name}.md`, 'utf8').split(/\r?\n/)).toEqual(current.split(/\r?\n/));
});

test.each([
  ['cache-table', /is a cache[^]*disabledHeuristics/],
  ['lock-in-span', /pg_advisory_unlock/],
  ['external', /is not offered/],
  ['gap', /serializable[^]*FOSElasticaBundle/],
  ['call-in-hold', /released lock/],
  ['idle', /early commit[^]*idleMs/],
  ['connection', /question of a rewrite[^]*early commit/],
  ['no-write', /safe publish[^]*refusal of a rewrite/],
])('explain %s has the details, and every meaning of the id', async (id, text) => {
  expect((await outboxify(['explain', id], { cwd: temporaryProject({}) })).stdout).toMatch(text);
});

test('explain knows every id that is printed (add a new one in src/cli/explain/ids)', () => {
  const ids = [...new Set([...findPrintedIds(), ...findLoggedIds()])];
  expect(ids).toEqual(expect.arrayContaining(['wire-by-hand', 'not-pushed', 'unknown-type', 'message-fault', 'idle']));
  expect(ids.filter((id) => (findRule(id) ?? findQuestionKind(id) ?? findMessageId(id)) === null)).toEqual([]);
});

test('each id in docs/reference.md is raised somewhere', () => {
  const [sections] = /^## Events of the relay$[^]*?^## Libraries$/m.exec(readFileSync('docs/reference.md', 'utf8'));
  const ids = sections.match(/(?<=^\| \[?`)[^`]+/gm);
  expect(ids).toEqual(expect.arrayContaining(['broker-down', 'idle', 'gap', 'new-dual-write', 'cache-table']));
  const raised = findRaisedIds();
  expect(ids.filter((id) => !raised.has(id))).toEqual([]);
});

test('explain describes an error in the configuration while that is broken', async () => {
  const cwd = temporaryProject({ 'package.json': '{}', 'outboxify.json': '{' });
  const { code } = JSON.parse((await outboxify(['scan', '--format', 'json'], { cwd })).stdout);
  expect(await outboxify(['explain', code], { cwd })).toMatchObject({ code: 0, stdout: expect.stringMatching(/JSON/) });
});

test('--help puts the shape of a table under Advanced', async () => {
  const [usual, advanced] = (await outboxify(['migration', '--help'])).stdout.split('\nAdvanced\n');
  expect(usual).toMatch(/^ +--write/m);
  expect(usual).not.toContain('--partitions');
  expect(advanced).toContain('--partitions');
});

test('--help shows the first day first', async () => {
  const { stdout } = await outboxify(['--help']);
  const listed = [...stdout.matchAll(/^ {2}([a-z]+) /gm)].map(([, command]) => command);
  expect(listed.slice(0, 7)).toEqual(['scan', 'init', 'migration', 'rewrite', 'crash', 'prove', 'check']);
  expect(listed.at(-1)).toBe('relay');
});
