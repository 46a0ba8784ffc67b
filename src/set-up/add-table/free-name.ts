// Keeps the set-up away from a service's own table `outbox` or `inbox`: its poller would send our rows, and its purge delete them.
import path from 'node:path';
import type { Config, ServiceConfig, TablesConfig } from '../../core/config.js';
import type { Reason } from '../../core/outcome.js';
import { hasCodeOfTable } from '../../outbox-code/table-code.js';
import { isLive, type LiveTable } from '../../sql/live.js';
import { defaultTables, indexName, keyName, secondNames, specOf, type TableRole } from '../../sql/tables.js';
import { declaredIn } from '../../tables/models/read.js';
import { generatedFile, hasGeneratedCode, recordName } from '../../workspace/generated.js';
import { isInFolder, isOfTests } from '../../workspace/paths.js';
import { outboxFolders } from '../../workspace/services.js';
import type { Workspace } from '../../workspace/workspace.js';
import { createsTable } from '../migrations/existing.js';
import { createsCollection } from '../migrations/mongodb.js';
import { completions } from './command.js';
import type { MigrationRequest } from './plan.js';
import { chooseStack, type StackRequest } from './stack.js';

type Request = StackRequest & Partial<Pick<MigrationRequest, 'live'>>;

export interface FreeName {
  /** Empty if the configured name stays. */
  readonly tables: Partial<TablesConfig>;
  readonly notes: readonly Reason[];
}

export const configuredName: FreeName = { tables: {}, notes: [] };

/** Returns another name for a table if the service has one of its own under the default name. */
export function findFreeName(request: Request): FreeName {
  const { workspace, config, service, role } = request;
  const name = config.tables[role];
  if (name !== defaultTables[role] || hasCodeOfTable(workspace, service, role)) return configuredName;
  const place = findOwnTable(request);
  if (place === null) return configuredName;
  const message = `The project has its own '${name}' (${place}), so the ${role} is called '${secondNames[role]}'. To use yours instead, give '--table ${name}': code that reads it then gets outboxify's rows too.`;
  return { tables: { [role]: secondNames[role] }, notes: [{ code: 'other-table', message }] };
}

/** The configuration as a set-up without flags would leave it. */
export function withFreeName(request: StackRequest): Config {
  const { config } = request;
  const { tables } = findFreeName(request);
  return Object.keys(tables).length === 0 ? config : { ...config, tables: { ...config.tables, ...tables } };
}

