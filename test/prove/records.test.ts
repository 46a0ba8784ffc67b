import path from 'node:path';
import ts from 'typescript';
import { expect, it } from 'vitest';
import { findCause } from '../../src/prove/causes.js';
import { compareCalls, withoutOwnStatements } from '../../src/prove/compare.js';
import { findErrorLines } from '../../src/prove/error-lines.js';
import { judge } from '../../src/prove/judge.js';
import { matchRecord } from '../../src/prove/match.js';
import { readTrace } from '../../src/prove/read-trace.js';
import { findRepeatFault } from '../../src/prove/repeats.js';
import { runCommand } from '../../src/workspace/run-command.js';
import { createLocator } from '../../src/workspace/source-maps.js';
import { temporaryProject } from '../project.js';

const call = (...statements) => ({
  version: 1,
  outcome: 'returned',
  messages: [],
  statements: statements.map((each) => (typeof each === 'string' ? { text: each } : each)),
});

it('ignores order, and unawaited work that one run has cut off', () => {
  const late = { text: 'log', isLate: true };
  expect(compareCalls([call('a', 'b'), call('c', late)], [call('c'), call('b', 'a')])).toEqual([]);
  expect(compareCalls([call(late)], [call('log')])).toEqual([]);
  expect(compareCalls([call('a', 'a')], [call('a')])).toMatchObject([{ what: "'a' ran", counts: [2, 1] }]);
});

it.each([
  [true, { verdict: 'proved', summary: /could have lost 1 of 1 message/, details: [expect.stringContaining('b.js')] }],
  [undefined, { verdict: 'loses', summary: /^LOSES/ }],
])('allows an early commit only for a message with conditional protection (%s)', (isConditional, expected) => {
  const early = { afterEarlyCommit: 'output', sites: ['a.js'], commitSite: 'b.js', isConditional };
  const messages = [{ type: 'a', destination: 'a', isSent: true, isStored: true, row: 'deliverable', ...early }];
  const calls = [{ ...call({ text: 'insert', isWrite: true }), scope: 'on', earlyCommits: ['output'], messages }];
  const surroundings = { cite: (site) => ` (${site})`, unrouted: [], protection: 'conditional' };
  const judgement = judge(
    { off: [{ ...calls[0], scope: 'off' }], on: calls, offAgain: null, crash: calls },
    surroundings,
  );
  expect(judgement).toMatchObject({ ...expected, summary: expect.stringMatching(expected.summary) });
});

it('does not count a message that was rolled back as published', () => {
  const publishing = (isSent) => ({ ...call(), messages: [{ type: 'a', destination: 'a', shape: '', isSent }] });
  expect(compareCalls([publishing(true)], [publishing(false)])).toEqual([]);
  expect(compareCalls([publishing(true), publishing(true)], [publishing(false), call()])).toMatchObject([
    { what: "'a' was published", counts: [2, 0] },
  ]);
});

it('compares the sends of a repeated call with those of its request', () => {
  const on = [{ ...call(), messages: [{ type: 'tell', sends: ['a', 'b', 'a'] }] }];
  const judge = (repeat) => findRepeatFault({ type: 'tell', ...repeat }, on);

  expect(judge({ repeatedSends: ['b', 'a'] })).toBeNull();
  expect(judge({ repeatedSends: ['a'] })).toBe('sends a when it is repeated, but a and b in its request');
  expect(judge({ repeatedSends: [], repeatError: 'TypeError' })).toBe('throws TypeError when it is repeated');
});

it.each([
  [{ site: 'Listener.php:9', isConnected: true }, /^its database is real.* listener: (?!.*joinPool)/],
  [{ site: 'Listener.php:9', isConnected: false }, /^it ran without a database connection: (?!.*joinPool)/],
  [{ site: 'a.js:9:1', stubs: null, statements: [{ isWrite: true }] }, /does not pass NODE_OPTIONS on/],
])('gives the cause and the remedy for a call with %j', (fields, text) => {
  const { reason, remedy } = findCause([{ ...call(), ...fields }], () => '');
  expect(`${reason}: ${remedy}`).toMatch(text);
});

