import { sourcesIn } from './script.js';
import type { MigrationSource } from './tool.js';
import type { Workspace } from '../../workspace/workspace.js';

/** Scripts, files of SQL and classes of PHP, which is all that migrations are written in. The folder's index only lists them. */
export function migrationsIn(workspace: Workspace, directory: string): readonly MigrationSource[] {
  const isIndex = (file: string): boolean => /^\/index\.[cm]?[jt]s$/.test(file.slice(directory.length));
  return sourcesIn(workspace, directory, ({ file }) => /\.(?:[cm]?[jt]s|sql|php)$/.test(file) && !isIndex(file));
}

/** Whether a migration makes the table: by SQL, also in a quoted text, or through a builder. */
export function createsTable({ text }: MigrationSource, table: string): boolean {
  const name = table.replaceAll('$', '\\$');
  const quote = String.raw`\\?["'\x60\[\]]`;
  const sql = String.raw`\bcreate\s+(?:unlogged\s+)?table\s+(?:if\s+not\s+exists\s+)?(?:(?:${quote})?[\w$]+(?:${quote})?\.)?(?:${quote})*${name}(?:${quote})*(?![\w$])`;
  const call = String.raw`\bcreateTable(?:IfNotExists)?\s*\(\s*["'\x60]${name}["'\x60]`;
  const typeorm = String.raw`\bnew\s+Table\s*\(\s*\{[^}]*?\bname\s*:\s*['"\x60](?:[\w$]+\.)?${name}['"\x60]`;
  return new RegExp(sql, 'i').test(text) || new RegExp(`${call}|${typeorm}`).test(text);
}
