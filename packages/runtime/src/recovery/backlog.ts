// The backlog of a destination: the rows whose send failed in an outage, and those that were stored behind them.
import { performance } from 'perf_hooks';
import type { Delivery } from '../delivery.js';
import type { Handle } from '../run.js';
import { backlogNote } from '../send-notes.js';
import type { OutboxRow } from '../types.js';
import type { Backlog } from '../under-way.js';
import { isOutageOfSend } from './faults.js';
import type { Settings } from './options.js';
import { canSend, recoveredRoutes } from './routes.js';
import type { RecoveredRoute } from './routes.js';
import { hasBacklog, postponeRows } from './rows.js';
import type { Obstacle } from './types.js';

/** What a backlog needs of the process's recovery. */
export interface Recoverer {
  readonly settings: Settings;
  /** False if the rows are left to other processes. */
  readonly isPolling: boolean;
  wake(): void;
}

/** By type: what stopped this process's last batch, and until when that counts. Another process may have sent its rows since. */
export const obstacles = new Map<string, Obstacle & { readonly until: number }>();

function findObstacle(type: string): Obstacle | undefined {
  const obstacle = obstacles.get(type);
  return obstacle !== undefined && performance.now() < obstacle.until ? obstacle : undefined;
}

const maxNameLength = 200;

/** Whether an event of this type follows if its send fails. */
export function isRecovered(type: string): boolean {
  const route = recoveredRoutes.get(type);
  return route !== undefined && canSend(route) && findObstacle(type)?.isOutage !== false;
}

/** Returns the backlog for the rows of one message, or null if recovery does not run for them. */
export function findBacklog(rows: readonly OutboxRow[], { settings, isPolling, wake }: Recoverer): Backlog | null {
  const route = recoveredRoutes.get(rows[0]?.type ?? '');
  if (route === undefined || !rows.every(({ type }) => isRecovered(type))) return null;
  const noted = rows.map((row) => ({ id: row.id, note: toNote(route, row) }));
  const notes = Array.from(new Set(noted.map(({ note }) => note)));
  const { graceMs } = settings;
  return {
    name: notes.join(),
    isOutage: (error) => isOutage(route, error),
    async hasRows(handle: Handle): Promise<boolean> {
      for (const note of notes) if (await hasBacklog(handle, note, 2 * graceMs)) return true;
      return false;
    },
    add(handle, hasFailed) {
      // Such a row is due at once. It holds others back for one grace period, which each attempt renews.
      const delayMs = hasFailed || isPolling ? -graceMs : -2 * graceMs;
      return postponeRows(
        handle,
        noted.map((row) => ({ ...row, status: 'pending' as const, attempts: 0, delayMs })),
      );
    },
    wake,
    takeOutage() {
      const obstacle = findObstacle(route.route.type);
      obstacles.delete(route.route.type);
      // A function of a package is called without `watchSend`, which throws this error.
      return obstacle === undefined || route.route.transport === 'call' ? null : new Error(obstacle.reason);
    },
  };
}

/** False if the broker has rejected this very message. */
export function isOutage({ way }: RecoveredRoute, error: unknown): boolean {
  return isOutageOfSend('client' in way ? way.resender : undefined, error, []);
}

/** It has only ASCII, so that a connection's character set cannot change it. */
function toNote({ route }: RecoveredRoute, row: OutboxRow): string {
  const { destination, server } = JSON.parse(row.delivery ?? '{}') as Partial<Delivery>;
  const place = server === undefined ? '' : ` ${server.address ?? ''}/${server.database}`;
  const name = `'${destination ?? ''}' on ${route.transport}${place}`;
  return `${backlogNote} ${name.replace(/[^ -~]/g, '?').slice(0, maxNameLength)}`;
}
