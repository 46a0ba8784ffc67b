import type { OutboxRule } from '../model.js';
import { isState } from '../statement.js';
import { isTogether, meetingOf } from '../together.js';

export const inboxWorkApart: OutboxRule = {
  id: 'inbox-work-apart',
  title: 'The inbox row and the work commit separately',
  severity: 'error',
  find: (model) =>
    model.statements
      .filter(
        ({ verb, table }) =>
          verb === 'insert' && model.tables.some(({ name, role }) => name === table && role === 'inbox'),
      )
      .flatMap((statement) => {
        // A row that is first taken and then done has a state for what a crash leaves.
        const isTaken =
          [...statement.set].some(
            ([column, value]) =>
              isState(column) && value !== null && /process(?:ing)?$|pending|started|claimed|progress/i.test(value),
          ) ||
          model.statements.some(
            ({ verb, table, set }) => verb === 'update' && table === statement.table && [...set.keys()].some(isState),
          );
        const meeting = isTaken ? null : meetingOf(statement, model);
        if (meeting === null || isTogether(meeting, statement, model)) return [];
        return [
          {
            file: statement.file,
            line: statement.line,
            subject: 'inbox',
            message: `The message is recorded as handled here, and '${meeting.unit.fact.name ?? 'the handler'}' does its work in another transaction: a crash in between either loses the work (the redelivery counts as a duplicate), or does it twice.`,
            fix: 'Put the check, the work and the row of the inbox into one transaction, and acknowledge after its commit.',
          },
        ];
      }),
};
