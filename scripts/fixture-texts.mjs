// The SQL fixtures of a database, for the tests and for the table in docs/reference.md.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';

const fixtures = path.resolve(import.meta.dirname, '../fixtures');

/**
 * Name and text of each. Those of MariaDB are for MySQL too, which calls one collation otherwise; but not where they say
 * '-- only on MariaDB'.
 */
export function fixtureTexts(folder, dialect) {
  const own = textsIn(path.join(fixtures, folder, dialect));
  if (dialect !== 'mysql') return own;
  const shared = textsIn(path.join(fixtures, folder, 'mariadb')).filter(([, text]) => !text.includes('-- only on MariaDB'));
  return [...own, ...shared.map(([name, text]) => [name, text.replaceAll('utf8mb4_nopad_bin', 'utf8mb4_0900_bin')])];
}

function textsIn(directory) {
  if (!existsSync(directory)) return [];
  return readdirSync(directory).map((file) => [path.basename(file, '.sql'), readFileSync(path.join(directory, file), 'utf8')]);
}
