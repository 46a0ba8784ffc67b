import type { OutboxRule } from '../model.js';
import { wordsFor } from '../words.js';

export const outboxPollOrder: OutboxRule = {
  id: 'outbox-poll-order',
  title: "The relay's query has no ORDER BY",
  severity: 'error',
  find: (model) =>
    model.polls.flatMap(({ statement, table }) =>
      statement.order === null || statement.order.length > 0
        ? []
        : [
            {
              file: statement.file,
              line: statement.line,
              subject: 'outbox',
              message: `This read of '${table.title}' has no order, so events of one aggregate overtake each other, and a row can wait for ever behind newer ones.`,
              fix: `Order by the time of the event, then by its id: ${wordsFor('order', statement, model)}`,
            },
          ],
    ),
};
