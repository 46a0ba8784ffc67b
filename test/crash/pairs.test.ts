import { expect, test } from 'vitest';
import { pairUp } from '../../src/crash/pairs.js';
import { readSqlCells } from '../../src/crash/sql-cells.js';

const uuid = '5b0c7a52-93f4-4d0e-a1c2-0e6f1d9b7c33';
const isOutbox = ({ table }) => /outbox/.test(table);
const request = (id) => ({ id, kind: 'request', label: `POST /${id}` });

/** Steps happen in the order of the list. A write is `[table, values, time, verb]`, by default an insert just before its commit. */
function pair(...steps) {
  const events = steps.map(({ writes, body, by = 'a', to = 'mail' }, at) => {
    const shared = { at, launch: 0, stack: [], ...(by !== null && { unit: request(by) }) };
    if (writes === undefined)
      return { ...shared, type: 'publish', key: to, startedAt: at, messages: [{ destination: to, name: '', body }] };
    const all = writes.map(([table, values, time = at, verb = 'INSERT']) => ({
      at: time,
      verb,
      table,
      parameters: [values],
      rows: [],
    }));
    return { ...shared, type: 'commit', key: all.map(({ table }) => table).join('+'), writes: all };
  });
  const { pairs, untied, stranded } = pairUp(events, isOutbox);
  return [
    ...pairs.map(
      ({ anchor, early, isGuess }) =>
        `${anchor.step.key}${early ? ` after ${early.step.key}` : ''}${isGuess ? '?' : ''}`,
    ),
    ...untied.map(() => 'untied'),
    ...stranded.map(({ isTouched }) => (isTouched ? 'unseen' : 'stranded')),
  ];
}

const order = ['orders', { id: uuid }];
const message = { orderId: uuid, total: 5 };
const copy = ['pending', { payload: JSON.stringify(message) }];

test.each([
  [
    'the last commit with the id',
    [
      { writes: [order] },
      { writes: [['lines', { order_id: uuid }]] },
      { writes: [['log', { id: 9 }]] },
      { body: message },
    ],
    ['lines'],
  ],
  [
    'the write, and not a copy that is stored later',
    [{ writes: [order] }, { writes: [copy] }, { body: message }],
    ['orders'],
  ],
  [
    'the commit of the copy, whatever follows',
    [{ writes: [order, copy] }, { writes: [['log', { order_id: uuid }]] }, { body: message }],
    ['orders+pending'],
  ],
  [
    "the request that has stored a relay's message",
    [{ writes: [order, copy] }, { writes: [['log', { order_id: uuid }]], by: 'b' }, { body: message, by: null }],
    ['orders+pending'],
  ],
  [
    "a commit whose answer comes after the relay's publish",
    [
      { body: message, by: null },
      {
        writes: [
          [...order, -2],
          [...copy, -1],
        ],
      },
    ],
    ['orders+pending'],
  ],
  [
    'a write whose own JSON holds the message',
    [{ writes: [order] }, { writes: [['events', { data: message }], copy] }, { body: message }],
    ['events+pending'],
  ],
  ['a later commit, as a phantom', [{ body: message }, { writes: [[...order, -1]] }], ['orders after mail']],
  [
    'a copy before its write, as a phantom',
    [{ writes: [copy] }, { writes: [order] }, { body: message, by: null }],
    ['orders after pending'],
  ],
  [
    'the row that a small id names',
    [{ writes: [['orders', { id: 1 }]] }, { writes: [['audits', { id: 1, amount: 1 }]] }, { body: { orderId: 1 } }],
    ['orders'],
  ],
  [
    'nothing by an equal amount or time',
    [
      { writes: [['orders', { amount: 5, at: '2026-01-01T10:00:00Z' }]] },
      { body: { total: 5, at: '2026-01-01T10:00:00Z' } },
    ],
    ['untied'],
  ],
  [
    'no commit of another request',
    [{ writes: [order, copy] }, { body: message }, { body: message, by: 'b', to: 'again' }],
    ['orders+pending', 'untied'],
  ],
  [
    "only a guess for a timer's message that nothing has stored",
    [{ writes: [order] }, { body: message, by: null }],
    ['orders?'],
  ],
  ['a commit that has lost its context', [{ writes: [order], by: null }, { body: message }], ['orders']],
  ['a row that it creates afterwards, as a phantom', [{ body: message }, { writes: [order] }], ['orders after mail']],
  [
    'no later mark of its send',
    [{ body: message }, { writes: [['orders', { id: uuid, notified: true }, 1, 'UPDATE']] }],
    ['untied'],
  ],
  [
    'a later change of its row, as a phantom',
    [{ body: message }, { writes: [[...order, 1, 'UPDATE']] }],
    ['orders after mail'],
  ],
  ['no later note of its send', [{ body: message }, { writes: [['log', { order_id: uuid }]] }], ['untied']],
  [
    'nothing by the id of a trace',
    [{ writes: [['log', { trace_id: uuid }]] }, { body: { traceId: uuid } }],
    ['untied'],
  ],
  [
    "nothing by an outbox's row alone",
    [{ writes: [['log', { id: 3 }]] }, { writes: [['outbox', { payload: message }]] }, { body: message }],
    ['untied'],
  ],
  [
    'its own copy, of two about one row',
    [
      { writes: [order, ['outbox', { payload: { ...message, eventId: 'event-001' } }]] },
      { writes: [['lines', { order_id: uuid }]], by: 'b' },
      { writes: [['outbox', { payload: { ...message, eventId: 'event-002' } }]], by: 'b' },
      { body: { ...message, eventId: 'event-001' }, by: null },
      { body: { ...message, eventId: 'event-002' }, by: null },
    ],
    ['orders+outbox', 'lines'],
  ],
  ['a row that no relay takes', [{ writes: [order, ['outbox', { payload: message }]] }], ['stranded']],
])('pairs a message with %s', (_, steps, expected) => {
  expect(pair(...steps)).toEqual(expected);
});

test.each([
  [
    'INSERT INTO "a" ("id", b) VALUES ($2::uuid, lower($1)), (7, \'it\'\'s\') RETURNING id',
    ['x', 'y'],
    false,
    "id=y b=x id=7 b=it's",
  ],
  ['INSERT INTO a (id) VALUES (?) ON DUPLICATE KEY UPDATE n = ?', [1, 2], true, 'id=1 n=2'],
  ["UPDATE a SET note = '{\\\"b\\\":\\'?\\'}' WHERE `a`.`id` IN (?, 4) -- 5", [3], true, 'note={"b":\'?\'} id=3 id=4'],
  ["UPDATE a2 SET path = 'c:\\' WHERE ref = :ref", { ref: 'r' }, false, 'path=c:\\ ref=r'],
  ['WITH o AS (INSERT INTO a (id) VALUES ($1)) INSERT INTO b (a_id) VALUES ($1)', [8], false, 'id=8 a_id=8'],
])('reads the values of %s', (sql, parameters, isMysql, expected) => {
  expect(
    readSqlCells({ sql, parameters, isMysql })
      .map(({ column, value }) => `${column}=${value}`)
      .join(' '),
  ).toBe(expected);
});
