import { expect, it } from 'vitest';
import { plannedProject, save, script } from '../publish-kit.js';

const head = "const { Queue } = require('bullmq');\nconst queue = new Queue('loans');";
const stream = "for await (const row of db('members').stream()) console.log(row.id);";

it('states a gap for a query between the write and the publish that no scope can hold', async () => {
  const { run } = await plannedProject(script(head, { lend: `${stream}\n  await queue.add('lent', { id });` }), [
    'bullmq',
  ]);
  const [{ rewrite }] = (await run('scan')).findings;
  expect(rewrite).toMatchObject({
    protection: 'gap',
    causes: [{ message: expect.stringContaining("A scope cannot keep 'db('members').stream()'") }],
  });
});

it('check reports such a query that was added to a scope later', async () => {
  const files = script(head, { lend: "await queue.add('lent', { id });" });
  const { run, rewrite, read, write } = await plannedProject(files, ['bullmq']);
  await rewrite('lend');
  const file = Object.keys(files).find((each) => files[each].includes(save));
  const listRules = async () => (await run('check')).problems.map(({ rule }) => rule);
  expect(await listRules()).not.toContain('protection-untrue');
  write(file, read(file).replace(save, `${save}\n${stream}`));
  expect(await listRules()).toContain('protection-untrue');
});
