import type { ServiceConfig } from '../core/config.js';
import {
  busLabel,
  findEventName,
  isForOutbox,
  isNotification,
  isStorable,
  type Entry,
  type Finding,
  type FindingKind,
  type Handler,
  type PartialCommit,
  type SafePublish,
  type Stage,
  type Subscriber,
} from '../core/finding.js';
import type { Protection } from '../core/outcome.js';
import { isWithin } from '../core/place.js';
import { weakestOf } from '../core/protection.js';
import type { ScanResult } from '../core/report.js';
import { rankOf } from '../core/stake.js';
import { handlerSubject, labelOf } from '../core/subject.js';
import { serviceOf } from '../workspace/services.js';
import { staysAheadOfWrite } from '../rewrite/engine/stage-guard.js';
import { distinctEvents, nameEvent, type NamedEvent } from './named-events.js';
import { subscribersOf } from './subscriptions.js';

/** A handler on its way, as the code shows it. */
export interface HandlerState {
  readonly file: string;
  readonly line: number;
  readonly name: string;
  /** What its maintainer would call it, where that is not `name`. */
  readonly title?: string | undefined;
  readonly entry: Entry;
  /** Name of its service; empty where it belongs to none. */
  readonly service: string;
  /** The earliest stage of its publishes. */
  readonly stage: Stage;
  /** Null once nothing is published besides the outbox. */
  readonly kind: FindingKind | null;
  /** Names of its events, in the order of the code. */
  readonly events: readonly string[];
  /** The same, with one entry for each job name. */
  readonly namedEvents: readonly NamedEvent[];
  readonly subscribers: readonly Subscriber[];
  /** The types under which it stores events. They select its routes. */
  readonly storedTypes: readonly string[];
  /** Whether it waits for every publish. */
  readonly awaited: boolean;
  readonly findings: readonly Finding[];
  /** How its scopes can commit a write without its event. */
  readonly partialCommits: readonly PartialCommit[];
  /** The weakest of its scopes of one write. */
  readonly protection: Protection | undefined;
  /** How it is named on the command line. */
  readonly subject: string;
  /** How people call it: its name, with the file where the name is not enough. */
  readonly label: string;
}

/** Every handler with a dual write or an outbox, most painful first. The order does not depend on the stage, so that a plan keeps its order. */
export function handlersOf(result: ScanResult, services: readonly ServiceConfig[]): readonly HandlerState[] {
  const groups = new Map<string, Group>();
  for (const finding of result.findings.filter(isStorable)) groupOf(groups, finding.handler).findings.push(finding);
  for (const publish of result.safe) {
    if (publish.reason === 'outbox-store' && publish.handler !== null)
      groupOf(groups, publish.handler).stores.push(publish);
  }
  return toStates(groups, result, services);
}

/** The handlers that queue notifications, with only those findings. They have no stages to go through, but a baseline counts them. */
export function mailHandlersOf(result: ScanResult, services: readonly ServiceConfig[]): readonly HandlerState[] {
  const groups = new Map<string, Group>();
  for (const finding of result.findings.filter((each) => isForOutbox(each) && isNotification(each.publish)))
    groupOf(groups, finding.handler).findings.push(finding);
  return toStates(groups, result, services);
}

function toStates(
  groups: ReadonlyMap<string, Group>,
  result: ScanResult,
  services: readonly ServiceConfig[],
): readonly HandlerState[] {
  const all = [...groups.values()];
  const named = all.map(({ handler }) => handler);
  return all.map((group) => toState(group, { result, services, named })).sort(byPain);
}

/** Returns the subscribers that the scan links to the events that a service stores by now. */
export function subscribersOfStored(handlers: readonly HandlerState[], service: string): readonly Subscriber[] {
  const storing = handlers.filter((handler) => handler.service === service && handler.stage !== 'legacy');
  return [...new Set(storing.flatMap(({ subscribers }) => subscribers))];
}

/** Name of the event that a finding is about, as its subscribers and the outbox know it. Failing that, where it goes. */
export function eventOf({ publish }: Finding): string {
  const { exchange } = publish.route;
  return findEventName(publish) ?? (exchange ? `a message to ${exchange}` : `a message through ${busLabel(publish)}`);
}

/** Whether bindings of the broker decide who gets the event. */
export function goesToExchange({ publish }: Finding): boolean {
  return publish.route.transport === 'amqp' && publish.route.exchange !== null;
}

