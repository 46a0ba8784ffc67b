// What a Node service gets with each of its two tables.
import type { ServiceConfig } from '../../core/config.js';
import type { TableRole } from '../../sql/tables.js';
import { isExported } from '../../workspace/entry.js';
import type { Layout } from '../../workspace/layout.js';
import type { Workspace } from '../../workspace/workspace.js';
import type { Exported } from './entry.js';

export interface TableWishes {
  /** Whether the functions of the explicit form are written before a rewrite needs them. */
  readonly isManual?: boolean;
  /** Whether the pool is registered and not joined. A scope then comes only with a rewrite that needs one. */
  readonly isHookless?: boolean;
}

export const capturedExports: Readonly<Record<TableRole, readonly Exported[]>> = {
  outbox: [
    { stem: 'scope', names: ['afterCommit', 'commitSoFar', 'waitFor', 'withOutbox'] },
    { stem: 'capture', names: ['capture', 'captureCall', 'sendAs'] },
  ],
  inbox: [{ stem: 'with-inbox', names: ['withInbox'] }],
};

const hooklessExports: readonly Exported[] = [
  { stem: 'capture', names: ['capture', 'captureCall', 'sendAs'] },
  { stem: 'outbox-event', names: ['outboxEvent', 'transaction'] },
];

const claimExport: Exported = { stem: 'skip-duplicates', names: ['skipDuplicates'] };

export const explicitExports: Readonly<Record<TableRole, readonly Exported[]>> = {
  outbox: [
    { stem: 'store', names: ['store', 'storeAll'] },
    { stem: 'integration-event', names: ['integrationEvent'] },
    { stem: 'legacy-send', names: ['noteSend'] },
  ],
  inbox: [{ stem: 'inbox', names: ['isFirstDelivery'] }],
};

const mainFunctions = {
  outbox: ['withOutbox', 'outboxEvent', 'store'],
  inbox: ['withInbox', 'isFirstDelivery'],
} as const;

/** Returns what the set-up of a table adds to the entry. */
export function tableExports(
  service: ServiceConfig,
  role: TableRole,
  { isManual = false, isHookless = false }: TableWishes = {},
): readonly Exported[] {
  const isExplicit = service.form === 'explicit' && !isHookless;
  const isCaptured = role === 'outbox' || !isExplicit;
  const byHand = [...explicitExports[role], { stem: 'database', names: ['inTransaction'] }];
  const enlist = isManual && isCaptured ? [{ stem: 'enlist', names: ['enlist'] }] : [];
  return [
    ...(isCaptured ? (isHookless && role === 'outbox' && !isManual ? hooklessExports : capturedExports[role]) : []),
    ...(isCaptured && role === 'inbox' && service.database !== 'sqlite' ? [claimExport] : []),
    ...enlist,
    ...(isManual || isExplicit || !isCaptured ? byHand : []),
  ];
}

/** Whether `migration` has written the code of a table. */
export function hasTableCode(workspace: Pick<Workspace, 'read'>, service: Layout, role: TableRole): boolean {
  return mainFunctions[role].some((name) => isExported(workspace, service, name));
}

/** Says, without a full stop, that a service lacks the code of a table. */
export function missingTableCode({ outbox }: Layout, role: TableRole): string {
  return `'${outbox}' has no ${role} code yet`;
}
