import { expect, it } from 'vitest';
import { analyse } from '../../src/analysis/analyse.js';
import { defaultConfig } from '../../src/workspace/config.js';
import { readConduct } from '../../src/prove/effects.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';

/** Each statement with the effect that keeps its wrapper from being run, if any. */
const cases = [
  ['const at = new Date().toISOString(); console.log(JSON.stringify(order), randomUUID());', null],
  ['const body = { tags: [] }; body.name = label(order); new Created(order.id);', null],
  ["if (!order.id) throw new Error('no id');", null],
  ['await gateway.capture(order.id, 5);', 'gateway.capture(…)'],
  ['reportError(order);', 'reportError(…)'],
  ['await notify(order);', 'fetch(…)'],
  ['order.items.forEach(notify);', 'order.items.forEach(…)'],
  ['order.isSent = true;', 'order.isSent = true'],
  ['new Counted();', 'new Counted()'],
  ['sent += 1;', 'sent += 1'],
  ['order.items.push(1);', 'order.items.push(…)'],
  ["this.room.join('a');", 'this.room.join(…)'],
  ["await queue.add('uncaptured', {});", 'queue.add(…)'],
  ['this.cached();', '@Cached()'],
];

const text = `import { randomUUID } from 'crypto';
import { Queue } from 'bullmq';
import { Pool } from 'pg';
import { bullmqBus, capture } from './outbox';
const queue = new Queue('orders'), pool = new Pool();
let sent = 0;
class Created { constructor(id) { this.id = id; } }
class Counted { constructor() { sent++; } }
const label = (order) => order.name.trim().slice(0, 5);
const notify = (order) => fetch(order.url);
export class Jobs {
  @Cached() cached() {}
${cases.map(([code], at) => `  async send${at}(order) { ${code} await capture(bullmqBus, queue).add('a', order); }`).join('\n')}
}
export async function place(order, jobs: Jobs) {
  await pool.query('INSERT INTO orders DEFAULT VALUES');
  ${cases.map((_, at) => `await jobs.send${at}(order);`).join(' ')}
}`;

const manifest = JSON.stringify({ dependencies: { pg: '^8', bullmq: '^5' } });
const analysis = analyse(memoryWorkspace({ 'package.json': manifest, 'jobs.ts': text }), defaultConfig);

it.each(cases)('finds in %s the effect %s', (code, effect) => {
  const start = text.indexOf(code);
  const wrapper = analysis.functionAt({ file: 'jobs.ts', start, end: start + code.length });
  expect(readConduct(analysis, wrapper).effect?.text ?? null).toBe(effect);
});
