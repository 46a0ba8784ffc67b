/** What both languages need to judge statements that share one transaction. */

/** SQL's functions for the time, which PostgreSQL holds still during a transaction. */
export const SQL_TIME = /(?<![.\w:>])now\(\)|\bcurrent_timestamp\b/i;

/** Returns a name in lower case and without a plural ending, so that a model and its table have the same one. */
export function toTableKey(name: string): string {
  return name
    .toLowerCase()
    .replaceAll('_', '')
    .replace(/(?<=..)(?:ies|es|s|y|e)$/, '');
}
