#!/usr/bin/env node
// Prints the table of regressions that the tests make and the check names, for docs/tables.md:
//   node scripts/caught.mjs          prints it
//   node scripts/caught.mjs --write  puts it into that page
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fixtureTexts } from './fixture-texts.mjs';

const root = path.resolve(import.meta.dirname, '..');
const databases = { postgresql: 'PostgreSQL', mysql: 'MySQL', mariadb: 'MariaDB', sqlite: 'SQLite' };

/** Rules that each fixture expects, by database. */
const expected = Object.keys(databases).flatMap((database) => fixtureTexts('schema', database).map(([, text]) => ({ database, rules: /^-- expect: (.+)\n/.exec(text)[1].split(' ') })));
const count = (rule, database) => expected.filter((fixture) => fixture.rules.includes(rule) && (database === undefined || fixture.database === database)).length;
const titleOf = (rule) => /^# (.+)/.exec(readFileSync(path.join(root, 'src/check/schema/rules', `${rule}.md`), 'utf8'))[1];

const rules = [...new Set(expected.flatMap((fixture) => fixture.rules))].filter((rule) => rule !== 'none').sort();
const row = (...cells) => `| ${cells.map((cell) => cell || '').join(' | ')} |`;
const table = [
  `${expected.length - count('none')} regressions, and ${count('none')} harmless variations that must pass:`,
  '',
  row('Problem', 'Rule', ...Object.values(databases)),
  '|---|---|--:|--:|--:|--:|',
  ...rules.map((rule) => row(titleOf(rule), `\`${rule}\``, ...Object.keys(databases).map((database) => count(rule, database)))),
  row('None (harmless variations)', '', ...Object.keys(databases).map((database) => count('none', database))),
].join('\n');

if (process.argv[2] === '--write') {
  const page = path.join(root, 'docs/tables.md');
  writeFileSync(page, readFileSync(page, 'utf8').replace(/(<!-- caught -->\n)[^]*?(\n<!-- \/caught -->)/, (_, start, end) => `${start}${table}${end}`));
} else {
  process.stdout.write(`${table}\n`);
}
