// Lets a query wait for the holds on the tables that it reads. A handler may have told another request of its write in
// memory, as by releasing a mutex or clearing a cache, and that request has to find the row.
import { findOwnHold, isHolding, output } from '../../output/state.js';
import type { OpenHold } from '../../output/state.js';
import type { Pool, Statement } from '../../core/connection/pool.js';

/** How many waiting queries have a connection of each pool. */
const waiters = new WeakMap<Pool, number>();

/**
 * Returns what a statement has to wait for. Pass `pool` if the statement has one of its connections meanwhile. `own` is
 * the hold of its scope. It then waits for no hold that waits itself, since the two might wait for each other.
 */
export function findTableWait(
  { subject = '', mayTimeOut = false }: Pick<Statement, 'subject' | 'mayTimeOut'>,
  pool: Pool | null,
  own = findOwnHold(),
): Promise<void> | null {
  const holds = findHolds(subject, own);
  if (holds.length === 0) return null;
  const isCrowded = pool !== null && (waiters.get(pool) ?? 0) + 1 > (pool.size ?? Infinity) / 3;
  const waits = holds.flatMap((hold): Promise<void> | never[] => hold.delayQuery(isCrowded || mayTimeOut) ?? []);
  if (waits.length === 0) return null;
  const count = (change: number): void => {
    if (pool !== null && !isCrowded) waiters.set(pool, (waiters.get(pool) ?? 0) + change);
    if (own !== null) own.isWaiting = change > 0;
  };
  count(1);
  return Promise.all(waits).then(() => count(-1));
}

export function readsHeldTable(subject: string): boolean {
  return findHolds(subject, null).length > 0;
}

function findHolds(subject: string, own: OpenHold | null): readonly OpenHold[] {
  if (!isHolding() || output.hasWaited) return [];
  const others = Array.from(output.holds).filter((hold) => own === null || (hold !== own && !hold.isWaiting));
  const read = others.length === 0 ? [] : getReadKeys(subject);
  return others.filter(({ tables }) => tables.some((table) => read.includes(toKey(table))));
}

/** Hands a statement that has waited already to its driver, where the join meets it again. */
export function withoutWaiting<T>(send: () => T): T {
  const { hasWaited } = output;
  output.hasWaited = true;
  try {
    return send();
  } finally {
    output.hasWaited = hasWaited;
  }
}

const tokens = /'[^']*'|--.*|\/\*[^]*?\*\/|"[^"]*"|`[^`]*`|[\w$\u0080-\uffff]+|[(),.;]/g;
const tableKeywords = /^(?:from|(?:straight_)?join|update|using|merge|table)$/;
const modifiers = /^(?:only|ignore|lateral|into|--.*|\/\*[^]*)$/;
const otherClauses = /^(?:select|where|set|values|group|order|limit|returning|;)$/;
/** The rest of a longer statement is nearly always its values. */
const maxLength = 50_000;

const knownKeys = new Map<string, readonly string[]>();
const cacheLimits = { texts: 500, length: 5_000 };

function getReadKeys(subject: string): readonly string[] {
  const keys = knownKeys.get(subject) ?? listReadTables(subject).map(toKey);
  if (knownKeys.size >= cacheLimits.texts) knownKeys.clear();
  if (subject.length <= cacheLimits.length) knownKeys.set(subject, keys);
  return keys;
}

/** The target of an INSERT is not among them: the database itself lets that wait for a row with the same key. */
function listReadTables(subject: string): readonly string[] {
  const isModelName = !/\s/.test(subject);
  if (isModelName) return [subject];
  const words: readonly string[] = subject.slice(0, maxLength).toLowerCase().match(tokens) ?? [];
  const tables: string[] = [];
  /** For each open parenthesis, innermost first: whether a comma is followed by a table. */
  const isInList = [false];
  let expectsTable = false;
  words.forEach((word, at) => {
    if (word === '.' || words[at + 1] === '.' || modifiers.test(word)) return;
    const isKeyword = words[at - 1] !== '.' && (tableKeywords.test(word) || otherClauses.test(word));
    if (isKeyword) expectsTable = isInList[0] = tableKeywords.test(word);
    else if (word === '(') isInList.unshift(expectsTable);
    else if (word === ')') isInList.shift();
    else if (word === ',') expectsTable = isInList[0] === true;
    else if (expectsTable) {
      tables.push(word);
      expectsTable = false;
    }
  });
  return tables;
}

/** Quotes and case do not count, so Prisma's model `OrderLine` also matches the table `order_line`. */
function toKey(table: string): string {
  return table.replace(/[^a-z\d\u0080-\uffff]/gi, '').toLowerCase();
}
