import type { LiveTable, Surroundings } from '../../../sql/live.js';
import { mendingOf } from '../mending/mending.js';
import { plainName, type SchemaRule } from '../rule.js';
import { inboxTable } from '../../../sql/tables.js';

export const tableForeignKey: SchemaRule = {
  id: 'table-foreign-key',
  title: 'A foreign key deletes or rejects rows of the outbox or inbox',
  severity: 'error',
  roles: ['outbox', 'inbox'],
  find(table) {
    return (table.surroundings?.foreignKeys ?? []).flatMap((key) => {
      const harm = harmOf(table, key);
      return harm === null
        ? []
        : [
            {
              message: `The foreign key '${key.name}' of '${plainName(table)}' ${harm}.`,
              help: mendingOf(table).dropForeignKey(table, key.name),
            },
          ];
    });
  },
};

function harmOf(
  { role }: LiveTable,
  { columns, references, onDelete }: Surroundings['foreignKeys'][number],
): string | null {
  if (/cascade|set/i.test(onDelete)) {
    const loss =
      role === 'outbox'
        ? 'an event that is not yet published is lost'
        : 'a message that is delivered again is processed again';
    return `is ON DELETE ${onDelete.toUpperCase()}: when the row of '${references}' is deleted, ${loss}`;
  }
  // What the outbox says of an aggregate, the handler has just written. A column of your own may refer to what it likes.
  const isOurs = role === 'inbox' && columns.some((column) => inboxTable.columns.some(({ name }) => name === column));
  return isOurs ? `refuses messages that '${references}' has no row for: those of other services always fail` : null;
}
