import type { ServiceConfig } from '../../src/core/config.js';
import type { NewFile } from '../../src/core/outcome.js';
import { defaultTables as tables } from '../../src/sql/tables.js';
import { defaultCodeStyle } from '../../src/outbox-code/node/code-style.js';
import { renderWithImports } from '../../src/outbox-code/node/place.js';
import { renderRelayFiles, type RelayPlan } from '../../src/outbox-code/node/relay-files.js';
import { service as ledger } from './render.js';

/** Outbox, inbox, relay and their checks, with the runtime in a folder of its own. */
export function renderApart(
  own: Partial<ServiceConfig>,
  { style = defaultCodeStyle, isJoined = false, ...plan }: Partial<RelayPlan> & { readonly isJoined?: boolean } = {},
): NewFile[] {
  const service = { ...ledger, runtime: 'source/outbox/runtime', ...own };
  const names = [
    'routes.ts',
    'check/main.ts',
    'check/explicit.ts',
    'check/outbox.ts',
    'check/inbox.ts',
    'outbox-event.ts',
    'register-database.ts',
    ...(isJoined ? ['join.ts', 'check/recovery.ts'] : []),
  ];
  const files = [
    ...renderWithImports({ service, tables, style }, names),
    ...renderRelayFiles(service, tables, {
      style,
      transports: ['http'],
      appModule: null,
      hasDelivery: true,
      hasCheck: true,
      ...plan,
    }),
  ];
  return [...new Map(files.map((file) => [file.file, file])).values()];
}
