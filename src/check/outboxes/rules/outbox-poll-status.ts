import type { OutboxRule } from '../model.js';
import { isDelay, isDone, isState, isTime, type Statement } from '../statement.js';

export const outboxPollStatus: OutboxRule = {
  id: 'outbox-poll-status',
  title: "The relay's query includes rows that were already published",
  severity: 'error',
  find: ({ polls, statements }) =>
    polls.flatMap(({ statement, table, relay }) => {
      const { where, compared, file, line } = statement;
      const state = [...table.columns].find(isState);
      const own = statements.filter((other) => other.table === table.name);
      const isFiltered =
        where === null ||
        where.some((column) => isState(column) || (isDelay(column) && !isLeftBehind(column, own))) ||
        [...compared.values()].includes('>');
      const isTaken = own.some((other) => other.verb === 'delete' && !isPurge(other));
      if (relay === null || state === undefined || isFiltered || isTaken) return [];
      return [
        {
          file,
          line,
          subject: 'outbox',
          message: `'${relay.fact.name ?? 'a function'}' publishes what this reads of '${table.title}', and the condition does not ask for '${state}': every round publishes again what was sent long ago, and reads the whole table for it.`,
          fix: `Read pending rows only, such as ${state === 'status' || state === 'state' ? `${state} = 'pending'` : `${state} IS NULL or false`}, behind an index that begins with that column.`,
        },
      ];
    }),
};

/** Whether rows that are marked as sent keep their time in this column: it has come, and stays so. */
function isLeftBehind(column: string, statements: readonly Statement[]): boolean {
  const marks = statements.filter(
    ({ verb, set }) => verb === 'update' && [...set].some(([name, value]) => isDone(name, value)),
  );
  return marks.length > 0 && marks.every(({ set }) => !set.has(column));
}

/** A clean-up by age leaves rows where they are for days. */
function isPurge({ where, compared }: Statement): boolean {
  return where !== null && where.some(isTime) && !compared.has('id');
}
