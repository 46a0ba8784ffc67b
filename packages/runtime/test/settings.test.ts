import { afterEach, expect, test } from 'vitest';
import { settings } from '../src/common/settings.js';
import * as postgresql from '../src/store/rows.js';
import * as mysql from '../src/store/mysql/rows.js';
import * as sqlite from '../src/store/sqlite/rows.js';

const defaults = { ...settings };
afterEach(() => void Object.assign(settings, defaults));

async function insert({ insertRows }) {
  const sent = [];
  const row = {
    id: crypto.randomUUID(),
    aggregateType: 'Loan',
    aggregateId: '1',
    type: 'lent',
    payload: '{}',
    traceparent: 'trace',
  };
  await insertRows({ manager: {}, query: async (...given) => [sent.push(...given)] }, [row]);
  const [sql, values] = sent;
  expect(sql.match(/\?|\$\d/g)).toHaveLength(values.length);
  return { sql, values };
}

test.each([
  ['PostgreSQL', postgresql, '"Sales"."Events"'],
  ['MySQL', mysql, '`Sales`.`Events`'],
  ['SQLite', sqlite, '"Sales"."Events"'],
])('an insert on %s follows the settings', async (_, rows, table) => {
  expect(JSON.stringify(await insert(rows))).not.toContain('trace');
  const columns = { aggregateType: 'kind', aggregateId: 'about', messageType: 'type' };
  Object.assign(settings, { schema: 'Sales', outbox: 'Events', columns, traceparent: true });
  const { sql, values } = await insert(rows);
  expect(sql).toContain(`INSERT INTO ${table} (`);
  expect(sql).toMatch(/kind, about, .*\btype, .*, traceparent\)/);
  expect(values.at(-1)).toBe('trace');
});
