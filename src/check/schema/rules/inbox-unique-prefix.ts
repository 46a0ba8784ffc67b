import { findFaultyIndex } from '../faulty-index.js';
import type { SchemaRule } from '../rule.js';

export const inboxUniquePrefix: SchemaRule = {
  id: 'inbox-unique-prefix',
  title: "The inbox's unique key covers only a prefix of a column",
  severity: 'error',
  roles: ['inbox'],
  find: findFaultyIndex('prefix', (index) => {
    const names = index.keys
      .flatMap(({ column, prefix }) => (prefix === null ? [] : [`${column ?? ''}(${prefix})`]))
      .join(', ');
    return `The unique key '${index.name}' compares ${names}: two consumers with the same prefix count as one, and the second one's messages are lost.`;
  }),
};
