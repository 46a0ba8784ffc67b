// Lets a scope add a message to its destination's backlog, and ask whether one exists. A backlog has the rows whose
// direct publish failed in an outage, and the rows that were queued after them to keep the order.
import { isOutageOfSend } from '../../brokers/classify-error.js';
import type { Delivery } from '../../message/delivery.js';
import type { Backlog } from '../../scope/sends/recovery-link.js';
import { markUnsent } from '../../store/recovery-rows.js';
import type { Handle } from '../../store/run.js';
import type { UnsentRow } from '../../store/shared/claimed-row.js';
import { writeNote } from '../../store/shared/row-notes.js';
import type { OutboxRow } from '../../store/shared/types.js';
import type { RecoveryLoop } from './loop.js';
import { canSend } from './routes.js';

const maxNameLength = 200;

export interface BacklogParts {
  readonly loop: RecoveryLoop;
  /** Recovery serves all requests, so it must not run in the context of one. */
  apart<T>(work: () => T): T;
  /** The default is the statement of the service's database. */
  markUnsent?(handle: Handle, rows: readonly UnsentRow[]): Promise<void>;
}

/** Whether recovery sends an event of this type if its direct publish fails. */
export function isRecovered(type: string, { host }: RecoveryLoop): boolean {
  const route = host.routes.get(type);
  return route !== undefined && canSend(route);
}

/** Returns the backlog for the rows of one message, or null if recovery does not run for them. */
export function findBacklog(rows: readonly OutboxRow[], parts: BacklogParts): Backlog | null {
  const { loop, apart } = parts;
  const recovered = loop.host.routes.get(rows[0]?.type ?? '');
  if (recovered === undefined || !rows.every(({ type }) => isRecovered(type, loop))) return null;
  const { route, way } = recovered;
  const noted = rows.map(({ id, type, delivery = '{}' }) => {
    const parsed = JSON.parse(delivery) as Partial<Delivery>;
    return { id, note: toNote(route.transport, parsed), names: [type, parsed.destination ?? '', parsed.name ?? ''] };
  });
  const notes = Array.from(new Set(noted.map(({ note }) => note)));
  if (notes.some((note) => loop.findLane(note)?.lacksClient === true)) return null;
  return {
    name: notes.join(),
    isOutage: (error) =>
      isOutageOfSend(
        'client' in way ? way.resender : undefined,
        error,
        noted.flatMap(({ names }) => names),
      ),
    isAhead() {
      const asked = notes.flatMap((note): Promise<boolean> | never[] => apart(() => loop.isAhead(note)) ?? []);
      return asked.length === 0 ? null : Promise.all(asked).then((answers) => answers.includes(true));
    },
    async add(handle, failure) {
      const { selection, graceMs } = loop.settings;
      // Such a row is due at once. Only one that has been tried shows that somebody works on the backlog.
      const retryInMs = -selection.dueAfterMs - (failure === null ? graceMs : 0);
      const waiting = noted.map(({ id, note }) => ({ id, reason: note, attempts: 0, retryInMs }));
      await (parts.markUnsent ?? markUnsent)(handle, waiting);
      for (const note of notes) apart(() => loop.onAdded(note, failure));
    },
    reportSilence(error) {
      for (const note of notes) loop.reports.waiting(note, error);
    },
    takeOutage() {
      const lane = notes.map((note) => loop.findLane(note)).find((each) => typeof each?.outage === 'string');
      const reason = lane?.outage ?? null;
      if (lane !== undefined) lane.outage = null;
      // A function of a package is called without `watchSend`, which throws this error.
      return reason === null || route.transport === 'call' ? null : new Error(reason);
    },
  };
}

/** Returns the `last_error` text that names a backlog. It is ASCII, so that a connection's character set cannot change it. */
function toNote(transport: string, { destination, server }: Partial<Delivery>): string {
  const place = server === undefined ? '' : ` ${server.address ?? ''}/${server.database}`;
  const name = `'${destination ?? ''}' on ${transport}${place}`;
  return writeNote({ kind: 'backlog', destination: name.replace(/[^ -~]/g, '?').slice(0, maxNameLength) });
}
