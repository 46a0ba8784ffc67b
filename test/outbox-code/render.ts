import type { ServiceConfig } from '../../src/core/config.js';
import type { NewFile } from '../../src/core/outcome.js';
import { defaultTables } from '../../src/sql/tables.js';
import { readTemplate } from '../../src/outbox-code/common/files.js';
import type { CodeStyle } from '../../src/outbox-code/node/code-style.js';
import type { RelayLeader } from '../../src/outbox-code/common/leaders.js';
import { adapt, placeWithImports, renderInboxFiles, renderOutboxFiles } from '../../src/outbox-code/node/place.js';
import { renderRelayFiles } from '../../src/outbox-code/node/relay-files.js';
import { publishers, type RelayTransport } from '../../src/outbox-code/node/publishers.js';
import { withRouteTypes } from '../../src/outbox-code/older-layouts/route-types.js';
import { renderTests } from '../../src/set-up/update/older-layouts/flat-tests.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';

export const service: ServiceConfig = {
  name: 'ledger',
  root: '.',
  orm: 'typeorm',
  buses: [],
  database: 'postgresql',
  migrations: null,
  outbox: 'source/outbox',
  databaseUrlEnv: 'DATABASE_URL',
};

/** Everything that a service can get, as it is placed. */
export function renderAll(
  style: CodeStyle,
  transports: readonly RelayTransport[],
  tables = defaultTables,
  leaders: readonly RelayLeader[] = [],
): NewFile[] {
  const plan = { style, transports, leaders, appModule: { file: 'source/ledger.module.ts', name: 'LedgerModule' } };
  const files = [
    ...withRoutes(renderOutboxFiles(service, tables, style), style, transports),
    ...renderInboxFiles(service, tables, style),
    ...renderRelayFiles(service, tables, plan),
  ];
  // Outbox and inbox share some.
  return [...new Map(files.map((file) => [file.file, file])).values()];
}

/** With the types of the routes that these transports have. */
function withRoutes(
  files: readonly NewFile[],
  style: CodeStyle,
  transports: readonly RelayTransport[],
): readonly NewFile[] {
  return files.map(({ file, content }) => ({
    file,
    content: file.endsWith('/routes.ts')
      ? withRouteTypes(
          content,
          transports.map((name) => publishers[name].transport),
          adapt(readTemplate('older-layouts/routes.ts'), style),
        )
      : content,
  }));
}

/** Outbox, inbox and a relay of its own, for a service that is no application of Nest. */
export function renderStandalone(
  stack: Pick<ServiceConfig, 'orm' | 'database'>,
  style: CodeStyle,
  transports: readonly RelayTransport[] = ['amqp'],
): NewFile[] {
  const own = { ...service, ...stack };
  const files = [
    ...withRoutes(renderOutboxFiles(own, defaultTables, style), style, transports),
    ...renderInboxFiles(own, defaultTables, style),
    ...renderRelayFiles(own, defaultTables, { style, transports, appModule: null }),
  ];
  return [...new Map(files.map((file) => [file.file, file])).values()];
}

/** `joinPool`, the scopes of outbox and inbox, the explicit form, and all that they import. */
export function renderJoin(stack: Pick<ServiceConfig, 'orm' | 'database'>, style: CodeStyle): NewFile[] {
  const target = { service: { ...service, ...stack }, tables: defaultTables, style };
  const explicit = ['outbox-event.ts', 'register-database.ts', 'join-registered.ts'];
  return placeWithImports(target, [
    'join.ts',
    'join-shared.ts',
    'register-shared.ts',
    'enlist.ts',
    'capture.ts',
    'with-inbox.ts',
    ...explicit,
  ]);
}

/** The tests of outbox and inbox that a service with Vitest gets. */
export function renderTestsOf(stack: Pick<ServiceConfig, 'orm' | 'database'>, style: CodeStyle): NewFile[] {
  const workspace = memoryWorkspace({ 'package.json': JSON.stringify({ devDependencies: { vitest: '^4.0.0' } }) });
  return (['outbox', 'inbox'] as const).flatMap((role) =>
    renderTests(workspace, { ...service, ...stack }, { role, tables: defaultTables, style }),
  );
}
