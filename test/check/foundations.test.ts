// What the protection of a rewritten handler rests on, and what `check` says once it is gone.
import { expect, test } from 'vitest';
import { plannedProject, save, script } from '../rewrite/typescript/publish-kit.js';

const file = 'src/loans.js';
const head = `const { Queue } = require('bullmq');
const queue = new Queue('loans');`;
const clients = `const next = require('@prisma/orm-postgres/runtime')({});
const vault = require('@acme/orm').open();
const mongo = new (require('mongodb').MongoClient)('').db();
`;

const replaceWrite = (write: string) => (text: string) => clients + text.replace(save, `await ${write};`);

/** Each later edit, with its file and what `check` reports. */
const edits: Record<string, readonly [string, (text: string) => string, ...string[]]> = {
  nothing: [file, (text) => text],
  recoverWithRemoved: [file, (text) => text.replace(/^recoverWith.*/m, ''), 'warning missing-client'],
  recoverWithInComment: [file, (text) => text.replace(/^recoverWith/m, '// $&'), 'warning missing-client'],
  prisma8: [file, replaceWrite('next.orm.public.Loan.create({ id })'), 'error protection-untrue'],
  prisma8Transaction: [
    file,
    replaceWrite('next.transaction(async (tx) => { await tx.orm.public.Loan.create({ id }); })'),
    'error protection-untrue',
  ],
  otherDriver: [file, replaceWrite("mongo.collection('loans').insertOne({ id })"), 'error protection-untrue'],
  unknownPackage: [file, replaceWrite('vault.orm.public.Loan.create({ id })'), 'warning protection-not-sure'],
  triedMajor: ['package.json', (text) => text.replace(/("bullmq": ?)"\*"/, '$1"^5.0.0"')],
  untriedMajor: ['package.json', (text) => text.replace(/("bullmq": ?)"\*"/, '$1"^99.0.0"'), 'warning untried-version'],
};

test('check names each edit that takes the ground from under a scope', async () => {
  const handlers = { lend: "await queue.add('lent', { id });" };
  const { run, read, write, rewrite } = await plannedProject(script(head, handlers), ['bullmq']);
  await rewrite('lend');
  const reported: Record<string, string[]> = {};
  for (const [name, [edited, edit]] of Object.entries(edits)) {
    const before = read(edited);
    write(edited, edit(before));
    reported[name] = (await run('check')).problems.map(({ severity, rule }) => `${severity} ${rule}`);
    write(edited, before);
  }
  expect(reported).toEqual(Object.fromEntries(Object.entries(edits).map(([name, [, , ...rules]]) => [name, rules])));
});

test('a joined service that moves to MikroORM 7 fails the check, and gets no further scope', async () => {
  const { run, read, write } = await plannedProject(
    {
      'package.json': JSON.stringify({
        dependencies: { '@mikro-orm/core': '^6.0.0', '@mikro-orm/postgresql': '^6.0.0', bullmq: '5' },
      }),
      'src/loans.js': `const { MikroORM } = require('@mikro-orm/postgresql');
${head}
let orm;
exports.start = async () => { orm = await MikroORM.init({}); };
exports.lend = async function lend(id) {
  await orm.em.nativeUpdate('Loan', { id }, { isLent: true });
  await queue.add('lent', { id });
};
`,
    },
    [],
  );
  await run('check', '--update-baseline');
  expect((await run('check')).problems).toEqual([]);

  write('package.json', read('package.json').replaceAll('^6.0.0', '^7.0.0'));
  expect((await run('check')).problems).toMatchObject([{ rule: 'pool-not-joined', severity: 'error' }]);
  expect((await run('rewrite', 'lend', '--to', 'dual-publish')).reasons).toMatchObject([
    { code: 'database-unsupported' },
  ]);
});
