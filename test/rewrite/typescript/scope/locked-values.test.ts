import { expect, it } from 'vitest';
import { plannedProject, script } from '../publish-kit.js';

it('names a scope in a transaction only once its message has a value of the locked row', async () => {
  const source = `const { Queue } = require('bullmq');
const queue = new Queue('loans');
exports.renew = async function renew(id) {
  return db.transaction(async (trx) => {
    const [loan] = await trx('loans').where({ id }).update({ due: new Date() }).returning('*');
    await queue.add('renewed', { id });
    return loan;
  });
};`;
  const { rewrite, run, read, write } = await plannedProject(script(source, {}), ['bullmq']);
  const listRules = async () => (await run('check')).problems.map(({ rule }) => rule);

  expect(await rewrite('renew')).toMatchObject({ outcome: 'written' });
  expect(await listRules()).not.toContain('unsafe-scope');
  write('src/loans.js', read('src/loans.js').replace("'renewed', { id }", "'renewed', { due: loan.due }"));
  expect(await listRules()).toContain('unsafe-scope');
});
