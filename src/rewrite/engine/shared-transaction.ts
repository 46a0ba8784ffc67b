/**
 * Helpers for the rules, in TypeScript and PHP, about statements that used to commit one by one and now share a
 * transaction. Those rules look for two statements on one table, which can deadlock or get the same timestamp.
 */

/** SQL's functions for the time, which PostgreSQL holds still during a transaction. */
export const SQL_TIME = /(?<![.\w:>])now\(\)|\bcurrent_timestamp\b/i;

/** Returns a key that is the same for a model and its table: `OrderLine` and `order_lines` both give `orderlin`. */
export function toTableKey(name: string): string {
  return name
    .toLowerCase()
    .replaceAll('_', '')
    .replace(/(?<=..)(?:ies|es|s|y|e)$/, '');
}
