// Without its database, the runtime can neither keep today's commits nor recover an event.
import { expect, it } from 'vitest';
import { plannedProject, script } from '../publish-kit.js';

it.each([[[]], [['--form', 'captured']]])(
  'refuses a handler whose database is not registered with %j, and names the step',
  async (flags) => {
    const head = "const { Queue } = require('bullmq');\nconst queue = new Queue('loans');";
    const files = script(head, { lend: "await queue.add('lent', { id });" });
    const { write, rewrite } = await plannedProject(files, ['bullmq'], null);
    write('src/db.js', files['src/db.js']);

    expect(await rewrite('lend', ...flags)).toMatchObject({
      outcome: 'refused',
      reasons: [{ code: 'no-data-source', message: expect.stringMatching(/migration outbox .*--pool/) }],
    });
  },
);
