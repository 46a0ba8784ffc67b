#!/usr/bin/env node
// Times scans as text and as JSON: cold, after an edit, and with nothing changed. It works on a copy of the folder.
//   npm run build && node bench/scan.mjs <folder> [rounds] [--against <build>] [--cold] [--rewrite '<arguments>']
//   --against <build>  a built checkout of another version, whose cold scans are timed in the same run
//   --cold             only the cold text scan
//   --rewrite '<arguments>'  also `rewrite <arguments>` and `rewrite --all`, cold and after a scan. The folder needs its outbox table already.
//                      The copy has no node_modules, so there is no type check.
// Ratios are to the cold text scan.
// For a project with a composer.json, it also times a process that only parses the PHP files.
// ripgrep (`rg`) and ast-grep (`ast-grep`, from @ast-grep/cli) are taken from the PATH, if they are there.
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { measure, scan, scanWith, temporary } from './scan/measure.mjs';

function fail(message) {
  console.error(`${message}\nUsage: node bench/scan.mjs <folder> [rounds] [--against <build>] [--cold] [--rewrite '<arguments>']`);
  process.exit(2);
}

function readArguments() {
  try {
    return parseArgs({ allowPositionals: true, options: { against: { type: 'string' }, cold: { type: 'boolean' }, rewrite: { type: 'string' } } });
  } catch (error) {
    return fail(error.message);
  }
}

const { values: { against, cold: isColdOnly, rewrite }, positionals: [given, rounds = '3'] } = readArguments();
if (given === undefined) fail('Name a folder to scan.');
if (!existsSync(given)) fail(`The folder '${given}' does not exist.`);
if (!/^[1-9]\d*$/.test(rounds)) fail(`The number of rounds must be a whole number from 1, not '${rounds}'.`);
if (against !== undefined && !existsSync(path.join(against, 'dist/src/cli/main.js'))) fail(`'${against}' is not a built checkout of outboxify. Run 'npm ci' there.`);

const folder = path.join(temporary, path.basename(path.resolve(given)));
cpSync(given, folder, { recursive: true, filter: (file) => !/[\\/](?:node_modules|\.git)$/.test(file) });
const run = (command) => measure(command, folder);

const json = [...scan, '--format', 'json'];
const emptyCache = () => rmSync(path.join(temporary, 'outboxify'), { recursive: true, force: true });

const cold = { name: 'cold', command: scan, before: emptyCache };
const coldJson = { name: 'JSON, cold', command: json, before: emptyCache };
const [otherCold, otherJson] = (against === undefined ? [] : [cold, coldJson]).map(({ name, command, before }) => ({
  name: `other build, ${name}`,
  command: [...scanWith(against), ...command.slice(scan.length)],
  before,
}));

/** Pairs of one rewrite and of all, with the cache of a scan and with none. */
const rewrites = (rewrite === undefined || isColdOnly ? [] : [['', undefined], [', cold', emptyCache]]).map(([state, before]) => [
  { name: `one rewrite${state}`, command: [...scan.slice(0, -1), 'rewrite', ...rewrite.split(' ')], before, after: expectDiff },
  { name: `all rewrites${state}`, command: [...scan.slice(0, -1), 'rewrite', '--all'], before },
]);

/** Returns the commands that follow a cold scan, in their order. The file that changes is the first one with a finding. */
function laterCommands() {
  const [first] = JSON.parse(run([...scan, '--format', 'sarif']).stdout).runs[0].results;
  if (first === undefined) fail(`'${given}' has no finding, so there is no file to change. Use --cold.`);
  const { artifactLocation, region } = first.locations[0].physicalLocation;
  const [file, line] = [decodeURIComponent(artifactLocation.uri), region.startLine];
  console.log(`The file that changes: ${file}`);
  const original = readFileSync(path.join(folder, file), 'utf8');
  const edited = (name, text) => ({
    name,
    command: scan,
    before: () => writeFileSync(path.join(folder, file), text),
    after: () => writeFileSync(path.join(folder, file), original),
  });
  const beforePublish = (code) => original.split('\n').toSpliced(line - 1, 0, code).join('\n');
  return [
    ...(against === undefined ? [] : [otherJson]),
    coldJson,
    { name: 'JSON, nothing changed', command: json },
    { name: 'nothing changed', command: scan },
    ...rewrites.flat(),
    edited('one file edited', beforePublish('return;')),
  ];
}

function expectDiff({ stdout }) {
  if (!/^@@ /m.test(stdout)) fail(`'rewrite ${rewrite}' shows no change. Run it in '${given}' to see why.`);
}

const scans = [
  ...(against === undefined ? [] : [otherCold]),
  cold,
  ...(isColdOnly ? [] : laterCommands()),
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
  for (const [{ command, before, after }, runs] of results) {
    before?.();
    runs.push(run(command));
    after?.(runs.at(-1));
  }
}

const median = (each, field) => results.get(each).map((result) => result[field]).sort((a, b) => a - b)[Math.floor(Number(rounds) / 2)];
const withRatio = (each, field) => [median(each, field).toFixed(2), (median(each, field) / median(cold, field)).toFixed(2)];
const printRow = (name, ...cells) => console.log(name.padEnd(26) + cells.map((cell) => String(cell).padStart(9)).join(''));
printRow('', 'wall s', 'ratio', 'CPU s', 'ratio', 'peak MB');
for (const each of scans) printRow(each.name, ...withRatio(each, 'seconds'), ...withRatio(each, 'cpu'), median(each, 'megabytes'));
for (const [own, other] of [[cold, otherCold], [coldJson, otherJson]]) {
  const ratio = (field) => (median(own, field) / median(other, field)).toFixed(2);
  if (results.has(other)) console.log(`${own.name}: ${ratio('seconds')} times the wall time of the other build, and ${ratio('cpu')} times its CPU`);
}
for (const [one, all] of rewrites) console.log(`${all.name}: ${(median(all, 'cpu') / median(one, 'cpu')).toFixed(2)} times the CPU of one`);
for (const each of searches) {
  if (results.get(each).includes(null)) console.log(`${each.name}: not installed`);
  else console.log(`${each.name}: ${median(each, 'seconds').toFixed(2)} s; a cold scan takes ${(median(cold, 'seconds') / median(each, 'seconds')).toFixed(1)} times as long`);
}
