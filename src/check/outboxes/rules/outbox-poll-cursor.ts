import type { OutboxRule } from '../model.js';
import { isState } from '../statement.js';

export const outboxPollCursor: OutboxRule = {
  id: 'outbox-poll-cursor',
  title: 'A relay that polls by the last id skips rows',
  severity: 'error',
  find: ({ polls }) =>
    polls.flatMap(({ statement, table }) => {
      const { compared, file, line } = statement;
      const cursor = [...compared].find(([column, value]) => value === '>' && isCounter(column))?.[0];
      if (cursor === undefined || [...compared.keys()].some(isState)) return [];
      return [
        {
          file,
          line,
          subject: 'outbox',
          message: `This reads the rows of '${table.title}' whose '${cursor}' is above the last one. That value is assigned at the INSERT, not at the commit: a transaction that commits late is below the checkpoint, and its event is never published.`,
          fix: "Find pending rows by their state (status = 'pending'), not by a checkpoint.",
        },
      ];
    }),
};

const isCounter = (column: string): boolean =>
  /^(?:id|seq|sequence|sequence_(?:no|number|id)|position|global_position|offset|serial)$/.test(column);
