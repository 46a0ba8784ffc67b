import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect } from 'vitest';
import { openContext } from '../../src/cli/context.js';
import { runMigration } from '../../src/cli/migration/index.js';
import { chooseStack } from '../../src/set-up/add-table/stack.js';
import { createStatements, dropStatements, newTable, withoutDelivery } from '../../src/sql/create.js';
import { resolveServices } from '../../src/workspace/services.js';
import type { Dialect } from './target.js';

/** Gives a project the migration and the model of an outbox without the column `delivery`. */
export async function writeOlderOutbox(root: string, database: Dialect): Promise<void> {
  const { workspace, config } = await openContext({ cwd: root, quiet: true });
  const [service] = resolveServices(workspace, config);
  const request = { workspace, config, service, role: 'outbox', name: null, now: Date.now(), tool: null, database };
  const { tool, found, project } = chooseStack({ ...request, live: null, isConcurrent: false });
  const table = withoutDelivery(newTable(config.tables, 'outbox', database));
  const migration = {
    title: 'create outbox',
    now: request.now,
    up: createStatements(table.spec, table.options),
    down: dropStatements(table.options),
    notes: { up: 'Creates the outbox.', down: 'Drops it.' },
    table,
    isTransactional: true,
  };
  const models = tool.model?.(migration, found, project).changes ?? [];
  const files = [
    ...tool.write(migration, found, project),
    ...models.map(({ file, after }) => ({ file, content: after })),
  ];
  for (const { file, content } of files) {
    mkdirSync(path.dirname(path.join(root, file)), { recursive: true });
    writeFileSync(path.join(root, file), content);
  }
}

/** Runs `migration outbox --upgrade --write`, a minute later. */
export async function upgradeOutbox(root: string): Promise<void> {
  const options = { cwd: root, table: 'outbox', upgrade: true, write: true, quiet: true, format: 'json' } as const;
  expect(await runMigration(options, () => Date.now() + 60_000)).toBe(0);
}
