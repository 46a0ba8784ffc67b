/** What the migrations, SQL files and mappings of a service say about its tables. */
import { isInFolder } from '../../../workspace/paths.js';
import { toTableKey } from '../../engine/shared-transaction.js';
import { oncePerService, type PhpCode } from './code.js';
import type { RowChange } from './row-changes.js';

const readSchemaFiles = oncePerService(({ context: { workspace, service } }) =>
  workspace
    .files()
    .filter((file) => /\.sql$|migration.*\.php$/i.test(file) && isInFolder(file, service.root))
    .map((file) => workspace.read(file) ?? ''),
);

/** Returns the text after each CREATE TABLE or ALTER TABLE, which starts with the table's name. */
function definitionsIn(text: string): readonly string[] {
  return text.split(/\b(?:CREATE|ALTER) TABLE\s+(?:IF NOT EXISTS\s+|ONLY\s+)?/i).slice(1);
}

function tableOf(definition: string): string {
  return toTableKey(/(\w+)\W*[\s(]/.exec(definition)?.[1] ?? '');
}

/** The columns whose default is the time. */
export const findTimedColumns = oncePerService((code) =>
  readSchemaFiles(code)
    .flatMap(definitionsIn)
    .filter((text) => /\bDEFAULT\s+(?:now\(\)|CURRENT_TIMESTAMP)/i.test(text))
    .flatMap((text) =>
      [...text.matchAll(/(\w+)\W*\s(?:TIMESTAMP|SET\s)[^,;]*?\bDEFAULT\s+(?:now\(\)|CURRENT_TIMESTAMP)/gi)].map(
        ([, column = '']) => ({ table: tableOf(text), column: toTableKey(column) }),
      ),
    ),
);

/** A primary key that is not called `id` is taken for a natural one, which two calls may share. */
const UNIQUE_IN_SQL =
  /^[^;]*(?:\bUNIQUE\b|\bPRIMARY KEY\s*\((?!\W*(?:uu)?id\W*\))|[(,]\s*["`]?(?!(?:uu)?id\b|CONSTRAINT\b)\w+\b[^,;]*\bPRIMARY KEY\b(?!\s*\())/i;

const findUniqueTables = oncePerService((code) => {
  const definitions = readSchemaFiles(code).flatMap((text) => [
    ...definitionsIn(text).filter((each) => UNIQUE_IN_SQL.test(each)),
    ...text.split(/\bCREATE UNIQUE INDEX\b[^;]*?\bON\s+/i).slice(1),
  ]);
  return new Set(definitions.map(tableOf));
});

/** Whether an insert has to wait for another call that has inserted the same value. */
export function hasUniqueKey(code: PhpCode, { table, text }: RowChange): boolean {
  return (
    /\bunique\s*[:=]\s*true|\bUniqueConstraint\b|\bON\s+CONFLICT\b|\bINSERT\s+IGNORE\b/i.test(text) ||
    findUniqueTables(code).has(table)
  );
}
