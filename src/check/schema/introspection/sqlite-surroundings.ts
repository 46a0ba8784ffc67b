import type { DatabaseConnection } from '../connection.js';
import type { LiveTrigger, Surroundings } from '../../../sql/live.js';

/** Reads what else has a say in the rows of a table of SQLite. */
export async function readSurroundings(
  connection: DatabaseConnection,
  { name, sql }: { readonly name: string; readonly sql: string },
): Promise<Surroundings> {
  const triggers = await connection.query<{ readonly name: string; readonly sql: string }>(
    "SELECT name, sql FROM sqlite_master WHERE type = 'trigger' AND lower(tbl_name) = lower(?) ORDER BY name",
    [name],
  );
  const foreignKeys = await connection.query<{
    readonly id: number;
    readonly columns: string;
    readonly table: string;
    readonly onDelete: string;
  }>(
    'SELECT id, "table", on_delete AS onDelete, group_concat("from") AS columns FROM pragma_foreign_key_list(?) GROUP BY id',
    [name],
  );
  return {
    triggers: triggers.map(toTrigger),
    foreignKeys: foreignKeys.map(({ id, columns, table, onDelete }) => ({
      name: `foreign key ${id + 1}`,
      columns: columns.toLowerCase().split(','),
      references: table,
      onDelete,
    })),
    checks: [...sql.matchAll(/\bcheck\s*(\((?:[^()]|\((?:[^()]|\([^()]*\))*\))*\))/gi)].map(
      ([, expression = ''], index) => ({ name: `check ${index + 1}`, expression: expression.replace(/["`[\]]/g, '') }),
    ),
    rewrites: [],
    heirs: [],
    hasRowSecurity: false,
    isVacuumed: true,
    partitions: null,
    onConflict:
      /\b(?:unique|primary\s+key)\b[^,]*?\bon\s+conflict\s+(replace|ignore)\b/i
        .exec(sql.replace(/\([^()]*\)/g, ''))?.[1]
        ?.toUpperCase() ?? null,
  };
}

function toTrigger({ name, sql }: { readonly name: string; readonly sql: string }): LiveTrigger {
  const [, head = '', body = ''] = /^([^]*?)\bbegin\b([^]*)$/i.exec(sql) ?? [];
  const [, timing = 'before', event = ''] =
    /\b(before|after|instead\s+of)?\s*\b(insert|update|delete)\b/i.exec(
      head.replace(/^\s*create\s+(?:temp\w*\s+)?trigger\s+(?:if\s+not\s+exists\s+)?\S+/i, ''),
    ) ?? [];
  return {
    name,
    timing: timing.toLowerCase().replace(/\s+/g, ' ') as LiveTrigger['timing'],
    events: [event.toLowerCase()],
    body,
  };
}
