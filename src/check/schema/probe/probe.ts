import { UsageError } from '../../../core/errors.js';
import type { Problem } from '../../../core/problem.js';
import { forUsualColumns, withConnection, type DatabaseConnection } from '../connection.js';
import { schemaOf } from '../driver-address.js';
import { displayName, qualifiedFor } from '../../../sql/identifiers.js';
import { toProblem } from '../rule.js';
import { probeRules } from '../rules.js';
import type { TableRole } from '../../../sql/tables.js';
import type { Evidence, ProbeSubject } from './evidence.js';
import { probeMysql } from './mysql.js';
import { probePostgresql } from './postgresql.js';

export interface ProbeOptions extends ProbeSubject {
  /** A service that only publishes has no inbox. */
  readonly roles: readonly TableRole[];
  /** Whether the user says that nobody needs what is in the tables. */
  readonly isScratch: boolean;
}

/** Tries the statements of relay and inbox on a backlog, with a second relay and with copies. The database is afterwards as it was. */
export async function probeUrl(url: string, given: ProbeOptions): Promise<Problem[]> {
  const options = { ...given, tables: { ...given.tables, schema: given.tables.schema ?? schemaOf(url) } };
  return withConnection(url, async (opened) => {
    const connection = forUsualColumns(opened, options.tables);
    if (connection.dialect === 'sqlite')
      throw new UsageError('There is no probe for SQLite: it has one writer, and the check without a probe says all.', {
        code: 'no-probe',
        hint: "Leave '--probe' out.",
      });
    if (!options.isScratch) await assertEmpty(connection, options);
    const probe = connection.dialect === 'postgresql' ? probePostgresql : probeMysql;
    const evidence: Evidence = {
      ...(options.roles.includes('outbox')
        ? await probe.outbox(url, connection, options)
        : { claims: [], workers: null }),
      mistakes: options.roles.includes('inbox') ? await probe.inbox(connection, options) : [],
    };
    return probeRules.flatMap((rule) =>
      rule
        .find(evidence)
        .map((fault) => toProblem(rule, { role: rule.role, object: displayName(options.tables, rule.role) }, fault)),
    );
  });
}

/** A relay that runs would wait for the rows that the probe holds. */
async function assertEmpty(connection: DatabaseConnection, { tables, roles }: ProbeOptions): Promise<void> {
  for (const role of roles) {
    const rows = await connection.query(
      `SELECT 1 AS used FROM ${qualifiedFor(connection.dialect, tables.schema, tables[role])} LIMIT 1`,
    );
    if (rows.length === 0) continue;
    throw new UsageError(
      `The ${role} '${displayName(tables, role)}' has rows: a probe fills and locks the tables, which is for a scratch database.`,
      {
        code: 'not-a-scratch-database',
        hint: "Run the migrations on an empty database and probe that; or add '--scratch', if nobody needs this one.",
      },
    );
  }
}
