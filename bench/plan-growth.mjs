#!/usr/bin/env node
// How the time to plan a rewrite grows with the branches of one handler. It times `scan --format json`, which plans every rewrite.
//   npm run build && node bench/plan-growth.mjs [branches...]
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { measure, scan, temporary } from './scan/measure.mjs';

const write = (index) => `await db('orders${index}').insert({ id: order.id });`;
const publish = (index) => `await queue.add('event${index}', { id: order.id });`;
const branch = (index, body) => `  if (order.flags[${index}]) {\n    ${body}\n  }`;

/** The source of branch number `index`. */
const shapes = {
  'write or publish, in turn': (index) => branch(index, index % 2 === 0 ? write(index) : publish(index)),
  'write, else publish': (index) => `${branch(index, write(index))} else {\n    ${publish(index)}\n  }`,
  'write and publish': (index) => branch(index, `${write(index)}\n    ${publish(index)}`),
  'write, publish and return': (index) => branch(index, `${write(index)}\n    ${publish(index)}\n    return;`),
};

function writeProject(folder, shape, count) {
  const source = `const { Queue } = require('bullmq');
const db = require('knex')({ client: 'pg' });
const queue = new Queue('orders');

exports.place = async function place(order) {
${Array.from({ length: count }, (_, index) => shape(index)).join('\n')}
};
`;
  mkdirSync(folder, { recursive: true });
  writeFileSync(path.join(folder, 'package.json'), JSON.stringify({ name: 'orders', dependencies: { bullmq: '5', knex: '3', pg: '8' } }));
  writeFileSync(path.join(folder, 'orders.js'), source);
}

const sizes = process.argv.length > 2 ? process.argv.slice(2).map(Number) : [3, 10, 30, 100, 300];
if (!sizes.every((size) => Number.isInteger(size) && size > 1)) {
  console.error('Name numbers of branches, from 2: node bench/plan-growth.mjs 10 100');
  process.exit(2);
}

const line = (name, ...cells) => name.padEnd(28) + cells.map((cell) => String(cell).padStart(10)).join('');
console.log(line('each branch', 'branches', 'text, s', 'JSON, s', 'ratio'), ' rewrite');
for (const [at, [name, shape]] of Object.entries(shapes).entries()) {
  let first;
  for (const count of sizes) {
    const folder = path.join(temporary, `branches-${at}-${count}`);
    writeProject(folder, shape, count);
    const text = measure([...scan, '--no-cache'], folder);
    const { cpu, stdout } = measure([...scan, '--no-cache', '--format', 'json'], folder);
    const { status, reasons = [] } = JSON.parse(stdout).findings[0].rewrite;
    first ??= cpu;
    const outcome = reasons[0]?.code ?? status;
    console.log(line(name, count, text.cpu.toFixed(1), cpu.toFixed(1), (cpu / first).toFixed(1)), ` ${outcome}`);
  }
}
