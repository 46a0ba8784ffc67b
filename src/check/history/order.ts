import path from 'node:path';
import type { MigrationFile } from '../../tables/sources.js';
import { readObject, toObject } from '../../workspace/json.js';
import { joinPath } from '../../workspace/paths.js';
import type { Workspace } from '../../workspace/workspace.js';

/** Tools that take their files in the order of letters, so that `10_` comes before `2_`. */
const BY_LETTERS =
  /\bknex\b|query_?interface|\bkysely\b|\bumzug\b|^--\s*migrate:up|\bIlluminate\\|\bAbstractMigration\b/im;

/** The name that orders a migration: Prisma names the folder, the others the file. */
export function orderName(file: string): string {
  const name = path.posix.basename(file);
  return name === 'migration.sql' ? path.posix.basename(path.posix.dirname(file)) : name;
}

/** The folder that a tool takes its migrations from. */
export function folderOf(file: string): string {
  const folder = path.posix.dirname(file);
  return path.posix.basename(file) === 'migration.sql' ? path.posix.dirname(folder) : folder;
}

/** In the order in which their tool runs them, from the last one on that stands for all before it. */
export function inOrder(files: readonly MigrationFile[], workspace: Workspace): readonly MigrationFile[] {
  const journals = new Map(
    [...new Set(files.map(({ file }) => folderOf(file)))].map((folder) => [folder, journalOf(workspace, folder)]),
  );
  const byLetters = files.some(({ text }) => BY_LETTERS.test(text));
  const keys = new Map(
    files.map((each) => [each, keyOf(each, journals.get(folderOf(each.file)) ?? new Map<string, number>())]),
  );
  const sorted = [...files].sort((a, b) => {
    const [left, right] = [keys.get(a) as Key, keys.get(b) as Key];
    if (left.group !== right.group) return left.group - right.group;
    if (byLetters && left.name !== right.name) return left.name < right.name ? -1 : 1;
    return left.name.localeCompare(right.name, 'en', { numeric: true }) || (a.file < b.file ? -1 : 1);
  });
  return sorted.slice(Math.max(0, sorted.findLastIndex(isBaseline)));
}

interface Key {
  /** Schema files come first, what Flyway repeats comes last. */
  readonly group: number;
  readonly name: string;
}

function keyOf({ file, text }: MigrationFile, journal: ReadonlyMap<string, number>): Key {
  const name = orderName(file);
  const listed = journal.get(name.replace(/\.sql$/, ''));
  if (listed !== undefined) return { group: 1, name: String(listed).padStart(9, '0') };
  // TypeORM goes by the time in the name of the class, whatever the file is called.
  const stamp = /\bMigrationInterface\b/.test(text) ? /\bclass\s+\w*?(\d{13})\b/.exec(text)?.[1] : undefined;
  if (stamp === undefined && !/\d/.test(name)) return { group: /^R__/.test(name) ? 2 : 0, name };
  return { group: 1, name: stamp ?? name.replace(/^[VB](?=\d)/, '').replace(/__.*$/, '') };
}

/** Flyway's baselines and Atlas' checkpoints have all that was before them. */
function isBaseline({ file, text }: MigrationFile): boolean {
  return /^B\d[\w.]*__/.test(orderName(file)) || /^--\s*atlas:checkpoint/m.test(text);
}

/** Drizzle keeps the order in a journal. */
function journalOf(workspace: Workspace, folder: string): ReadonlyMap<string, number> {
  const entries = readObject(workspace, joinPath(folder, 'meta/_journal.json'))['entries'];
  return new Map(
    (Array.isArray(entries) ? entries : []).map((entry, index) => [String(toObject(entry)['tag']), index]),
  );
}
