import type { ServiceConfig } from '../../src/core/config.js';
import type { NewFile } from '../../src/core/outcome.js';
import { defaultTables } from '../../src/sql/tables.js';
import { defaultCodeStyle, type CodeStyle } from '../../src/outbox-code/node/code-style.js';
import { inLanguage } from '../../src/outbox-code/node/javascript/convert.js';
import { inLayout } from '../../src/outbox-code/node/layout.js';
import { adapt, renderWithImports } from '../../src/outbox-code/node/place.js';
import { renderRelayFiles, type RelayPlan } from '../../src/outbox-code/node/relay-files.js';
import type { RelayTransport } from '../../src/outbox-code/node/publishers.js';
import { relayParts } from '../../src/outbox-code/node/relay-parts.js';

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

/** What a service gets that stores its events by hand. */
const ENTRY = `export { inTransaction } from './database.js';
export { isFirstDelivery } from './inbox.js';
export { integrationEvent } from './integration-event.js';
export { withOutbox } from './scope.js';
export { store, storeAll } from './store.js';
`;

/** The settings, an entry, `routes.ts` and a relay. */
export function renderService(
  own: Partial<ServiceConfig>,
  {
    style = defaultCodeStyle,
    tables = defaultTables,
    ...plan
  }: Partial<RelayPlan> & { tables?: typeof defaultTables } = {},
): NewFile[] {
  const target = { ...service, ...own };
  const entry = { file: `${target.outbox}/index.ts`, content: adapt(ENTRY, style) };
  return [
    ...renderWithImports({ service: target, tables, style }, ['routes.ts']),
    ...inLayout(target, inLanguage([entry], style), style),
    ...renderRelayFiles(target, tables, { style, transports: ['http'], appModule: null, ...plan }),
  ];
}

/** A Nest service on TypeORM, with every part of the relay. */
export function renderAll(
  style: CodeStyle,
  transports: readonly RelayTransport[],
  tables = defaultTables,
  leaders = [],
) {
  const appModule = { file: 'source/ledger.module.ts', name: 'LedgerModule' };
  return renderService({}, { style, transports, tables, leaders, parts: relayParts, appModule });
}

/** A service that is no application of Nest, with every part that its relay can have. */
export function renderStandalone(
  stack: Pick<ServiceConfig, 'orm' | 'database'>,
  style: CodeStyle,
  transports: readonly RelayTransport[] = ['amqp'],
): NewFile[] {
  const parts = relayParts.filter((part) => part !== 'wake-up' || !/^m(?:ysql|ariadb)$/.test(stack.database ?? ''));
  return renderService(stack, { style, transports, parts });
}

/** The files of a pool that several packages share. */
export function renderSharedPool(stack: Pick<ServiceConfig, 'orm' | 'database'>, style: CodeStyle): NewFile[] {
  const target = { service: { ...service, ...stack }, tables: defaultTables, style };
  return renderWithImports(target, ['join-shared.ts', 'register-shared.ts']);
}
