import type { NewTable } from '../../sql/create.js';
import { secondNames } from '../../sql/tables.js';

/** The class that maps a table. A project with its own table of the default name may have the default class too. */
export function entityName({ spec: { role }, options }: Pick<NewTable, 'spec' | 'options'>): string {
  const usual = role === 'outbox' ? 'OutboxMessage' : 'InboxMessage';
  return options.name === secondNames[role] ? `Outboxify${usual}` : usual;
}
