import type { ServiceConfig, TablesConfig } from '../../core/config.js';
import type { NewFile } from '../../core/outcome.js';
import type { TableRole } from '../../sql/tables.js';
import { endsLikeModule } from '../../workspace/runtime-modules.js';
import type { CodeStyle } from './code-style.js';
import { renderWithImports } from './place.js';

/** For each table, its suites with the file of the runtime that each tests. */
const tested = { outbox: { explicit: 'outbox-event', outbox: 'scope/open' }, inbox: { inbox: 'with-inbox' } };

/** Returns the script that tests a table's `code` on the team's database. SQLite has none. */
export function renderCheck(
  target: { readonly service: ServiceConfig; readonly tables: TablesConfig; readonly style: CodeStyle },
  role: TableRole,
  code: readonly NewFile[],
): NewFile[] {
  const suites = Object.entries(tested[role])
    .filter(([, module]) => code.some(({ file }) => endsLikeModule(file, module)))
    .map(([suite]) => `check/${suite}.ts`);
  if (target.service.database === 'sqlite' || suites.length === 0) return [];
  return renderWithImports(target, ['check/main.ts', ...suites]).filter(({ file }) =>
    code.every((each) => each.file !== file),
  );
}

/** Adds the explicit form's suite to templates that bring that form to a copy with a self-test. */
export function withExplicitCheck(templates: readonly string[]): readonly string[] {
  return templates.includes('outbox-event.ts') ? [...templates, 'check/explicit.ts'] : templates;
}

/** Whether the check of the outbox is among the names of recorded files. */
export function hasOutboxCheck(names: Iterable<string> = []): boolean {
  return [...names].some((name) => endsLikeModule(name, 'check/outbox'));
}
