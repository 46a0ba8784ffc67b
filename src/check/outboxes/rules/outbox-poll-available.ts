import type { OutboxRule } from '../model.js';
import { isDelay } from '../statement.js';

export const outboxPollAvailable: OutboxRule = {
  id: 'outbox-poll-available',
  title: 'The relay ignores the back-off time',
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
          message: `Rows of '${table.title}' get a time in '${delay}' before which they must not be retried, and this query ignores it: a failed row is retried at once, and holds up those behind it.`,
          fix: `Add to the condition: ${delay} <= now (by the clock of the database).`,
        },
      ];
    }),
};
