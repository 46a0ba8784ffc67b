import type { OutboxRule } from '../model.js';
import { isDelay } from '../statement.js';

export const outboxPollAvailable: OutboxRule = {
  id: 'outbox-poll-available',
  title: 'A relay takes no notice of the back-off',
  severity: 'error',
  find: ({ polls, statements }) =>
    polls.flatMap(({ statement, table }) => {
      const { where, file, line } = statement;
      const delay = statements.flatMap(({ verb, table: of, set }) =>
        verb === 'update' && of === table.name ? [...set.keys()].filter(isDelay) : [],
      )[0];
      if (delay === undefined || where === null || where.some(isDelay)) return [];
      return [
        {
          file,
          line,
          subject: 'outbox',
          message: `Rows of '${table.title}' get a time in '${delay}' before which they are not to be tried again, and this read does not ask for it: a row that fails is tried again at once, and holds up those behind it.`,
          fix: `Add to the condition: ${delay} <= now (by the clock of the database).`,
        },
      ];
    }),
};
