import { exitCode, type ExitCode } from '../../core/exit-code.js';
import { printable } from '../../report/text.js';
import type { Operations } from '../../ops/operations.js';
import {
  compareParity,
  type ConsumerParity,
  type Sighting,
  type StoredEvent,
  type TypeParity,
} from '../../ops/parity.js';
import { resolveServices } from '../../workspace/services.js';
import { withOperations } from '../database.js';
import { analyseProject } from '../analyse.js';
import { projectFacts } from '../facts.js';
import { withoutSubscriberFiles } from '../subscribers.js';
import type { OpsRun } from './index.js';
import { readTypesForRelay } from './types-for-relay.js';

const usual = { days: 7, limit: 100_000 } as const;

/** `ops parity`: whether each event reached each consumer by both paths, the legacy publish and the relay. It is what `outbox-only` rests on. */
export async function runParity(run: OpsRun): Promise<ExitCode> {
  const {
    context: { out },
    options,
    database,
  } = run;
  const window = { days: options.days ?? usual.days, type: options.type ?? null, limit: options.limit ?? usual.limit };
  const { until, events, isCapped } = await (await database.outbox()).readEvents(window);
  const { sightings, inboxes } = await readInboxes(run, events);
  const relayed = await typesWithOnePath(run);
  const types = compareParity(events, sightings).map((parity) => ({
    ...parity,
    paths: relayed.includes(parity.type) ? 1 : 2,
  }));
  if (options.format === 'json') {
    out.print(JSON.stringify({ action: 'parity', until, isCapped, inboxes, types }, null, 2));
  } else {
    out.print(types.length === 0 ? `No events in the last ${window.days} days.` : types.flatMap(typeLines).join('\n'));
    out.note(
      `Looked at up to ${until}, in ${inboxes.length === 0 ? 'no inbox: none is there' : `the inbox of ${inboxes.map((address) => `'${address}'`).join(', ')}`}; '--inbox-db <url>' names more.`,
    );
    if (isCapped) out.note(`Only the newest ${window.limit} are looked at; '--limit <n>' compares more.`);
    if (types.some(({ paths, consumers }) => paths === 2 && consumers.some(({ once }) => once > 0)))
      out.note('An event that came once was lost on one of the two paths; the inbox does not know on which.');
  }
  // Nothing to look at proves nothing.
  return types.length > 0 && types.every(isWhole) ? exitCode.ok : exitCode.findings;
}

/**
 * Subscribers may have databases of their own: those that are named, else those of the services whose variable is set. Not these
 * where the outbox was named: the variables may be of another environment.
 */
async function readInboxes(
  { context, options, database: own, tables }: OpsRun,
  events: readonly StoredEvent[],
): Promise<{ readonly sightings: readonly Sighting[]; readonly inboxes: readonly string[] }> {
  const sightings: Sighting[] = [];
  const inboxes: string[] = [];
  const read = async (database: Operations): Promise<void> => {
    if (inboxes.includes(database.address) || !(await database.has('inbox'))) return;
    inboxes.push(database.address);
    sightings.push(...(await (await database.inbox()).readSightings(events)));
  };
  await read(own);
  const ofServices = options.db === undefined ? resolveServices(context.workspace, context.config) : [];
  const targets =
    options.inboxDb?.map((url) => ({ url, service: null })) ??
    ofServices.map((service) => ({ url: process.env[service.databaseUrlEnv] ?? '', service }));
  for (const target of targets) if (target.url !== '') await withOperations(context, { ...target, tables }, read);
  return { sightings, inboxes };
}

/** By how many paths its events come: one where the code only stores them. */
type ExpectedParity = TypeParity & { readonly paths: number };

function isWhole({ pending, failed, consumers, paths }: ExpectedParity): boolean {
  return (
    pending + failed === 0 &&
    consumers.length > 0 &&
    consumers.every(({ once, never }) => never === 0 && (once === 0 || paths === 1))
  );
}

function typeLines({
  type,
  since,
  stored,
  sent,
  pending,
  failed,
  consumers,
  paths,
}: ExpectedParity): readonly string[] {
  const waiting = [pending === 0 ? '' : `, ${pending} pending`, failed === 0 ? '' : `, ${failed} failed`].join('');
  return [
    `${printable(type)}  ${stored} stored since ${since}, ${sent} sent${waiting}`,
    ...(consumers.length === 0
      ? ['  no inbox has received it']
      : consumers.map(paths === 1 ? relayedLine : consumerLine)),
  ];
}

function consumerLine({ consumer, since, twice, once, never }: ConsumerParity): string {
  const missing = [once === 0 ? '' : `, ${once} by one only`, never === 0 ? '' : `, ${never} by neither`].join('');
  return `  ${printable(consumer)}  ${twice} came by both paths${missing}, since ${since}`;
}

function relayedLine({ consumer, since, twice, once, never }: ConsumerParity): string {
  return `  ${printable(consumer)}  ${twice + once} came by the relay, the only path${never === 0 ? '' : `, ${never} did not`}, since ${since}`;
}

/** Returns the types that only the relay delivers; none if the service is not known. */
async function typesWithOnePath(run: OpsRun): Promise<readonly string[]> {
  if (run.service === '') return [];
  const context = withoutSubscriberFiles(run.context);
  return readTypesForRelay(run, projectFacts(context, await analyseProject(context)));
}
