import type { OutboxRule } from '../model.js';
import { isElsewhere, isTogether, meetingOf } from '../together.js';
import { insertsOf, storesAlone } from './outbox-store-commits.js';

export const outboxStoreApart: OutboxRule = {
  id: 'outbox-store-apart',
  title: "The event is stored outside the write's transaction",
  severity: 'error',
  find: (model) =>
    insertsOf(model).flatMap((statement) => {
      const meeting = storesAlone(statement, model) === null ? meetingOf(statement, model) : null;
      // A relay saves the rows that it has published.
      if (meeting === null || model.polls.some(({ relay }) => relay?.key === meeting.unit.key)) return [];
      const isOther = isElsewhere(meeting, statement, model);
      if (!isOther && isTogether(meeting, statement, model)) return [];
      const name = meeting.unit.fact.name ?? 'the function';
      return [
        {
          file: statement.file,
          line: statement.line,
          subject: 'outbox',
          message: isOther
            ? `'${name}' opens a transaction for what it saves, and stores the event over another connection: a rollback leaves the event of something that never happened.`
            : `'${name}' saves, and stores the event, without a transaction around both: a crash in between loses the event, as if there were no outbox.`,
          fix: isOther
            ? 'Store the event with the same transaction (manager, client, session or `{ transaction }`) as the write.'
            : 'Open one transaction, and do both in it.',
        },
      ];
    }),
};
