#!/usr/bin/env node
// How long a scan takes beside tools that only look for text or for a pattern, in one run: of all files, again with nothing changed, and with
// one file changed. The folder is copied before.
//   npm run build && node bench/scan.mjs <folder> [rounds]
// ripgrep (`rg`) and ast-grep (`ast-grep`, from @ast-grep/cli) are taken from the PATH; one that is not there is left out.
import { appendFileSync, cpSync } from 'node:fs';
import path from 'node:path';
import { measure, scan, temporary } from './scan/measure.mjs';

const [given, rounds = '3'] = process.argv.slice(2);
if (given === undefined) {
  console.error('Name a folder: node bench/scan.mjs <folder> [rounds]');
  process.exit(2);
}
const folder = path.join(temporary, path.basename(path.resolve(given)));
cpSync(given, folder, { recursive: true, filter: (file) => !/[\\/](?:node_modules|\.git)$/.test(file) });

const run = (command) => measure(command, folder);

// The first scan fills the cache, and names a file that matters.
const { findings } = JSON.parse(run([...scan, '--format', 'json']).stdout);
const changing = path.join(folder, findings[0]?.handler.file ?? 'index.js');
const change = (round) => appendFileSync(changing, `\nexport function added${round}(order) {\n  return order.items.map((item) => item.price * ${round});\n}\n`);

const candidates = [
  { name: 'rg', command: ['rg', '-c', String.raw`\.(emit|publish|send|add)\(`, '-g', '*.{ts,tsx,js,jsx}', '.'] },
  { name: 'ast-grep', command: ['ast-grep', 'run', '-p', '$A.emit($$$)', '.'] },
  { name: 'loading the parser alone', command: [process.execPath, path.resolve(import.meta.dirname, '../dist/src/core/typescript.js')] },
  { name: 'outboxify', command: [...scan, '--no-cache'] },
  { name: 'outboxify, nothing changed', command: scan },
  { name: 'outboxify, one file changed', command: scan, before: change },
];

// In turns, so that what else the machine does meets all alike.
const results = new Map(candidates.map(({ name }) => [name, []]));
for (let round = 1; round <= Number(rounds); round += 1) {
  for (const { name, command, before } of candidates) {
    before?.(round);
    results.get(name).push(run(command));
  }
}

const median = (numbers) => numbers.toSorted((a, b) => a - b)[Math.floor(numbers.length / 2)];
const seconds = (name) => (results.get(name).includes(null) ? null : median(results.get(name).map((result) => result.seconds)));
const cold = seconds('outboxify');
for (const { name } of candidates) {
  const time = seconds(name);
  if (time === null) console.log(`${name}: not installed`);
  else if (!name.startsWith('outboxify')) console.log(`${name}: ${time.toFixed(2)} s; a scan takes ${(cold / time).toFixed(1)} times as long`);
  else console.log(`${name}: ${time.toFixed(2)} s${name === 'outboxify' ? '' : `, ${(time / cold).toFixed(2)} of that`}, ${median(results.get(name).map(({ megabytes }) => megabytes))} MB`);
}
