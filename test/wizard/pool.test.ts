import { readFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { terminalAsker } from '../../dist/src/wizard/ask.js';
import { outboxify } from '../cli/in-process.js';
import { pretendSlowTerminal, restoreTerminal } from '../cli/slow-terminal.js';
import { temporaryProject } from '../project.js';

afterEach(restoreTerminal);

const toHandler = (name: string): string => `exports.${name} = async (id) => {
  await db.query('INSERT INTO crew (id) VALUES ($1)', [id]);
  await queue.add('${name}', { id });
};`;

test('names a missing pool as the common obstacle, and asks for it until the answer has the right form', async () => {
  const cwd = temporaryProject({
    'package.json': JSON.stringify({ name: 'port', dependencies: { '@port/postgres': '*', bullmq: '*' } }),
    'migrations/001_crew.sql': 'CREATE TABLE crew (id int);',
    'src/crew.js': `const db = require('@port/postgres').open();
const queue = new (require('bullmq').Queue)('crew');
${['hire', 'train', 'dismiss'].map(toHandler).join('\n')}`,
  });
  let menus = 0;
  vi.spyOn(terminalAsker, 'choose').mockImplementation(({ message, choices: [first] }) =>
    Promise.resolve(message === 'What next?' && menus++ > 0 ? 'finish' : (first?.value ?? '')),
  );
  const replies = ['db.pool', 'src/crew.js#db.pool'];
  vi.spyOn(terminalAsker, 'text').mockImplementation(() => Promise.resolve(replies.shift() ?? ''));
  pretendSlowTerminal();

  const { stdout } = await outboxify(['--no-color'], { cwd });

  expect(stdout).toContain("One obstacle blocks 3 of the 3 handlers of 'port'");
  expect(replies).toEqual([]);
  expect(readFileSync(path.join(cwd, 'src/crew.js'), 'utf8')).toContain('registerDatabase(() => db.pool)');
});
