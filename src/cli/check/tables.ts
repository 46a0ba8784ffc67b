import { platformOf } from '../../adapters/orms.js';
import { UsageError } from '../../core/errors.js';
import { checkUrl } from '../../check/schema/check.js';
import { checkCollections } from '../../check/schema/mongodb/check.js';
import { isMongodb, withMongodb } from '../../check/schema/mongodb/connection.js';
import { probeUrl } from '../../check/schema/probe/probe.js';
import { ownStatements } from '../../check/schema/probe/statements.js';
import { probeRules } from '../../check/schema/rules.js';
import type { TableRole } from '../../sql/tables.js';
import type { CommandContext } from '../context.js';
import { databaseTarget, toMongodbTarget } from '../database.js';
import type { CheckOptions } from '../options.js';
import type { Part } from './index.js';
import type { ServiceConfig } from '../../core/config.js';
import { createsTable } from '../../set-up/migrations/existing.js';
import { hasSymfonyCode } from '../../outbox-code/common/php-application.js';
import { applicationFiles } from '../../workspace/php-sources.js';
import type { Workspace } from '../../workspace/workspace.js';
import { hasTableCode } from '../../outbox-code/node/table-code.js';
import { withMigrationToRun } from './migration-to-run.js';
import { readTemplate } from '../../outbox-code/common/files.js';

/** The tables of a database, and with `--probe` how they do. Only those that the service's code uses: one that publishes and never subscribes has no inbox. */
export async function checkTables(
  context: CommandContext,
  options: CheckOptions & { readonly db: string | true },
): Promise<Part> {
  const { db, service: name } = options;
  const { url, tables, service } = databaseTarget(context, {
    ...(name === undefined ? {} : { service: name }),
    ...(db === true ? {} : { db }),
  });
  const isDue = (role: TableRole): boolean =>
    service !== null &&
    (platformOf(service) === 'symfony'
      ? isDueInPhp(context.workspace, service, role, tables[role])
      : hasTableCode(context.workspace, service, role));
  const used = (['outbox', 'inbox'] as const).filter(isDue);
  const roles = used.length > 0 ? used : (['outbox', 'inbox'] as const);
  const project = { workspace: context.workspace, config: { ...context.config, tables }, service, url };
  if (isMongodb(url)) {
    if (options.probe === true)
      throw new UsageError("'--probe' tries SQL statements, so it does not apply to MongoDB.", {
        code: 'option-not-possible',
        hint: "Leave it out; '--db' alone checks the collections' indexes.",
      });
    const target = toMongodbTarget(context, { url, tables, service });
    return withMigrationToRun(
      await withMongodb(target, (connection) => checkCollections(connection, tables, roles)),
      project,
    );
  }
  const result = await withMigrationToRun(await checkUrl(url, tables, roles), project);
  if (options.probe !== true) return result;
  if (result.problems.some(({ severity }) => severity === 'error')) {
    context.out.note('No probe: fix the errors first.');
    return result;
  }
  const template = (file: string): string => readTemplate(`outbox/${file}`);
  const isMysql = /^(?:mysql|mariadb):/.test(url);
  // The claim of a relay on MySQL is put together while it runs: there, the one for PostgreSQL is tried in its words.
  const statements = ownStatements(template('relay/rows.ts'), template(isMysql ? 'rows.mysql.ts' : 'rows.ts'));
  const problems = await probeUrl(url, { tables, roles, statements, isScratch: options.scratch === true });
  return {
    problems: [...result.problems, ...problems],
    checked: [...result.checked, ...probeRules.map(({ id }) => id)],
  };
}

/** A PHP service may have a table's migration without the generated code. */
function isDueInPhp(workspace: Workspace, service: ServiceConfig, role: TableRole, table: string): boolean {
  return (
    hasSymfonyCode(workspace, service, role) ||
    applicationFiles(workspace, service.root).some(
      (file) =>
        /\.sql$|(?:migration|Version\d).*\.php$/i.test(file) &&
        createsTable({ file, text: workspace.read(file) ?? '' }, table),
    )
  );
}
