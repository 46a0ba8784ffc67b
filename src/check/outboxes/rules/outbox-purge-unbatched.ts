import type { OutboxRule } from '../model.js';
import { isState, isTime } from '../statement.js';
import { isMessageId } from '../tables.js';

export const outboxPurgeUnbatched: OutboxRule = {
  id: 'outbox-purge-unbatched',
  title: 'The purge deletes all old rows in one statement',
  severity: 'warning',
  find: ({ tables, statements }) =>
    statements.flatMap(({ verb, table, where, compared, isLimited, file, line }) => {
      const isMade = tables.some(({ name }) => name === table);
      if (
        verb !== 'delete' ||
        !isMade ||
        where === null ||
        !where.some((column) => isState(column) || isTime(column)) ||
        isLimited !== false ||
        [...compared.keys()].some((column) => column === 'id' || isMessageId(column))
      )
        return [];
      return [
        {
          file,
          line,
          subject: tables.find(({ name }) => name === table)?.role ?? 'outbox',
          message: `This deletes every old row of '${tables.find(({ name }) => name === table)?.title}' in one statement: after a busy week it holds its locks for minutes, fills the log of the database, and producers wait.`,
          fix: 'Delete in batches by id: select a few thousand ids of old rows, delete those, and repeat until none is left.',
        },
      ];
    }),
};
