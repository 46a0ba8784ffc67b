import { expect, it } from 'vitest';
import { withoutValues } from '../src/scope/connection/classify-statement.js';
import { describeError, shapeOf } from '../src/prove/trace-text.js';

it.each([
  ['postgresql', "INSERT INTO t (a, b) VALUES ('O''Hara', -1.5), ($1, NULL)", 'INSERT INTO t (a, b) VALUES (?)'],
  ['postgresql', "SELECT $x$Ada$x$, E'it\\'s' /* user 7 */ FROM t -- Ada", 'SELECT ? FROM t'],
  [
    'postgresql',
    'SELECT * FROM "tenant_4711".t WHERE id IN ($1, $2, $3)',
    'SELECT * FROM "tenant_*".t WHERE id IN (?)',
  ],
  ['postgresql', 'SET ROLE ada; SET LOCAL search_path TO "ada"', 'SET ROLE ?; SET LOCAL search_path TO ?'],
  ['postgresql', "SELECT 1 WHERE name = 'O'Hara'", 'SELECT ? WHERE name = ?'],
  ['mysql', "UPDATE `t` SET a = \"Ada\", b = 0x4164, c = 'it\\'s' # Ada", 'UPDATE `t` SET a = ?, b = ?, c = ?'],
])('takes the values out of a statement of %s: %s', (dialect, text, expected) => {
  expect(withoutValues(text, dialect)).toBe(expected);
});

it('describes a body without its values, its id or keys that are data', () => {
  const body = { eventId: 'e', 'ada@example.com': 1, 4711: 1, to: { ada: true }, lines: [{ n: 1 }, { n: 2 }] };
  expect(shapeOf(body)).toBe('{*: number, lines: [{*: number}], to: {*: boolean}}');
});

it('describes an error without its message', () => {
  expect(describeError(Object.assign(new RangeError('Ada'), { code: '23505' }))).toBe('RangeError 23505');
  expect(describeError('Ada')).toBe('String');
});
