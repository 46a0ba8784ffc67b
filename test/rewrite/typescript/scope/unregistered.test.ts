// Without its database, the runtime can neither keep today's commits nor recover an event.
import { expect, it } from 'vitest';
import { plannedProject, script } from '../publish-kit.js';

async function open(form?: null) {
  const head = "const { Queue } = require('bullmq');\nconst queue = new Queue('loans');";
  const files = script(head, { lend: "await queue.add('lent', { id });" });
  const project = await plannedProject(files, ['bullmq'], form);
  project.write('src/db.js', files['src/db.js']);
  return project;
}

it.each([
  ['registered', null, 'migration outbox'],
  ['joined', undefined, 'update --join --write'],
])('refuses a handler whose database is not %s, and names the step', async (_, form, step) => {
  const { outcome, reasons } = await (await open(form)).rewrite('lend');

  expect(outcome).toBe('refused');
  expect(reasons).toMatchObject([{ code: 'no-data-source', message: expect.stringContaining(step) }]);
});
