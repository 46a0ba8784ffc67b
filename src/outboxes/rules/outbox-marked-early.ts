import type { ResolvedCall } from '../../core/finding.js';
import type { CodeFault, OutboxRule } from '../model.js';
import { calledName, publishesIn } from '../publishes.js';
import { isDone, type Statement } from '../statement.js';
import type { Unit, Units } from '../units.js';

export const outboxMarkedEarly: OutboxRule = {
  id: 'outbox-marked-early',
  title: 'A row is marked as sent before the broker has the event',
  severity: 'error',
  find: ({ statements, units, polls }) =>
    polls.flatMap(({ table, relay }) => {
      if (relay === null) return [];
      const marks = statements.filter(
        ({ verb, table: of, set }) =>
          verb === 'update' && of === table.name && [...set].some(([column, value]) => isDone(column, value)),
      );
      return faultsIn(relay, marks, units);
    }),
};

function faultsIn(relay: Unit, marks: readonly Statement[], units: Units): CodeFault[] {
  const { calls } = relay;
  const isMark = (call: ResolvedCall): boolean => marks.some((mark) => units.runs(call, mark));
  const giving = publishesIn(relay, isMark);
  const publishes = giving.filter((call) => !giving.some((inner) => inner !== call && isInside(inner, call)));
  const marking = calls.filter((call) => isMark(call) && !publishes.some((publish) => isInside(call, publish)));
  const [publish] = publishes;
  if (publish === undefined || marking.length === 0) return [];
  const before = marking.every(({ span }) => span.end <= publish.span.start);
  if (!before && (publish.awaited || isConfirmed(calls))) return [];
  const [mark] = before ? marking.slice(-1) : marking.filter(({ span }) => span.start >= publish.span.end);
  if (mark === undefined) return [];
  return [
    {
      file: mark.span.file,
      line: lineOf(mark, units),
      subject: 'outbox',
      message: before
        ? 'The row is marked as sent here, and published after that: when the process stops in between, the event is lost, and the row says that it was sent.'
        : 'The row is marked as sent here, and nobody waits for the publish before: when the broker refuses the event or the connection breaks, it is lost, and the row says that it was sent.',
      fix: 'Wait for the confirmation of the broker, then mark the row. A crash in between publishes twice, which the inbox catches.',
    },
  ];
}

function isInside({ span }: ResolvedCall, around: ResolvedCall): boolean {
  return span.start >= around.span.start && span.end <= around.span.end;
}

/** The channel is asked whether everything has arrived. */
function isConfirmed(calls: Unit['calls']): boolean {
  return calls.some((call) => /^(?:waitForConfirms\w*|flush)$/.test(calledName(call)));
}

function lineOf({ span }: ResolvedCall, units: Units): number {
  return units.lineAt(span.file, span.start);
}
