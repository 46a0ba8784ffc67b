import type { ServiceConfig, TablesConfig } from '../../core/config.js';
import type { LiveTable } from '../../sql/live.js';
import type { Dialect, TableRole } from '../../sql/tables.js';
import type { Workspace } from '../../workspace/workspace.js';
import { playHistory } from './check.js';
import { historiesOf } from './histories.js';

/** A table as migrations leave it. */
export type PlayedTable =
  | { readonly kind: 'known'; readonly table: LiveTable }
  | { readonly kind: 'unknown'; readonly why: string }
  /** They drop it again. */
  | { readonly kind: 'gone' };

export interface Wanted {
  readonly tables: TablesConfig;
  readonly role: TableRole;
  readonly dialect: Dialect;
  readonly services: readonly ServiceConfig[];
  /** A migration that makes the table: it tells which of the project's databases is meant. */
  readonly maker: string;
}

/** Plays the migrations of one database as text, and answers what the table is like after them. */
export function playedTable(workspace: Workspace, { tables, role, dialect, services, maker }: Wanted): PlayedTable {
  const history = historiesOf(workspace, tables, services).find(({ files }) =>
    files.some(({ file }) => file === maker),
  );
  return history === undefined
    ? { kind: 'unknown', why: 'it is not read' }
    : playHistory(workspace, { ...history, dialect }, tables).left[role];
}
