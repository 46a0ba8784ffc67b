// The table of regressions that the tests make and the check names. reference.mjs puts it into docs/reference.md.
import { readFileSync } from 'node:fs';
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
export const caughtTable = [
  `The tests run \`check\` on ${expected.length - count('none')} regressions, and ${count('none')} harmless variations that must pass:`,
  '',
  row('Problem', 'Rule', ...Object.values(databases)),
  '|---|---|--:|--:|--:|--:|',
  ...rules.map((rule) => row(titleOf(rule), `\`${rule}\``, ...Object.keys(databases).map((database) => count(rule, database)))),
  row('None (harmless variations)', '', ...Object.keys(databases).map((database) => count('none', database))),
].join('\n');