interface Group {
  readonly handler: Handler;
  readonly findings: Finding[];
  readonly stores: SafePublish[];
}

function groupOf(groups: Map<string, Group>, handler: Handler): Group {
  const key = `${handler.file}:${handler.span.start}`;
  const known = groups.get(key);
  if (known !== undefined) return known;
  const group: Group = { handler, findings: [], stores: [] };
  groups.set(key, group);
  return group;
}

interface Surroundings {
  readonly result: ScanResult;
  readonly services: readonly ServiceConfig[];
  /** Every handler there is. */
  readonly named: readonly Handler[];
}

function toState({ handler, findings, stores }: Group, { result, services, named }: Surroundings): HandlerState {
  const { file, line, name, entry } = handler;
  const title = titleOfAll(findings) ?? handler.title;
  const stored = stores.flatMap(({ destination }) => (destination === null ? [] : [destination]));
  const events = [...new Set([...findings.map(eventOf), ...stored])];
  const sent = [
    ...findings.map((finding) => ({
      names: [eventOf(finding), finding.publish.destination],
      goesToExchange: goesToExchange(finding),
      jobs: finding.publish.jobs,
    })),
    // The scan may list a job under another type of its scope.
    ...stores.map(({ jobs }) => ({ names: stored, goesToExchange: false, jobs })),
  ];
  const reached = new Set(sent.flatMap((event) => subscribersOf(event, result.subscribers)));
  return {
    file,
    line,
    name,
    title,
    entry,
    events,
    namedEvents: distinctEvents([
      ...findings.flatMap((finding) => nameEvent(eventOf(finding), finding.publish.jobs)),
      // With several types, the scan does not tell to which of them a stored job belongs.
      ...stores.flatMap(({ destination, jobs }) =>
        destination === null ? [] : nameEvent(destination, new Set(stored).size === 1 ? jobs : undefined),
      ),
    ]),
    findings,
    storedTypes: (result.stored ?? [])
      .filter(({ callers }) => callers.some((caller) => isWithin(caller, handler.span)))
      .flatMap(({ type }) => type ?? []),
    service: serviceOf(services, file)?.name ?? '',
    stage: stageOf(findings),
    partialCommits: [...new Set([...findings, ...stores].flatMap(({ partialCommits = [] }) => partialCommits))],
    protection: weakestOf([...findings, ...stores].map(({ protection }) => protection)),
    kind: kindOf(findings),
    subscribers: result.subscribers.filter((subscriber) => reached.has(subscriber)),
    awaited: findings.every(({ publish }) => publish.awaited),
    subject: handlerSubject(handler, findings[0]?.id ?? null, named),
    label: labelOf({ ...handler, title }, named),
  };
}

/** The inner functions of a factory are rewritten together, so its title names them all. */
function titleOfAll(findings: readonly Finding[]): string | undefined {
  const titles = new Set(findings.map(({ handler }) => handler.title ?? handler.name));
  return titles.size > 1 ? [...titles].join(', ') : undefined;
}

function stageOf(findings: readonly Finding[]): Stage {
  if (findings.every(({ stage }) => stage === 'outbox-only')) return 'outbox-only';
  const legacy = findings.filter(({ stage }) => stage === 'legacy');
  // A rewrite leaves a publish that precedes its write as it is.
  return legacy.length < findings.length && legacy.every(staysAheadOfWrite) ? 'dual-publish' : 'legacy';
}

function kindOf(findings: readonly Finding[]): FindingKind | null {
  if (findings.length === 0) return null;
  return findings.some(({ kind }) => kind === 'lost-event') ? 'lost-event' : 'phantom-event';
}

/** After the stakes: a lost event is noticed by nobody; people and other services wait for http and subscribers; more subscribers, more harm. */
function byPain(a: HandlerState, b: HandlerState): number {
  return (
    rankOf(a.findings) - rankOf(b.findings) ||
    kindRank(a) - kindRank(b) ||
    entryRank(a) - entryRank(b) ||
    b.subscribers.length - a.subscribers.length ||
    Number(a.awaited) - Number(b.awaited) ||
    compare(a.file, b.file) ||
    compare(a.name, b.name)
  );
}

function kindRank({ kind }: HandlerState): number {
  return kind === 'phantom-event' ? 1 : 0;
}

function entryRank({ entry }: HandlerState): number {
  return { http: 0, subscriber: 0, command: 1, cron: 2, unknown: 3 }[entry];
}

function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
