import type { ServiceConfig, TablesConfig } from '../../core/config.js';
import type { NewFile } from '../../core/outcome.js';
import type { TableRole } from '../../sql/tables.js';
import { endsLikeModule } from '../../workspace/runtime-modules.js';
import type { CodeStyle } from './code-style.js';
import { renderWithImports } from './place.js';

/** The file of the runtime that each check tests. */
const tested = { outbox: 'scope/open', inbox: 'with-inbox' };

/** Returns the script that tests a table's `code` on the team's database. The explicit form and SQLite have none. */
export function renderCheck(
  target: { readonly service: ServiceConfig; readonly tables: TablesConfig; readonly style: CodeStyle },
  role: TableRole,
  code: readonly NewFile[],
): NewFile[] {
  const { service } = target;
  if (service.database === 'sqlite' || code.every(({ file }) => !endsLikeModule(file, tested[role]))) return [];
  return renderWithImports(target, ['check/main.ts', `check/${role}.ts`]).filter(({ file }) =>
    code.every((each) => each.file !== file),
  );
}

/** Whether the check of the outbox is among the names of recorded files. */
export function hasOutboxCheck(names: Iterable<string> = []): boolean {
  return [...names].some((name) => endsLikeModule(name, 'check/outbox'));
}
