import { expect, it } from 'vitest';
import { plannedProject } from '../publish-kit.js';

// A callback would lose the narrowed type of `reader.book`, so the first scope takes in the `if` and hands its `return` over.
const source = `import knex from 'knex';
import { Queue } from 'bullmq';
import { Server } from 'socket.io';

const db = knex({ client: 'pg' });
const queue = new Queue('loans');
const sockets = new Server();

interface Reader {
  isQuiet: boolean;
  book?: string;
}

async function remind(reader: Reader) {
  if (reader.isQuiet) return;
  await queue.add('remind', reader);
}

export async function lend(reader: Reader) {
  if (reader.book) {
    const renewal = await db('renewals').insert({ book: reader.book.trim() });
    await remind(reader);
    sockets.emit('renewed', renewal);
    return renewal;
  }
  const loan = await db('loans').insert(reader);
  await remind(reader);
  sockets.emit('lent', loan);
  return loan;
}
`;

it('check counts the write of an earlier scope only if the handler goes on after it', async () => {
  const { run, rewrite, read, write } = await plannedProject(
    { 'tsconfig.json': '{ "compilerOptions": { "strict": true } }', 'src/loans.ts': source },
    ['bullmq', 'socket.io', 'typescript'],
  );
  const listErrors = async () =>
    (await run('check')).problems.filter(({ severity }) => severity === 'error').map(({ rule }) => rule);
  await run('check', '--update-baseline');
  await rewrite('lend');
  const rewritten = read('src/loans.ts');
  const exit = /return \{ exit: 'return'.*/;
  expect(rewritten).toMatch(exit);
  expect(await listErrors()).toEqual([]);

  write('src/loans.ts', rewritten.replace(exit, 'if (id) $&'));
  expect(await listErrors()).toContain('protection-untrue');
});
