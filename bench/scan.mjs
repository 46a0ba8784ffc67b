#!/usr/bin/env node
// Times a scan: cold, with one file changed, and with nothing changed. It works on a copy of the folder.
//   npm run build && node bench/scan.mjs <folder> [rounds] [--against <build>] [--cold]
//   --against <build>  a built checkout of another version; times are then ratios to its cold scan in the same run
//   --cold             only the cold scan
// For a project with a composer.json, it also times a process that only parses the PHP files.
// ripgrep (`rg`) and ast-grep (`ast-grep`, from @ast-grep/cli) are taken from the PATH, if they are there.
import { appendFileSync, cpSync, existsSync } from 'node:fs';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { measure, scan, scanWith, temporary } from './scan/measure.mjs';

function fail(message) {
  console.error(`${message}\nUsage: node bench/scan.mjs <folder> [rounds] [--against <build>] [--cold]`);
  process.exit(2);
}

function readArguments() {
  try {
    return parseArgs({ allowPositionals: true, options: { against: { type: 'string' }, cold: { type: 'boolean' } } });
  } catch (error) {
    return fail(error.message);
  }
}

const { values: { against, cold: isColdOnly }, positionals: [given, rounds = '3'] } = readArguments();
if (given === undefined) fail('Name a folder to scan.');
if (!existsSync(given)) fail(`The folder '${given}' does not exist.`);
if (!/^[1-9]\d*$/.test(rounds)) fail(`The number of rounds must be a whole number from 1, not '${rounds}'.`);
if (against !== undefined && !existsSync(path.join(against, 'dist/src/cli/main.js'))) fail(`'${against}' is not a built checkout of outboxify. Run 'npm ci' there.`);

const folder = path.join(temporary, path.basename(path.resolve(given)));
cpSync(given, folder, { recursive: true, filter: (file) => !/[\\/](?:node_modules|\.git)$/.test(file) });
const run = (command) => measure(command, folder);

/** Fills the cache, and returns the scans that use it. The file that changes is the first one with a finding. */
function cachedScans() {
  const [first] = JSON.parse(run([...scan, '--format', 'sarif']).stdout).runs[0].results;
  if (first === undefined) fail(`'${given}' has no finding, so there is no file to change. Use --cold.`);
  const changing = path.join(folder, decodeURIComponent(first.locations[0].physicalLocation.artifactLocation.uri));
  console.log(`The file that changes: ${path.relative(folder, changing)}`);
  const change = (round) => appendFileSync(changing, `\nfunction added${round}(order) {\n  return order.items.map((item) => item.price * ${round});\n}\n`);
  return [
    { name: 'one file changed', command: scan, before: change },
    { name: 'nothing changed', command: scan },
  ];
}

const cold = { name: 'cold', command: [...scan, '--no-cache'] };
const scans = [
  ...(against === undefined ? [] : [{ name: 'other build, cold', command: [...scanWith(against), '--no-cache'] }]),
  cold,
  ...(isColdOnly ? [] : cachedScans()),
];
const parsing = { name: 'parsing the PHP', command: [process.execPath, path.join(import.meta.dirname, 'scan/parse-php.mjs')] };
const searches = [
  ...(existsSync(path.join(folder, 'composer.json')) ? [parsing] : []),
  { name: 'rg', command: ['rg', '-c', String.raw`\.(emit|publish|send|add)\(`, '-g', '*.{ts,tsx,js,jsx}', '.'] },
  { name: 'ast-grep', command: ['ast-grep', 'run', '-p', '$A.emit($$$)', '.'] },
];

// The commands take turns, so that other load on the machine slows all of them alike.
const results = new Map([...scans, ...searches].map((each) => [each, []]));
for (let round = 1; round <= Number(rounds); round += 1) {
  for (const [{ command, before }, runs] of results) {
    before?.(round);
    runs.push(run(command));
  }
}

const median = (each, field) => results.get(each).map((result) => result[field]).sort((a, b) => a - b)[Math.floor(Number(rounds) / 2)];
const withRatio = (each, field) => [median(each, field).toFixed(2), (median(each, field) / median(scans[0], field)).toFixed(2)];
const printRow = (name, ...cells) => console.log(name.padEnd(18) + cells.map((cell) => String(cell).padStart(9)).join(''));
printRow('', 'wall s', 'ratio', 'CPU s', 'ratio', 'peak MB');
for (const each of scans) printRow(each.name, ...withRatio(each, 'seconds'), ...withRatio(each, 'cpu'), median(each, 'megabytes'));
for (const each of searches) {
  if (results.get(each).includes(null)) console.log(`${each.name}: not installed`);
  else console.log(`${each.name}: ${median(each, 'seconds').toFixed(2)} s; a cold scan takes ${(median(cold, 'seconds') / median(each, 'seconds')).toFixed(1)} times as long`);
}