/** Returns what shows a table of that name that no release of outboxify has made. */
function findOwnTable(request: Request): string | null {
  const { workspace, config, service, role, live = null } = request;
  // A project may have a folder `outbox` of its own.
  const generated = outboxFolders(workspace, config).filter((outbox) => hasGeneratedCode(workspace, { outbox }));
  const files = workspace
    .files()
    .filter((file) => MAY_NAME_TABLE.test(file) && !isOfTests(file) && !/(?:^|\/)vendor\//.test(file))
    .filter((file) => !generated.some((folder) => isInFolder(file, folder)));
  const name = config.tables[role];
  const constants = files.flatMap((file) => listConstants(workspace.read(file) ?? '', name));
  const uses = files.filter((file) => namesTable(workspace, file, { name, constants }));
  const migrations = uses.length === 0 ? [] : listMigrations(request);
  const ofService = uses.filter((file) => isInFolder(file, service.root) || migrations.includes(file));
  // Services may share a database, and the first set-up chooses the name for all of them.
  const shown = ofService.length > 0 || hasOtherSetUp(workspace, service) ? ofService : uses;
  const isOurs = (text: string): boolean => listMarks(config.tables, role, service).every((mark) => mark.test(text));
  if (shown.some((file) => isOurs(workspace.read(file) ?? ''))) return null;
  if (live !== null && isLive(live)) return isOurs(describe(live)) ? null : 'in the database';
  return shown[0] ?? null;
}

const MAY_NAME_TABLE = /\.(?:[cm]?[jt]sx?|sql|prisma|php|xml|ya?ml)$/;

function hasOtherSetUp(workspace: Workspace, service: ServiceConfig): boolean {
  return workspace.files().some((file) => path.posix.basename(file) === recordName && file !== generatedFile(service));
}

/** They may be in another package of the workspace. */
function listMigrations(request: StackRequest): readonly string[] {
  const stack = request.service.database === 'mongodb' ? null : chooseStack(completions(request)[0] ?? request);
  return stack === null || 'code' in stack ? [] : stack.found.files.map(({ file }) => file);
}

/** Returns `TABLE` for `const TABLE = 'outbox'`. A key such as `name` is too common to stand for the table. */
function listConstants(text: string, name: string): readonly string[] {
  if (!text.includes(name)) return [];
  return [...text.matchAll(new RegExp(String.raw`\b(\w+)\s*[:=]\s*["'\x60]${name}["'\x60]`, 'g'))]
    .map(([, constant = '']) => constant)
    .filter((constant) => new RegExp(`${name}|table|collection`, 'i').test(constant));
}

interface Names {
  readonly name: string;
  readonly constants: readonly string[];
}

/** Puts the name where a template or a call's first argument has one of its constants. */
function withoutConstants(text: string, { name, constants }: Names): string {
  if (!constants.some((each) => text.includes(each))) return text;
  const constant = String.raw`(?:[\w$]+(?:\.|::))*(?:${constants.join('|')})`;
  return text
    .replace(new RegExp(String.raw`\$\{${constant}\}`, 'g'), name)
    .replace(new RegExp(String.raw`\(\s*${constant}(?=\s*[,)])`, 'g'), `('${name}'`);
}

/** Whether a file creates, maps or queries a table or a collection of that name. */
function namesTable(workspace: Workspace, file: string, names: Names): boolean {
  const { name } = names;
  const written = workspace.read(file) ?? '';
  const text = withoutConstants(written, names);
  if (!text.toLowerCase().includes(name)) return false;
  const inSql = String.raw`(?:\\?["\x60]?\w+\\?["\x60]?\.)?\\?["\x60]?${name}(?![\w$./-])`;
  const quoted = String.raw`["'\x60](?:\w+\.)?${name}["'\x60]`;
  const uses = [
    String.raw`\b(?:(?:insert|replace)\s+(?:ignore\s+)?into|delete\s+from|alter\s+table|rename\s+(?:table\s+\S+\s+)?to)\s+${inSql}`,
    String.raw`\bupdate\s+${inSql}\S*\s+(?:(?:as\s+)?\w+\s+)?set\b`,
    String.raw`\bselect\s[^;]{0,500}?\sfrom\s+${inSql}`,
    // Query builders, and the drivers of MongoDB.
    String.raw`\b(?:knex|db|trx|tx|\w*table|from|into|selectFrom|insertInto|deleteFrom|(?:get|select)?collection|insert|update)(?:<[^()]*>)?\(\s*${quoted}`,
    String.raw`\b(?:renameTable|model)(?:<[^()]*>)?\((?:[^(),]+,\s*){1,2}${quoted}\s*[,)]`,
    String.raw`\b(?:collection|table)(?:_?name)?["']?\s*(?::|=>?)\s*${quoted}`,
    String.raw`^\s*table(?:Name)?:\s*${name}\s*$`,
  ];
  return (
    createsTable({ file, text }, name) ||
    createsCollection({ file, text }, name) ||
    new RegExp(uses.join('|'), 'im').test(text) ||
    declaredIn(workspace, file, written).some(({ table }) => table.name.toLowerCase() === name)
  );
}

/** The names that the table of each release has. The outbox's index alone says little: others call theirs the same. */
function listMarks(tables: TablesConfig, role: TableRole, { database }: ServiceConfig): readonly RegExp[] {
  const [spec, name] = [specOf(tables, role), tables[role]];
  const ofCollection = role === 'outbox' ? [`ttl_${name}_sent`] : [keyName(spec, name)];
  const ofTable =
    role === 'outbox' ? [indexName(spec, name) ?? '', 'available_at', 'attempts', 'last_error'] : ['last_duplicate_at'];
  return (database === 'mongodb' ? ofCollection : ofTable).map(
    (mark) => new RegExp(mark.replaceAll('$', '\\$').replaceAll('_', '_?'), 'i'),
  );
}

function describe({ columns, indexes }: LiveTable): string {
  return [...columns, ...indexes].map(({ name }) => name).join(' ');
}
