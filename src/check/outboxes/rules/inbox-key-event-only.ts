import type { Subscriber } from '../../../core/finding.js';
import type { OutboxRule } from '../model.js';
import { isConsumer, isMessageId } from '../tables.js';

export const inboxKeyEventOnly: OutboxRule = {
  id: 'inbox-key-event-only',
  title: "The inbox's key lacks the consumer",
  severity: 'error',
  find: ({ tables, subscribers }) =>
    tables.flatMap(({ role, title, declared }) => {
      if (role !== 'inbox' || declared === null) return [];
      const id = declared.columns.find(
        (column) =>
          isMessageId(column) && declared.unique.some((columns) => columns.length === 1 && columns[0] === column),
      );
      const consumer = declared.columns.find((column) => isConsumer(column));
      if (id === undefined || (consumer === undefined && subscribers.length === 0)) return [];
      const isShared = consumer !== undefined || haveOneEvent(subscribers);
      return [
        {
          file: declared.file,
          line: declared.line,
          subject: 'inbox' as const,
          ...(isShared ? {} : { severity: 'warning' as const }),
          message: `'${title}' is unique by '${id}' alone: if two subscribers of the service receive one event, the first records it, and the second skips it as a duplicate.`,
          fix: `Make (${id}, ${consumer ?? 'consumer'}) the key.`,
        },
      ];
    }),
};

/** Whether two of them may hear of the same event. */
function haveOneEvent(subscribers: readonly Subscriber[]): boolean {
  return subscribers.some((one, index) =>
    subscribers.slice(index + 1).some((other) => one.destination !== null && one.destination === other.destination),
  );
}
