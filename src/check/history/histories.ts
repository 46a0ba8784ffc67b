import type { ServiceConfig, TablesConfig } from '../../core/config.js';
import type { Dialect } from '../../sql/tables.js';
import type { MigrationFile } from '../../tables/sources.js';
import { isInFolder } from '../../workspace/paths.js';
import type { Workspace } from '../../workspace/workspace.js';
import { folderOf, orderName } from './order.js';

/** The migrations of one database. */
export interface History {
  readonly files: readonly MigrationFile[];
  readonly dialect: Dialect;
}

/** Folders of what is no step forward, or is for no database that counts. */
const ASIDE =
  /(?:^|\/)(?:tests?|__tests__|specs?|e2e|fixtures?|examples?|samples?|seed(?:s|ers?|ing)?|mocks?|docs?|revert|verify|rollbacks?|undo|downs?|archived?|old|legacy|deprecated|backups?|node_modules|vendor|dist|build)\//i;
const DOWN_FILE = /[._-](?:down|undo|revert|rollback)\.\w+$|\/(?:U\d[\w.]*__[^/]*|down)\.sql$/i;
const SCRIPT = /(?:migrat|upgrade|patches|changesets?\/|versions?\/)[^]*\.(?:[cm]?[jt]s|php)$/i;
/** Elsewhere a script is one by its number and its way up: the folder is a setting of the tool, and may have any name. */
const NUMBERED = /(?:^|\/)(?:Version)?\d[^/]*\.(?:[cm]?[jt]s|php)$/i;
const WAY_UP = /\bup\s*[:=(]/;
const MANIFEST = /(?:^|\/)(?:package\.json|composer\.json|pom\.xml|build\.gradle(?:\.kts)?|go\.mod)$/;

const isSchemaFile = (file: string): boolean =>
  file.endsWith('.sql') && !/\d/.test(orderName(file)) && !/migrat/i.test(file);

/** Where a text makes a table of that name, in SQL or by a builder. */
export function maker(name: string): RegExp {
  const own = name.replaceAll('$', '\\$');
  return new RegExp(
    String.raw`\bcreate(?:\s+\w+)?\s+table\s+(?:if\s+not\s+exists\s+)?[^\s(]*?\b${own}\\?["'\x60\]]?[\s(\\]|\b(?:createTable\w*|create|Table|table)\s*\(\s*(?:new\s+\w+\(\s*)?(?:\{[^}]*?\bname\s*:\s*)?["'\x60](?:\w+\.)?${own}["'\x60]`,
    'i',
  );
}

/**
 * The migrations of the project, by database: those of one service are one history, and where several folders of it make the same table,
 * each of these has its own. Files are read once.
 */
export function historiesOf(
  workspace: Workspace,
  tables: TablesConfig,
  services: readonly ServiceConfig[],
): readonly History[] {
  const files = workspace
    .files()
    .filter(
      (file) =>
        !ASIDE.test(file) &&
        !DOWN_FILE.test(file) &&
        (file.endsWith('.sql') ||
          SCRIPT.test(file) ||
          (NUMBERED.test(file) && WAY_UP.test(workspace.read(file) ?? ''))) &&
        !file.endsWith('.d.ts'),
    );
  const roots = [
    ...new Set([
      '.',
      ...services.map(({ root }) => root),
      ...workspace
        .files()
        .filter((file) => MANIFEST.test(file))
        .map(folderOf),
    ]),
  ].sort((a, b) => b.length - a.length);
  const owners = Map.groupBy(files, (file) => roots.find((root) => isInFolder(file, root)) ?? '.');
  const makers = [maker(tables.outbox), maker(tables.inbox)];
  return [...owners].flatMap(([root, own]) => {
    const all = own.map((file): MigrationFile => ({ file, text: workspace.read(file) ?? '' }));
    const makes = ({ text }: MigrationFile): boolean => makers.some((made) => made.test(text));
    // A dump of the whole schema says nothing that the migrations beside it don't.
    const kept = all.some((each) => !isSchemaFile(each.file) && makes(each))
      ? all.filter(({ file }) => !isSchemaFile(file))
      : all;
    const database = services.find((service) => isInFolder(root, service.root))?.database ?? null;
    // What makes collections makes no tables.
    return database === 'mongodb'
      ? []
      : split(kept, makers).map((one) => ({ files: one, dialect: dialectOf(one.filter(makes), database) }));
  });
}

/** By folder, where one of the tables is made in several. A folder that makes none belongs to the nearest that does. */
function split(files: readonly MigrationFile[], makers: readonly RegExp[]): readonly (readonly MigrationFile[])[] {
  const folders = Map.groupBy(files, ({ file }) => folderOf(file));
  const making = makers.map((made) =>
    [...folders].filter(([, own]) => own.some(({ text }) => made.test(text))).map(([folder]) => folder),
  );
  if (making.every((list) => list.length < 2)) return [files];
  const heads = [...new Set(making.flat())];
  const nearest = (folder: string): string =>
    heads.reduce((best, head) => (inCommon(head, folder) > inCommon(best, folder) ? head : best));
  return [
    ...Map.groupBy(files, ({ file }) =>
      heads.includes(folderOf(file)) ? folderOf(file) : nearest(folderOf(file)),
    ).values(),
  ];
}

function inCommon(a: string, b: string): number {
  const [left, right] = [a.split('/'), b.split('/')];
  const end = left.findIndex((part, index) => part !== right[index]);
  return end < 0 ? left.length : end;
}

/** What only one database understands, most telling first. */
const signs: readonly (readonly [Dialect, RegExp])[] = [
  ['mariadb', /\bmariadb\b|_nopad_bin\b/i],
  [
    'postgresql',
    /\btimestamptz\b|\bjsonb\b|\btimestamp(?:\(\d\))? with(?:out)? time zone|\bcharacter varying\b|\bconcurrently\b|\buuid\s+(?:not\s+null|primary)|"public"/i,
  ],
  ['sqlite', /\bautoincrement\b|\bstrftime\(|\bpragma\b/i],
  [
    'mysql',
    /\bengine\s*=|\bauto_increment\b|\bdatetime\(\d\)|\bbinary\(16\)|\x60\w+\x60\s+(?:varchar|char|datetime|json)\b/i,
  ],
];

function dialectOf(files: readonly MigrationFile[], database: Dialect | null): Dialect {
  const named = files
    .map(({ file }) => /(?:^|[/_.-])(?:(postgres\w*|pg)|(mysql)|(mariadb)|(sqlite))(?=[/_.-])/i.exec(file))
    .find((match) => match !== null);
  if (named !== undefined)
    return (
      (['postgresql', 'mysql', 'mariadb', 'sqlite'] as const).find((_, index) => named[index + 1] !== undefined) ??
      'postgresql'
    );
  const text = files.map((each) => each.text).join('\n');
  const found = signs.find(([, sign]) => sign.test(text))?.[0] ?? null;
  // The driver serves both.
  return found === 'mysql' && database === 'mariadb' ? database : (found ?? database ?? 'postgresql');
}
