// Finds the tables that a service's generated code uses, and that nothing in the project creates.
import type { Config, ServiceConfig, TablesConfig } from '../../core/config.js';
import { invocation, shellWord } from '../../core/invocation.js';
import type { Problem } from '../../core/problem.js';
import { hasCodeOfTable } from '../../outbox-code/table-code.js';
import type { TableRole } from '../../sql/tables.js';
import { declaredIn } from '../../tables/models/read.js';
import type { MigrationFile } from '../../tables/sources.js';
import { generatedFile, readGenerated, tablesOf } from '../../workspace/generated.js';
import { isInFolder, isOfTests } from '../../workspace/paths.js';
import type { Workspace } from '../../workspace/workspace.js';
import { tableMissing } from '../schema/rules/table-missing.js';
import { migrationReader } from './check.js';
import { follow } from './follow.js';
import { historiesOf, maker, type History } from './histories.js';

interface Subject {
  readonly workspace: Workspace;
  readonly services: readonly ServiceConfig[];
  readonly service: ServiceConfig;
  readonly tables: TablesConfig;
  readonly role: TableRole;
}

export function missingTableProblems(
  workspace: Workspace,
  config: Config,
  services: readonly ServiceConfig[],
): readonly Problem[] {
  return services.flatMap((service) =>
    (['outbox', 'inbox'] as const)
      .filter((role) => hasCodeOfTable(workspace, service, role))
      .flatMap((role) => {
        const tables = tablesOf(config, readGenerated(workspace, service));
        const subject = { workspace, services, service, tables, role };
        return (service.database === 'mongodb' ? hasIndexes(subject) : isCreated(subject)) ? [] : [toProblem(subject)];
      }),
  );
}

function isCreated(subject: Subject): boolean {
  const { workspace, services, service, tables, role } = subject;
  const all = historiesOf(workspace, tables, services);
  const isOwn = ({ file }: MigrationFile): boolean => isOf(service, file);
  const isOfOther = ({ file }: MigrationFile): boolean => services.some((each) => isOf(each, file));
  // A service without migrations of its own uses the database of another.
  const hasOwn = all.some(({ files }) => files.some(isOwn));
  const histories = all.filter(({ files }) => !hasOwn || files.some((each) => isOwn(each) || !isOfOther(each)));
  if (histories.some((history) => creates(history, subject))) return true;
  // Without migrations, the ORM makes the tables from its models, as `prisma db push` does.
  const hasMigrations = histories.some(({ files }) => files.some(({ text }) => ANY_TABLE.test(text)));
  return (
    (!hasMigrations || listSources(subject).some(({ text }) => SYNCHRONIZES.test(text))) && hasModel(subject, role)
  );
}

const ANY_TABLE = /\bcreate\s*table/i;
const SYNCHRONIZES =
  /\bsynchronize["']?\s*:\s*true\b|\b(?:prisma db|drizzle-kit) push\b|\bschema:(?:update|sync)\b|\.updateSchema\(/;

function isOf({ root, migrations }: ServiceConfig, file: string): boolean {
  return isInFolder(file, root) || (migrations !== null && isInFolder(file, migrations.directory));
}

/** A later migration that drops the table is reported where it does so. */
function creates(history: History, { workspace, tables, role }: Subject): boolean {
  const pattern = maker(tables[role]);
  if (history.files.some(({ text }) => pattern.test(withoutComments(text)))) return true;
  const migrations = migrationReader(workspace, history)(new Set([tables[role]]));
  return follow(migrations, tables, history.dialect).roles.has(role);
}

function withoutComments(text: string): string {
  return text.replace(/^\s*(?:--|\/\/|#).*|^\s*\/\*[^]*?\*\//gm, '');
}

function hasModel(subject: Subject, role: TableRole): boolean {
  const name = subject.tables[role].toLowerCase();
  return listSources(subject)
    .filter(({ file, text }) => !file.endsWith('.json') && text.toLowerCase().includes(name))
    .flatMap(({ file, text }) => declaredIn(subject.workspace, file, text))
    .some(({ table }) => table.name.toLowerCase() === name);
}

/** MongoDB makes a collection at its first write, but without the indexes. */
function hasIndexes(subject: Subject): boolean {
  const name = subject.tables[subject.role].replaceAll('$', '\\$');
  const pattern = new RegExp(String.raw`\bcollection\s*\(\s*["'\x60]${name}["'\x60]\s*\)\s*\.\s*createIndex`);
  return listSources(subject).some(({ text }) => pattern.test(withoutComments(text)));
}

/** The service's files and those of libraries. */
function listSources({ workspace, services, service }: Subject): readonly MigrationFile[] {
  return workspace
    .files()
    .filter((file) => /\.(?:[cm]?[jt]s|prisma|php|xml)$|(?:package|composer|ormconfig)\.json$/.test(file))
    .filter((file) => !isOfTests(file) && (isOf(service, file) || !services.some((each) => isOf(each, file))))
    .map((file) => ({ file, text: workspace.read(file) ?? '' }));
}

function toProblem({ services, service, tables, role }: Subject): Problem {
  const named = services.length > 1 ? ` --service ${shellWord(service.name)}` : '';
  const lack = service.database === 'mongodb' ? 'nothing creates its indexes' : 'no migration creates it';
  return {
    rule: tableMissing.id,
    severity: tableMissing.severity,
    subject: role,
    object: tables[role],
    file: generatedFile(service),
    line: 1,
    message: `'${service.name}' uses '${tables[role]}', and ${lack}. In a new database, ${role === 'outbox' ? 'its events are not protected' : 'no duplicate is recognised'}.`,
    fix: `Restore the migration, or run '${invocation} migration ${role}${named} --write'. If the table is made outside this project, accept that with '${invocation} check --update-baseline'.`,
  };
}
