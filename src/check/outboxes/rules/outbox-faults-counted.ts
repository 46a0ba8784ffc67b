import type { Step } from '../../../ir/facts.js';
import { allSteps, visitSteps } from '../../../ir/visit.js';
import type { OutboxRule } from '../model.js';
import { isAttempts } from '../statement.js';
import type { Unit } from '../units.js';

export const outboxFaultsCounted: OutboxRule = {
  id: 'outbox-faults-counted',
  title: 'A broker outage uses up the attempts of every row',
  severity: 'warning',
  find: ({ polls, statements, units }) =>
    polls.flatMap(({ table, relay }) => {
      if (relay === null) return [];
      const counting = statements.filter(
        ({ verb, table: of, set }) => verb === 'update' && of === table.name && [...set.keys()].some(isAttempts),
      );
      return handlersIn(relay).flatMap(({ handler, start, end }) => {
        const call = relay.calls.find(
          (each) =>
            each.span.start >= start &&
            each.span.end <= end &&
            counting.some((statement) => units.runs(each, statement)),
        );
        if (call === undefined || decides(handler)) return [];
        return [
          {
            file: relay.file,
            line: units.lineAt(relay.file, call.span.start),
            subject: 'outbox' as const,
            message: `Every error counts as an attempt. While the broker is down, every row of '${table.title}' uses up its attempts in minutes, and is given up.`,
            fix: 'After a connection error, end the batch, wait, and leave the rows unchanged. Count only a rejection of the event.',
          },
        ];
      });
    }),
};

interface Handler {
  readonly handler: readonly Step[];
  readonly start: number;
  readonly end: number;
}

/** The handlers of `try` around a publish. */
function handlersIn({ fact, calls }: Unit): Handler[] {
  return allSteps(fact.body).flatMap((step): Handler[] => {
    if (step.kind !== 'try' || step.handler === null) return [];
    const inside = rangeOf(step.block);
    const publishes = calls.some(
      ({ effects, span }) => effects.publish && span.start >= inside.start && span.end <= inside.end,
    );
    return publishes ? [{ handler: step.handler, ...rangeOf(step.handler) }] : [];
  });
}

function rangeOf(steps: readonly Step[]): { readonly start: number; readonly end: number } {
  let [start, end] = [Infinity, -Infinity];
  visitSteps(steps, (e) => {
    start = Math.min(start, e.start);
    end = Math.max(end, e.end);
  });
  return { start, end };
}

/** Whether the handler does one thing or another. */
function decides(handler: readonly Step[]): boolean {
  let isChoice = allSteps(handler).some(({ kind }) => kind === 'if' || kind === 'switch');
  visitSteps(handler, (e) => {
    isChoice ||= e.kind === 'choice' && e.first.kind === 'call';
  });
  return isChoice;
}
