import { readFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { terminalAsker } from '../../dist/src/wizard/ask.js';
import { outboxify } from '../cli/in-process.js';
import { preparedProject } from '../cli/prepared.js';
import { createRepository } from '../cli/repository.js';
import { pretendSlowTerminal, restoreTerminal } from '../cli/slow-terminal.js';
import { queue, setUp } from '../rewrite/typescript/explicit/kit.js';

afterEach(restoreTerminal);

const toHandler = (name, message) => `const { db } = require('./db');
const { queue } = require('./queue');
exports.${name} = async function ${name}(id) {
  await db('loans').insert({ id });
  await queue.add('${name}', ${message});
};
`;
// A read between the write and the publish takes a scope.
const files = {
  'src/db.js': "exports.db = require('knex')({ client: 'pg' });\n",
  'src/queue.js': queue,
  'src/lend.js': toHandler('lend', '{ id }'),
  'src/renew.js': toHandler('renew', "await db('loans').first()"),
  'src/swap.js': toHandler('swap', "await db('loans').first()"),
};

/** Takes the first `count` rewrites that are offered, or the one of all handlers. */
async function runWizard(action, count, reply) {
  const cwd = await setUp(files, ['knex', 'pg']);
  const repository = action === 'whole' ? createRepository(cwd) : null;
  const asked = [];
  let left = count;
  vi.spyOn(terminalAsker, 'choose').mockImplementation(({ message, choices }) => {
    asked.push(message);
    if (message.startsWith('Allow hooks')) return Promise.resolve(reply);
    if (message !== 'What next?') return Promise.resolve(action === 'whole' ? 'branch' : 'write');
    const next = left-- > 0 ? choices.find(({ value }) => value.startsWith(action)) : undefined;
    return Promise.resolve(next?.value ?? 'finish');
  });
  pretendSlowTerminal();
  const { stdout } = await outboxify(['--no-color'], { cwd });
  repository?.git('switch', 'outboxify/dual-publish-3-handlers');
  const read = (name) => readFileSync(path.join(cwd, 'src', name), 'utf8');
  return {
    stdout,
    questions: asked.filter((message) => message.startsWith('Allow hooks')),
    forms: ['lend', 'renew', 'swap'].map((name) => /outboxEvent|dualPublish/.exec(read(`${name}.js`))?.[0]),
    hasHooks: read('outbox/index.js').includes('joinsPool'),
  };
}

test.each([
  ['dual-publish', 3, 'yes', '2 handlers left. outboxify can protect 0 without hooks, and 2 with them'],
  ['dual-publish', 3, 'no', 'To do it by hand'],
  ['whole', 1, 'yes', '3 handlers left. outboxify can protect 1 without hooks, and 3 with them'],
  ['whole', 1, 'no', '--form explicit'],
])('%s, %i times, asks about hooks once, and follows a %s', async (action, count, reply, shown) => {
  const { stdout, questions, forms, hasHooks } = await runWizard(action, count, reply);
  const scope = reply === 'yes' ? 'dualPublish' : undefined;
  expect(questions).toEqual(["Allow hooks in 'library'?"]);
  expect(forms).toEqual(['outboxEvent', scope, scope]);
  expect(hasHooks).toBe(reply === 'yes');
  expect(stdout).toContain(shown);
});

test('a handler that needs no hooks brings no question about them', async () => {
  expect(await runWizard('dual-publish', 1, 'no')).toMatchObject({ questions: [], hasHooks: false });
});

test('a service that is not set up brings no question about them', async () => {
  const manifest = (name) => JSON.stringify({ name, dependencies: { knex: '3', pg: '8', bullmq: '5' } });
  const toService = (name) =>
    Object.entries({ ...files, 'package.json': manifest(name) }).map(([file, text]) => [`apps/${name}/${file}`, text]);
  const workspace = {
    'package.json': JSON.stringify({ name: 'all', workspaces: ['apps/*'] }),
    ...Object.fromEntries(['desk', 'shelf'].flatMap(toService)),
  };
  const cwd = await preparedProject(workspace, [['init'], ['migration', 'outbox', '--service', 'desk', '--write']]);
  createRepository(cwd);
  const asked = [];
  const replies = ['whole', 'finish'];
  vi.spyOn(terminalAsker, 'choose').mockImplementation(({ message, choices }) => {
    asked.push(message);
    if (message !== 'What next?') return Promise.resolve(message.startsWith('Allow hooks') ? 'yes' : 'branch');
    const reply = replies.shift();
    return Promise.resolve(choices.find(({ value }) => value.startsWith(reply)).value);
  });
  pretendSlowTerminal();

  await outboxify(['--no-color'], { cwd });

  expect(asked.filter((message) => message.startsWith('Allow hooks'))).toEqual(["Allow hooks in 'desk'?"]);
});
