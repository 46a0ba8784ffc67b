import { ToolError } from '../../../core/errors.js';

/** The two statements that the probes run: those of the code itself, so that no copy of them can differ. */
export interface OwnStatements {
  /** Claims rows: `$1` the instant of the cut-over, `$2` how many. */
  readonly claim: (table: string) => string;
  /** Stores the row of a message: `$1` the event, `$2` the consumer, `$3` its type; a `?` for each on MySQL and MariaDB. */
  readonly receive: (table: string) => string;
}

/** Reads them from the source of `relay/rows.ts` and `rows.ts`, as the templates have them and as they stand in a service. */
export function ownStatements(relay: string, rows: string): OwnStatements {
  return { claim: statementOf(relay, 'claim', 'relay/rows.ts'), receive: statementOf(rows, 'deliver', 'rows.ts') };
}

const tableInText = /\$\{(?:names\.)?(?:table|outbox|inbox)\}/;

/** What is there on a condition only is left out. */
function statementOf(source: string, constant: string, file: string): (table: string) => string {
  const text = new RegExp(String.raw`\bconst ${constant}\b[^\x60]*\x60([^\x60]+)\x60`).exec(source)?.[1];
  if (text === undefined || !tableInText.test(text)) {
    throw new ToolError(`'${file}' has no statement '${constant}' that could be tried.`, {
      code: 'statement-not-found',
      hint: `Keep it as a constant of that name, or write the file again with 'outboxify relay --write'.`,
    });
  }
  // The probe's connection takes the usual names of the columns.
  const usual = text.replace(
    /\$\{names\.(aggregate|message)(Type|Id)\}/g,
    (_, first: string, last: string) => `${first}_${last.toLowerCase()}`,
  );
  return (table) => usual.replace(new RegExp(tableInText, 'g'), () => table).replace(/\$\{[^}]*\}/g, '');
}

/** The statement with its values in place. A literal without a type takes the one that is asked for, as a parameter does. */
export function withValues(statement: string, values: readonly (string | null)[]): string {
  return statement.replace(/\$(\d+)/g, (_, position: string) => {
    const value = values[Number(position) - 1] ?? null;
    return value === null ? 'NULL' : `'${value.replaceAll("'", "''")}'`;
  });
}

/**
 * The claim as MySQL and MariaDB take it. Without the id behind the time: they sort all rows for it, where PostgreSQL sorts those of one
 * instant, and lock what they sort.
 */
export function claimOfMysql(statement: string): string {
  return statement
    .replace(/::\w+(?:\[\])?/g, '')
    .replace(/\b(?:statement|clock)_timestamp\(\)/g, 'UTC_TIMESTAMP(6)')
    .replace(/\bdate_part\('epoch', (\w+)\)/g, 'UNIX_TIMESTAMP($1)')
    .replace(/(ORDER BY occurred_at), id\b/, '$1');
}
