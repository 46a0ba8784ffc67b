import type { OutboxRule } from '../model.js';
import { isState } from '../statement.js';

export const outboxPurgeFailed: OutboxRule = {
  id: 'outbox-purge-failed',
  title: 'The purge deletes events that were never published',
  severity: 'error',
  find: ({ tables, statements }) =>
    statements.flatMap(({ verb, table, where, compared, file, line }) => {
      const outbox = tables.find(({ name, role }) => name === table && role === 'outbox');
      const state = outbox === undefined ? undefined : [...outbox.columns].find(isState);
      if (verb !== 'delete' || state === undefined || where === null || where.length === 0 || compared.has('id'))
        return [];
      const asked = [...compared].filter(([column]) => isState(column));
      if (asked.length > 0 && !asked.some(([, value]) => value !== null && /fail|dead|error|abandon/i.test(value)))
        return [];
      const what =
        asked.length > 0 ? 'rows that have failed' : `old rows of '${outbox?.title}' whatever their '${state}'`;
      return [
        {
          file,
          line,
          subject: 'outbox',
          message: `This deletes ${what}: pending and failed events are lost without a trace.`,
          fix: "Delete what is sent only: add the state to the condition (status = 'sent'). Failed rows are for people.",
        },
      ];
    }),
};
