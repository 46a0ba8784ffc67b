import type { Dialect } from '../../sql/tables.js';
import type { MigrationStep } from '../changes.js';
import { readStatement } from './statements.js';
import { statementsOf } from './tokens.js';

/** The statements of a text that change tables. `line`: where the text begins. */
export function readSql(text: string, line: number, dialect: Dialect): readonly MigrationStep[] {
  let at = 0;
  let current = line;
  const steps: MigrationStep[] = [];
  // Where the transaction begins; MySQL and MariaDB commit with each change of a table.
  let begun = 0;
  const isUndone = dialect === 'postgresql' || dialect === 'sqlite';
  for (const statement of statementsOf(text, dialect)) {
    current += text.slice(at, statement.start).split('\n').length - 1;
    at = statement.start;
    if (isUndone && /^rollback\b(?!\s+to\b)/i.test(statement.text)) steps.splice(begun);
    if (/^(?:begin|start\s+transaction|commit|end)\b/i.test(statement.text)) begun = steps.length;
    const changes = readStatement(statement, text, dialect);
    if (changes.length > 0) steps.push({ line: current, changes });
  }
  return steps;
}