it("shows a run's first failure, not its log or the stacks at its end", () => {
  const failure = ['FAIL a.spec.ts', '  src/outbox/a.ts:1:4 - error TS7031: no type', '    at load (a.ts:1:1)'];
  const frames = Array(30).fill('    at run (node_modules/jest/run.js:1:1)');
  const output = ['Error: only logged', `\u001b[31m${failure[0]}\u001b[0m`, '', ...failure.slice(1), ...frames];
  expect(findErrorLines(output)).toEqual(failure);
  expect(findErrorLines(['starting', 'TypeError: x', ...frames])).toEqual(['TypeError: x', frames[0]]);
  expect(findErrorLines(['no luck'])).toEqual(['no luck']);
});

it('leaves out the writes to the outbox and the inbox, and no others', () => {
  const record = call('INSERT INTO "app"."inbox" (id) VALUES (?)', 'inbox.updateOne', 'UPDATE inbox_mails SET a = ?');
  expect(withoutOwnStatements(record, ['inbox'])).toEqual(call('UPDATE inbox_mails SET a = ?'));
});

it('reads the last version of each record, past a line that a kill has cut', () => {
  const lines = [
    { ...call('a'), id: '1' },
    { ...call('b'), id: '1' },
    { ...call(), id: '2', outcome: 'repeated' },
  ];
  const folder = temporaryProject({ '7.jsonl': `${lines.map((each) => JSON.stringify(each)).join('\n')}\n{"vers` });
  expect(readTrace(folder)).toEqual([lines[1]]);
});

const targets = [
  { name: 'Loans.open', file: 'src/loans.ts', line: 5, lastLine: 12, events: ['opened'] },
  { name: 'Loans.close', file: 'src/loans.ts', line: 15, lastLine: 20, events: ['closed'] },
  { name: 'POST /fees', file: 'src/fees.ts', line: 3, lastLine: 9, events: ['closed'] },
];

it.each([
  ['src/loans.ts', 16, '', 'closed', 'Loans.close'],
  ['src/loans.ts', 14, 'Loans.close', 'closed', 'Loans.close'],
  ['src/loans.ts', 30, 'renew', 'closed', undefined],
  ['dist/loans.js', 6, 'Object.close [as handler]', 'closed', 'Loans.close'],
  ['dist/fees.js', 40, '', 'closed', 'POST /fees'],
  ['dist/main.js', 900, 'e', 'opened', 'Loans.open'],
  ['dist/main.js', 900, 'e', 'closed', undefined],
])('matches a scope at %s:%i in %j with %s to %s', (file, line, caller, event, name) => {
  expect(matchRecord(targets, { caller, events: [event] }, { file, line }, file.startsWith('src'))?.name).toBe(name);
});

it('follows a source map', () => {
  const options = { fileName: 'loans.ts', compilerOptions: { inlineSourceMap: true } };
  const root = temporaryProject({ 'loans.js': ts.transpileModule('type A = 1;\n\nopen();', options).outputText });
  expect(createLocator(root)(`${path.join(root, 'loans.js')}:2:1`)).toEqual({
    file: 'loans.ts',
    line: 3,
    loaded: 'loans.js',
  });
});

it('stops a command that hangs, and names one that does not exist', async () => {
  const cwd = temporaryProject({});
  const run = { cwd, env: {}, logFile: path.join(cwd, 'log'), limitMs: 0, stopsChildren: true, onTick() {} };
  const hanging = [process.execPath, '-e', 'setInterval(() => {}, 1000)'];
  expect(await runCommand({ ...run, command: hanging })).toMatchObject({ exitCode: null });
  await expect(runCommand({ ...run, command: ['npn', 'test'] })).rejects.toMatchObject({ code: 'cannot-start' });
});
