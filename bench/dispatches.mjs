#!/usr/bin/env node
// Checks that every dispatch on a Messenger bus stands in exactly one list of the scan. It finds the calls in the text, without the analysis.
//   npm run build && node bench/dispatches.mjs <checkout>...
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { findDispatches, listsAt } from './scan/dispatches.mjs';

const cli = path.resolve(import.meta.dirname, '../bin/outboxify.js');
const NOT_SCANNED = /(?:^|\/)(?:tests?|spec|features|vendor|migrations|(?:data)?fixtures)\//i;
const checkouts = process.argv.slice(2);
if (checkouts.length === 0) {
  console.error('Name git checkouts of Symfony projects: node bench/dispatches.mjs ../shop');
  process.exit(2);
}

for (const cwd of checkouts) {
  const run = (command, ...args) => {
    const { status, stdout, stderr, error } = spawnSync(command, args, { cwd, encoding: 'utf8', maxBuffer: 2 ** 28 });
    // A scan with findings exits with 1.
    if (status !== 0 && status !== 1) throw new Error(`'${command}' failed in ${cwd}: ${error?.message ?? stderr}`);
    return stdout;
  };
  const files = run('git', 'ls-files', '-z', '*.php')
    .split('\0')
    .filter((file) => file !== '' && !NOT_SCANNED.test(file));
  const calls = files.flatMap((file) => findDispatches(file, readFileSync(path.join(cwd, file), 'utf8')));
  const scan = JSON.parse(run(process.execPath, cli, 'scan', '--format', 'json', '--no-cache'));
  const counts = { findings: 0, safe: 0, unresolved: 0, wrong: 0 };
  for (const call of calls) {
    const lists = listsAt(scan, call);
    counts[lists.length === 1 ? lists[0] : 'wrong'] += 1;
    if (lists.length !== 1) console.log(`  ${call.file}:${call.line} is in ${lists.join(' and ') || 'no list'}`);
  }
  const shown = Object.entries(counts).map(([list, count]) => `${count} ${list}`);
  console.log(`${path.basename(cwd)}: ${calls.length} dispatches, ${shown.join(', ')}`);
  if (counts.wrong > 0) process.exitCode = 1;
}
