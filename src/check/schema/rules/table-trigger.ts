import { mendingOf } from '../mending/mending.js';
import { plainName, type SchemaRule } from '../rule.js';
import { harmOf, keepsRows } from '../triggers.js';

export const tableTrigger: SchemaRule = {
  id: 'table-trigger',
  title: 'A trigger changes or drops stored rows',
  severity: 'error',
  roles: ['outbox', 'inbox'],
  find(table) {
    const { triggers = [], heirs = [] } = table.surroundings ?? {};
    // Such a trigger is what sends rows to the tables that inherit, and goes with them.
    if (heirs.length > 0) return [];
    const loss =
      table.role === 'outbox'
        ? 'events are stored without an error and never published'
        : 'what is a duplicate, and of whom, is no longer what the code has asked';
    return triggers.flatMap((trigger) => {
      const harm = harmOf(table, trigger);
      const does =
        harm !== null
          ? `${harm}: ${loss}`
          : keepsRows(trigger)
            ? 'keeps what is deleted: the clean-up deletes nothing, and the table grows for ever'
            : null;
      return does === null
        ? []
        : [
            {
              message: `Trigger '${trigger.name}' on '${plainName(table)}' ${does}.`,
              help: mendingOf(table).dropTrigger(table, trigger.name),
            },
          ];
    });
  },
};
