import { expect, it } from 'vitest';
import { analyse } from '../../src/analysis/analyse.js';
import { defaultConfig } from '../../src/workspace/config.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';

it('does not call a publish safe whose handler is too large to follow to its write', () => {
  const steps = Array.from(
    { length: 300 },
    (_, step) => `function step${step}(db, n) { ${'note(db, n); '.repeat(300)}}`,
  );
  const source = `import type { Channel } from 'amqplib';
import type { Pool } from 'pg';
export async function close(db: Pool, channel: Channel) {
  channel.publish('books', 'year.closed', Buffer.from('1'));
  ${steps.map((_, step) => `step${step}(db, ${step});`).join(' ')}
  await book(db);
}
async function book(db) { await db.query('UPDATE years SET closed = true'); }
function note(db, n) { return n; }
${steps.join('\n')}
`;
  const manifest = JSON.stringify({ dependencies: { amqplib: '*', pg: '*' } });
  const { result } = analyse(memoryWorkspace({ 'package.json': manifest, 'src/close.ts': source }), defaultConfig);
  expect(result.safe).toEqual([]);
  expect(result.unresolved).toContainEqual(
    expect.objectContaining({ line: 4, hint: expect.stringContaining("'close'") }),
  );
});

it('does not call a publish safe that lies more calls below its write than are followed', () => {
  const depth = 70;
  const source = `import type { Channel } from 'amqplib';
import type { Pool } from 'pg';
export async function close(db: Pool, channel: Channel) {
  await db.query('UPDATE years SET closed = true');
  down0(channel);
}
${Array.from({ length: depth }, (_, at) => `function down${at}(channel: Channel) { down${at + 1}(channel); }`).join('\n')}
function down${depth}(channel: Channel) { channel.publish('books', 'year.closed', Buffer.from('1')); }
`;
  const manifest = JSON.stringify({ dependencies: { amqplib: '*', pg: '*' } });
  const { result } = analyse(memoryWorkspace({ 'package.json': manifest, 'src/close.ts': source }), defaultConfig);
  expect(result.safe).toEqual([]);
  expect(result.unresolved).toContainEqual(expect.objectContaining({ line: 7 + depth }));
});
