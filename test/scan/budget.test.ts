import { describe, expect, it } from 'vitest';
import { analyse } from '../../src/analysis/analyse.js';
import { defaultConfig } from '../../src/workspace/config.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';

const MANIFEST = JSON.stringify({ dependencies: { amqplib: '*', pg: '*' } });

/** Each call with a new statement is charged 1,000 steps. */
const BURN = `function burn(name) { return; ${'name; '.repeat(998)}}`;

function times(count: number, line: (index: number) => string): string {
  return Array.from({ length: count }, (_, index) => line(index)).join('\n');
}

/** Eight entries that exhaust their budget and publish nothing. */
const REPORTS = `${BURN}
${times(8, (entry) => `export function report${entry}() { ${times(45, (call) => `burn('SELECT ${entry}.${call}');`)} }`)}`;

/** A handler that needs 20,000 steps to get from its write to its publish. */
const PLACE = `import type { Channel } from 'amqplib';
import type { Pool } from 'pg';
export async function place(db: Pool, channel: Channel) {
  await db.query('INSERT INTO orders DEFAULT VALUES');
  ${times(20, (call) => `burn('SELECT ${call}');`)}
  announce(channel);
}
function announce(channel) { channel.publish('orders', 'order.placed', Buffer.from('1')); }
${BURN}`;

function scan(files: Record<string, string>): ReturnType<typeof analyse>['result'] {
  return analyse(memoryWorkspace(files), defaultConfig).result;
}

describe('the step budget', () => {
  it.each([
    ['packages', { 'accounting/package.json': MANIFEST, 'orders/package.json': MANIFEST }],
    ['Nx projects', { 'package.json': MANIFEST, 'accounting/project.json': '{}', 'orders/project.json': '{}' }],
  ])('is separate for services that are %s', (_, manifests) => {
    const alone = scan({ ...manifests, 'orders/place.ts': PLACE });
    const together = scan({ ...manifests, 'accounting/reports.ts': REPORTS, 'orders/place.ts': PLACE });
    expect(alone.findings).toMatchObject([{ kind: 'lost-event', handler: { name: 'place' } }]);
    expect(together.findings).toEqual(alone.findings);
    expect(together.unresolved.filter(({ file }) => file.startsWith('orders/'))).toEqual([]);
  });

  it('shrinks within a service, and the publish that is not reached is unresolved', () => {
    const { findings, unresolved } = scan({ 'package.json': MANIFEST, 'a-reports.ts': REPORTS, 'place.ts': PLACE });
    expect(findings).toEqual([]);
    expect(unresolved).toContainEqual(expect.objectContaining({ file: 'place.ts', text: 'publish(…)' }));
  });
});

it('follows a module of a thousand closures that share one scope', () => {
  const source = `const { Pool } = require('pg');
const { Kafka } = require('kafkajs');
module.exports = function create(host) {
  const db = new Pool();
  const producer = new Kafka({}).producer();
  ${times(1000, (index) => `function helper${index}() {}`)}
  async function place() {
    await db.query('INSERT INTO orders DEFAULT VALUES');
    await producer.send({ topic: 'order.placed', messages: [] });
  }
  return { place, ${times(1000, (index) => `helper${index},`)} };
};`;
  const { findings, skipped } = scan({ 'package.json': MANIFEST, 'create.js': source });
  expect(skipped).toEqual([]);
  expect(findings).toMatchObject([{ kind: 'lost-event', publish: { destination: 'order.placed' } }]);
});
