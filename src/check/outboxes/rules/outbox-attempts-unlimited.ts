import type { Expression } from '../../../ir/facts.js';
import { expressionsBelow, hasPart } from '../../../ir/visit.js';
import type { OutboxModel, OutboxRule } from '../model.js';
import { isAttempts, isState, snake, type Statement } from '../statement.js';

export const outboxAttemptsUnlimited: OutboxRule = {
  id: 'outbox-attempts-unlimited',
  title: 'The relay retries a rejected row forever',
  severity: 'warning',
  find: ({ tables, statements, polls, facts }) =>
    tables
      .filter(({ role }) => role === 'outbox')
      .flatMap(({ name, columns }) => {
        const column = [...columns].find(isAttempts);
        const own = statements.filter(({ table }) => table === name);
        const counting = own.find(({ verb, set }) => verb === 'update' && [...set.keys()].some(isAttempts));
        if (column === undefined || counting === undefined) return [];
        const isLimited =
          own.some(
            ({ where, sql }) =>
              where === null ||
              where.some(isAttempts) ||
              (sql !== null && /\bcase\b[^]*(?:attempt|retr|tries)/i.test(sql)),
          ) ||
          comparesAttempts(facts) ||
          givesUp(counting, polls);
        return isLimited
          ? []
          : [
              {
                file: counting.file,
                line: counting.line,
                subject: 'outbox' as const,
                message: `Attempts are counted in '${column}', but have no limit: an event that the broker always rejects is retried forever, and takes a place in every batch.`,
                fix: "Give up after some attempts: mark the row 'failed', keep it, and raise an alert.",
              },
            ];
      }),
};

/** Whether the first failure is the last: the row is given a state that no relay asks for. */
function givesUp({ set }: Statement, polls: OutboxModel['polls']): boolean {
  const asked = polls.flatMap(({ statement }) => [...statement.compared.values()]);
  return [...set].some(
    ([column, value]) => isState(column) && value !== null && /[a-z]/i.test(value) && !asked.includes(value),
  );
}

/** Whether some code compares a count of attempts with anything. */
function comparesAttempts(facts: OutboxModel['facts']): boolean {
  return [...facts.values()].some(({ functions }) =>
    functions.some(({ body }) =>
      expressionsBelow(body).some(
        (e) => e.kind === 'other' && /^(?:[<>]=?|[!=]==?)$/.test(e.operator ?? '') && e.parts.some(namesAttempts),
      ),
    ),
  );
}

function namesAttempts(e: Expression): boolean {
  return hasPart(
    e,
    (part) => (part.kind === 'name' || part.kind === 'member') && /attempt|retr|tries/.test(snake(part.name)),
  );
}
