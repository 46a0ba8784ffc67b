import type { Problem } from '../../core/problem.js';
import type { Severity } from '../../core/finding.js';
import { qualifiedFor } from '../../sql/identifiers.js';
import type { LiveDatabase, LiveTable } from '../../sql/live.js';
import type { Evidence } from './probe/evidence.js';
import type { TableRole } from '../../sql/tables.js';

/** What a rule found at one table. */
export interface Fault {
  /** What is there and why it matters: one or two sentences. */
  readonly message: string;
  /** Statements that mend it, without `;`, in order; or one command. */
  readonly help: readonly string[];
  /** The index that it is about; the table when missing. */
  readonly index?: string;
}

/** One rule of the check. Its page is `rules/<id>.md`. */
export interface SchemaRule {
  readonly id: string;
  readonly title: string;
  readonly severity: Severity;
  readonly roles: readonly TableRole[];
  readonly find: (table: LiveTable) => readonly Fault[];
}

/** A rule on what surrounds the tables. It speaks for one of them, and only where that is there. */
export interface DatabaseRule extends Pick<SchemaRule, 'id' | 'title' | 'severity'> {
  readonly role: TableRole;
  readonly find: (database: LiveDatabase) => readonly (Fault & { readonly object: string })[];
}

/** A rule on what the probes have measured. */
export interface ProbeRule extends Pick<SchemaRule, 'id' | 'title' | 'severity'> {
  readonly role: TableRole;
  readonly find: (evidence: Evidence) => readonly Fault[];
}

/** `"schema"."table"`, as its database writes it. */
export function sqlName({ dialect, schema, name }: Pick<LiveTable, 'dialect' | 'schema' | 'name'>): string {
  return qualifiedFor(dialect, schema === '' ? null : schema, name);
}

/** `schema.table`, for people. */
export function plainName({ schema, name }: Pick<LiveTable, 'schema' | 'name'>): string {
  return schema === '' ? name : `${schema}.${name}`;
}

/** A fault as `check` reports it. */
export function toProblem(
  rule: Pick<SchemaRule, 'id' | 'severity'>,
  { role, object }: { readonly role: TableRole; readonly object: string },
  fault: Fault,
): Problem {
  const isCommand = fault.help.every((line) => /^(outboxify|CREATE SCHEMA) /.test(line));
  return {
    rule: rule.id,
    severity: rule.severity,
    subject: role,
    object,
    file: '',
    line: 0,
    message: fault.message,
    fix: isCommand ? fault.help.join('\n') : fault.help.map((statement) => `${statement};`).join('\n'),
  };
}
