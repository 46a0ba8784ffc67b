import { shellWord } from '../../core/invocation.js';
import type { Reason } from '../../core/outcome.js';
import type { PlayedTable } from '../../check/history/table.js';
import { toNewChanges } from '../migrations/add-column.js';
import type { ChosenTool } from '../migrations/choose.js';
import type { MigrationSource, ModelPlan, NewColumn, ToolProject } from '../migrations/tool.js';
import { kindOf } from '../../check/schema/column-kinds.js';
import type { NewTable } from '../../sql/create.js';
import { deliveryColumn } from '../../sql/tables.js';
import { addition } from '../../check/schema/upgrade/columns.js';
import { hasCodeFor } from '../../outbox-code/node/variants.js';
import type { MigrationRequest } from './plan.js';

/** Whether a table has the column. Of one that is not known, the text of the migrations tells. */
export function hasDeliveryColumn(table: PlayedTable, name: string, files: readonly MigrationSource[]): boolean {
  if (table.kind === 'known') return table.table.columns.some((column) => column.name === deliveryColumn.name);
  return files.some(
    ({ text }) =>
      text.includes(name) && /\bdelivery\\?["'`]?[\s,:{]+(?:type: |\w+\.)?['"]?(?:jsonb?|text)\b/i.test(text),
  );
}

/** Returns why the outbox cannot get the column `delivery`. */
export function refusedUpgrade({ service, role }: MigrationRequest, table: PlayedTable | null): Reason[] {
  const refuse = (message: string): Reason[] => [{ code: 'option-not-possible', message }];
  if (role !== 'outbox') return refuse("'--upgrade' is for the outbox: the inbox has not changed.");
  if (!hasCodeFor(service))
    return refuse(
      `'--upgrade' adds what withOutbox needs, and withOutbox is not written for ${service.orm ?? 'a service without a known ORM'}.`,
    );
  const own =
    table?.kind === 'known' ? table.table.columns.find(({ name }) => name === deliveryColumn.name) : undefined;
  return own === undefined || (!own.notNull && ['json', 'text'].includes(kindOf(own.type) ?? ''))
    ? []
    : refuse(
        `The outbox has a column 'delivery' of your own (${own.type}), and the runtime needs that name for nullable JSON. Rename yours first.`,
      );
}

/** The migration that adds the column, and the changes of the tool's model. */
export function planDeliveryColumn(
  { name, now }: MigrationRequest,
  { table, tool, found, project }: ChosenTool & { readonly table: NewTable; readonly project: ToolProject },
): ModelPlan {
  const migration: NewColumn = {
    title: name ?? `add ${table.options.name} delivery`,
    now,
    ...addition({ columns: [] }, table, deliveryColumn),
    notes: {
      up: 'Where and how a captured message is sent. Existing rows get NULL and go by their route, as before.',
      down: 'Captured messages that are still pending lose their destination.',
    },
    table,
    column: deliveryColumn,
    isTransactional: true,
  };
  const plan = tool.addColumn?.(migration, found, project) ?? {
    refusals: [],
    changes: toNewChanges(tool.write(migration, found, project)),
    followUps: [],
  };
  const order = {
    code: 'migrate-first',
    message: "Run the migration before you deploy this code: the relay selects the column 'delivery' from now on.",
  };
  return { ...plan, followUps: [...plan.followUps, order] };
}

/** The runtime cannot run on a table without the column. */
export function mayLackColumn({ service }: MigrationRequest): Reason {
  return {
    code: 'no-delivery-column',
    message: `No migration shows the column 'delivery', which the runtime needs. If the outbox lacks it, run 'outboxify migration outbox --upgrade --service ${shellWord(service.name)} --write' before you deploy.`,
  };
}
