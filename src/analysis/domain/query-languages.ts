import type { WriteMatcher } from '../../adapters/adapter.js';
import { changesRows, hasUnknownEffects, tableOf } from '../../sql/statements.js';

/** Reads the statements of one query language. */
export interface QueryLanguage {
  /** Whether it changes stored data. */
  changes(text: string): boolean;
  /** True for dynamic statements and procedure calls. */
  hasUnknownEffects(text: string): boolean;
  /** The table, label or collection that it is about; null: it names none. */
  targetOf(text: string): string | null;
}

/** https://neo4j.com/docs/cypher-manual/current/clauses/ */
const CYPHER =
  /(?:^|[\s;)}])(?:(?:create|merge)\s*(?:\w+\s*=\s*)?\(|(?:detach\s+)?delete\s+[\w(]|set\s+(?:\(|\w+\s*(?:\.|\+?=|:))|remove\s+\w+\s*[.:]|foreach\s*\()/i;
const LABEL = /\(\s*\w*\s*:\s*(\w+)/;
/** https://docs.arangodb.com/stable/aql/data-queries/ */
const AQL = /(?:^|[\s)}])(?:insert|update|replace|remove|upsert)\s[^;]*?\s(?:in|into)\s+(\w+|\$\{\})/i;

/** Without the texts in it, and without comments. */
function plain(text: string): string {
  return text.replace(/'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"/g, "''").replace(/\/\/[^\n]*/g, ' ');
}

/** Whether all of a statement is known at run time only. */
function isHole(text: string): boolean {
  return /^\s*\$\{\}/.test(text);
}

const languages: Readonly<Record<NonNullable<WriteMatcher['language']> | 'sql', QueryLanguage>> = {
  sql: { changes: changesRows, hasUnknownEffects, targetOf: tableOf },
  cypher: {
    changes: (text) => CYPHER.test(plain(text)),
    hasUnknownEffects: isHole,
    targetOf: (text) => LABEL.exec(plain(text))?.[1] ?? null,
  },
  aql: {
    changes: (text) => AQL.test(plain(text)),
    hasUnknownEffects: isHole,
    targetOf: (text) => /^\w+$/.exec(AQL.exec(plain(text))?.[1] ?? '')?.[0] ?? null,
  },
};

/** The language of the statements that a call runs. */
export function languageOf({ language }: WriteMatcher): QueryLanguage {
  return languages[language ?? 'sql'];
}
