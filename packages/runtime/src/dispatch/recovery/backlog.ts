// Lets a scope add a message to its destination's backlog, and ask whether one exists. A backlog has the rows whose
// direct publish failed in an outage, and the rows that were queued after them to keep the order.
import { createHash } from 'crypto';
import { isOutageOfSend } from '../../brokers/classify-error.js';
import { isFailedEntries } from '../../brokers/shared/failed-entries.js';
import type { Delivery } from '../../message/delivery.js';
import { findRecovery } from '../../core/sends/recovery-link.js';
import type { Backlog } from '../../core/sends/recovery-link.js';
import { markUnsent } from '../../store/recovery-rows.js';
import type { Handle } from '../../store/run.js';
import type { UnsentRow } from '../../store/shared/claimed-row.js';
import { writeNote } from '../../store/shared/row-notes.js';
import type { OutboxRow } from '../../store/shared/types.js';
import type { RecoveryLoop } from './loop.js';
import { describeJob } from './reports.js';
import { canSend } from './routes.js';
import type { RecoveredRoute } from './routes.js';

/** MySQL's poll groups rows by the first 250 characters of their notes. */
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
    return {
      id,
      note: toNote(recovered, parsed),
      job: describeJob(route.transport, parsed),
      names: [type, parsed.destination ?? '', parsed.name ?? ''],
    };
  });
  const notes = Array.from(new Set(noted.map(({ note }) => note)));
  if (notes.some((note) => loop.findLane(note)?.lacksClient === true)) return null;
  const put = (handle: Handle, own: typeof noted, retryInMs: number): Promise<void> => {
    for (const { note, job } of own) loop.reports.noteJob(note, job);
    return (parts.markUnsent ?? markUnsent)(
      handle,
      own.map(({ id, note }) => ({ id, reason: note, attempts: 0, retryInMs })),
    );
  };
  const name = notes.join();
  return {
    name,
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
      const error = failure?.error;
      const sent = noted.filter((_, at) => isFailedEntries(error) && error.sentPositions.includes(at));
      const waiting = noted.filter((each) => !sent.includes(each));
      if (sent.length > 0)
        await findRecovery()?.closeRows?.(
          handle,
          sent.map(({ id }) => id),
        );
      await put(handle, waiting, retryInMs);
      for (const note of new Set(waiting.map((each) => each.note))) apart(() => loop.onAdded(note, failure));
    },
    watchAnswer(onLost) {
      const onSilent = (): void => {
        for (const { job } of noted) loop.reports.noteJob(route.type, job);
        loop.reports.waiting(route.type, 'its client has not answered');
      };
      return loop.unanswered.watch(name, { onSilent, onLost });
    },
    onSent() {
      loop.publishedAt.set(route.type, loop.host.clock.now());
      loop.unanswered.onSent(name);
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
function toNote(
  { route, way }: RecoveredRoute,
  { destination = '', server, region, project }: Partial<Delivery>,
): string {
  const { transport, connection } = route;
  const parts = [server?.address ?? '', server?.database ?? server?.virtualHost ?? []];
  const place = region ?? project ?? parts.flat().join('/');
  // Two clients with one destination may lead to different brokers, of which only one is down.
  const client = 'client' in way && way.client !== transport ? way.client : connection;
  const name = [`'${destination}' on ${transport}`, place, client && `via ${client}`].filter(Boolean).join(' ');
  return writeNote({ kind: 'backlog', destination: shorten(name).replace(/[^ -~]/g, '?') });
}

function shorten(name: string): string {
  if (name.length <= maxNameLength) return name;
  return `${name.slice(0, maxNameLength - 12)}... ${createHash('sha256').update(name).digest('hex').slice(0, 8)}`;
}
