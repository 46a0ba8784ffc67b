#!/usr/bin/env node
// How the time of a scan grows with the number of files, on made-up monorepos. Fails when a scan does not find every dual write that is in them.
//   npm run build && node bench/scan-growth.mjs [files...]
import path from 'node:path';
import { measure, scan, temporary } from './scan/measure.mjs';
import { writeTree } from './scan/tree.mjs';

const sizes = process.argv.length > 2 ? process.argv.slice(2).map(Number) : [1_000, 10_000, 100_000];
if (!sizes.every((size) => Number.isInteger(size) && size > 0)) {
  console.error('Name numbers of files: node bench/scan-growth.mjs 1000 10000');
  process.exit(2);
}

const rows = sizes.map((files) => {
  const folder = path.join(temporary, `depots-${files}`);
  const expected = writeTree(folder, files);
  const { seconds, megabytes, stdout } = measure([...scan, '--no-cache'], folder);
  const found = Number(/^([\d,]+) handlers? can lose an event/m.exec(stdout)?.[1].replaceAll(',', '') ?? 0);
  if (found !== expected) throw new Error(`Among ${files} files, ${expected} handlers can lose an event; the scan says ${found}.`);
  return { files, seconds, megabytes, perFile: (seconds * 1000) / files };
});

// Where time grows linearly, no bar is longer than the one above it.
const longest = Math.max(...rows.map(({ perFile }) => perFile));
const line = (...cells) => cells.map((cell) => String(cell).padStart(10)).join('');
console.log(line('files', 'seconds', 'MB', 'ms a file', 'ratio'));
for (const { files, seconds, megabytes, perFile } of rows) {
  console.log(`${line(files, seconds.toFixed(1), megabytes, perFile.toFixed(2), (perFile / rows[0].perFile).toFixed(2))}  ${'█'.repeat(Math.ceil((40 * perFile) / longest))}`);
}
