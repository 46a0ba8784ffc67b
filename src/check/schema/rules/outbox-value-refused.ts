import { evaluate, type Row } from '../condition.js';
import type { LiveTable } from '../../../sql/live.js';
import { mendingOf } from '../mending/mending.js';
import { plainName, type Fault, type SchemaRule } from '../rule.js';
import { outboxTable } from '../../../sql/tables.js';

export const outboxValueRefused: SchemaRule = {
  id: 'outbox-value-refused',
  title: 'A constraint rejects values that the relay writes',
  severity: 'error',
  roles: ['outbox'],
  find(table) {
    return [...byEnum(table), ...byCheck(table)];
  },
};

const states = ['pending', 'sent', 'failed'] as const;
/** Rows as store and relay leave them, with the attempts of a relay that is told no other number. */
const rows: readonly (readonly [string, Row])[] = [
  ["'pending'", { status: 'pending', attempts: 0, last_error: null, sent_at: null }],
  ['a further attempt', { status: 'pending', attempts: 9, last_error: 'connection closed', sent_at: null }],
  ["'sent'", { status: 'sent', attempts: 0, last_error: null, sent_at: new Date(0) }],
  ["'failed'", { status: 'failed', attempts: 10, last_error: 'connection closed', sent_at: null }],
];

function byEnum(table: LiveTable): Fault[] {
  const column = table.columns.find(({ name }) => name === 'status');
  const spec = outboxTable.columns.find(({ name }) => name === 'status');
  const missing = states.filter((state) => column?.labels?.includes(state) === false);
  if (column === undefined || spec === undefined || missing.length === 0) return [];
  return [
    {
      message: `'${plainName(table)}.status' is an enum without ${missing.map((state) => `'${state}'`).join(' and ')}: a row can't be marked, and its message is published again and again.`,
      help:
        table.dialect === 'postgresql'
          ? missing.map((state) => `ALTER TYPE ${column.type} ADD VALUE '${state}'`)
          : mendingOf(table).renewColumn(table, spec),
    },
  ];
}

/** A CHECK refuses a row only where it is false: not where it is NULL. */
function byCheck(table: LiveTable): Fault[] {
  return (table.surroundings?.checks ?? []).flatMap(({ name, expression }) => {
    const refused = rows.filter(([, row]) => evaluate(expression, row) === false).map(([what]) => what);
    if (refused.length === 0) return [];
    return [
      {
        message: `The CHECK '${name}' of '${plainName(table)}' refuses ${refused.join(' and ')}: ${refused.includes("'pending'") ? 'no event can be stored' : "a row can't be marked, and its message is published again and again"}.`,
        help: mendingOf(table).dropCheck(table, name),
      },
    ];
  });
}
