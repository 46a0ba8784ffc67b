import type { OutboxRule } from '../model.js';

export const outboxPurgeLimit: OutboxRule = {
  id: 'outbox-purge-limit',
  title: 'The purge uses DELETE … LIMIT, which this database lacks',
  severity: 'error',
  find: ({ statements, databases }) =>
    databases.size === 0 || databases.has('mysql')
      ? []
      : statements.flatMap(({ verb, sql, written, file, line }) =>
          verb !== 'delete' || sql === null || !/\blimit\b/i.test(sql)
            ? []
            : [
                {
                  file,
                  line,
                  subject: 'outbox' as const,
                  message: `PostgreSQL has no DELETE … LIMIT, and SQLite only where it was built with it: this clean-up of '${written}' fails each time, and the table grows.`,
                  fix: `DELETE FROM ${written} WHERE id IN (SELECT id FROM ${written} WHERE … LIMIT 1000)`,
                },
              ],
        ),
};
