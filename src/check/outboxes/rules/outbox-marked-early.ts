import type { ResolvedCall } from '../../../core/finding.js';
import type { CodeFault, OutboxRule } from '../model.js';
import { calledName, publishesIn } from '../publishes.js';
import { findSendFault, isFallback, type SendFault } from '../send-failures.js';
import { isDone, type Statement } from '../statement.js';
import type { Unit, Units } from '../units.js';

const MAX_CALLERS = 12;

const SEND_FAULTS: Readonly<Record<SendFault, { readonly cause: string; readonly fix: string }>> = {
  'not-awaited': {
    cause: 'the promise of the send is neither awaited nor returned',
    fix: 'Await or return the send in every function between the relay and the broker.',
  },
  observable: {
    cause: "the send returns an Observable, which 'await' does not wait for",
    fix: 'Wait for the Observable before marking the row: await lastValueFrom(client.emit(…)).',
  },
  unconfirmed: {
    cause: "amqplib returns a boolean, not the broker's confirmation",
    fix: 'Publish on a channel from createConfirmChannel(), and await channel.waitForConfirms() before marking the row.',
  },
  caught: {
    cause: 'the error is caught and the relay continues',
    fix: 'Rethrow the error, or return a result and mark the row only if the send succeeded.',
  },
  settled: {
    cause: 'the results of Promise.allSettled are ignored',
    fix: "Mark only the rows whose result has the status 'fulfilled'.",
  },
  finally: {
    cause: "'finally' also runs after an error",
    fix: "Mark the row directly after the send, not in 'finally'.",
  },
};

export const outboxMarkedEarly: OutboxRule = {
  id: 'outbox-marked-early',
  title: 'A row is marked as sent before the broker has the event',
  severity: 'error',
  find: ({ statements, units, polls }) =>
    polls.flatMap(({ statement, table, relay }) => {
      if (relay === null) return [];
      const marks = statements.filter(
        ({ verb, table: of, set }) =>
          verb === 'update' && of === table.name && [...set].some(([column, value]) => isDone(column, value)),
      );
      const faults = faultsIn(relay, marks, units);
      if (faults.length > 0) return faults;
      const deletes = statements.filter(
        ({ verb, table: of, compared }) => verb === 'delete' && of === table.name && compared.has('id'),
      );
      // Several relays can share one read, and each can send and mark in a helper.
      const involved = new Set(
        units
          .around(statement)
          .slice(0, MAX_CALLERS)
          .flatMap((unit) => units.within(unit)),
      );
      return [...involved].flatMap((unit) => ignoredFailuresIn(unit, [...marks, ...deletes], units));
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
        : 'The row is marked as sent here, but the publish is not awaited: if the broker rejects the event or the connection breaks, it is lost, and the row says that it was sent.',
      fix: 'Wait for the confirmation of the broker, then mark the row. A crash in between publishes twice, which the inbox catches.',
    },
  ];
}

/** Reports the first mark that still runs when the sends before it fail. */
function ignoredFailuresIn(unit: Unit, marks: readonly Statement[], units: Units): readonly CodeFault[] {
  const isMark = (call: ResolvedCall): boolean => marks.some((mark) => units.runs(call, mark));
  const publishing = publishesIn(unit, isMark);
  if (publishing.length === 0) return [];
  const tree = units.treeOf(unit);
  const sends = publishing.filter(
    (call) => !publishing.some((inner) => inner !== call && isInside(inner, call)) && !isFallback(call, tree),
  );
  for (const mark of unit.calls.filter((call) => isMark(call) && !isFallback(call, tree))) {
    const faults = sends
      .filter(({ span }) => span.end <= mark.span.start)
      .map((send) => findSendFault(send, mark, { unit, units }));
    const fault = faults.includes(null) ? null : (faults.at(-1) ?? null);
    if (fault === null) continue;
    const { cause, fix } = SEND_FAULTS[fault];
    return [
      {
        file: mark.span.file,
        line: lineOf(mark, units),
        subject: 'outbox',
        message: `The row is marked as sent here even if the send fails: ${cause}. The event is then lost.`,
        fix,
      },
    ];
  }
  return [];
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
