import { bearsCopies, type FindingKind, type Stage, type Subscriber } from '../core/finding.js';
import { invocation, shellWord } from '../core/invocation.js';
import type { Protection } from '../core/outcome.js';
import type { NextCommand, Overview, ServiceRow } from '../core/overview.js';
import { isLeftOut } from '../core/stake.js';
import { eventMapOf } from './event-map.js';
import type { ProjectFacts } from './facts.js';
import type { HandlerState } from './handlers.js';
import { isOpen, listLeftOut } from './left-out.js';
import { countMails } from './mails.js';
import { findActualProtection } from './measured.js';
import { nextSteps, type Progress } from './next.js';

/** `mapSize`: the most handlers, and the most events, that the map may have. */
export function overviewOf(progress: Progress, mapSize: number): Overview {
  const { facts } = progress;
  return {
    risks: risksOf(facts),
    services: rowsOf(facts),
    map: eventMapOf(facts, mapSize),
    next: nextCommands(progress).slice(0, 3),
  };
}

function risksOf(facts: ProjectFacts): readonly string[] {
  const { handlers, mails } = facts;
  // A handler with both kinds of finding counts twice, as in the scan's summary.
  const countOf = (wanted: FindingKind): number =>
    handlers.filter(({ findings }) =>
      findings.some((each) => each.kind === wanted && each.stage === 'legacy' && !isLeftOut(each)),
    ).length;
  const countWith = (wanted: Protection): number =>
    handlers.filter((handler) => handler.stage !== 'legacy' && findActualProtection(handler, facts) === wanted).length;
  const countLeft = (wanted: string): number => listLeftOut(handlers).filter(({ cause }) => cause === wanted).length;
  const affected = new Set(handlers.flatMap(({ subscribers }) => subscribers));
  const open = [...affected].filter((subscriber) => !bearsCopies(subscriber)).length;
  const risks: readonly (readonly [number, string, string])[] = [
    [countOf('lost-event'), 'handler', 'can lose an event in a crash after the commit.'],
    [countWith('gap'), 'rewritten handler', 'can still lose an event in a gap after the commit.'],
    [countWith('conditional'), 'rewritten handler', 'can still lose an event in the runs that have a gap.'],
    [countOf('phantom-event'), 'handler', 'can announce a change that is then rolled back.'],
    [countLeft('not-kept'), 'handler', 'can lose only messages that the broker would not keep either.'],
    [countLeft('ignored'), 'handler', 'can go on writing and publishing apart, as a comment says.'],
    [open, 'subscriber', 'would process a duplicate as a new message; an inbox prevents that.'],
  ];
  const sentences = risks
    .filter(([count]) => count > 0)
    .map(([count, noun, risk]) => `${count} ${noun}${count === 1 ? '' : 's'} ${risk}`);
  if (sentences.length + mails.length > 0) return [...sentences, ...countMails(mails)];
  return [
    handlers.length === 0 ? 'The scan found no handler to migrate.' : 'Every handler stores its events in the outbox.',
  ];
}

function rowsOf({ services, handlers, externalSubscribers }: ProjectFacts): readonly ServiceRow[] {
  const own = services.map((service) => toRow(service.config.name, service.handlers, service.subscribers));
  const homeless = toRow(
    '(no service)',
    handlers.filter(({ service }) => service === ''),
    [],
  );
  const external = [...Map.groupBy(externalSubscribers, ({ scanFile = '' }) => scanFile)].map(([file, subscribers]) =>
    toRow(`${file} (external)`, null, subscribers),
  );
  return [...[...own, homeless].sort((a, b) => (b.stages?.legacy ?? 0) - (a.stages?.legacy ?? 0)), ...external].filter(
    ({ stages, subscribers }) => subscribers > 0 || Object.values(stages ?? {}).some((count) => count > 0),
  );
}

function toRow(name: string, handlers: readonly HandlerState[] | null, subscribers: readonly Subscriber[]): ServiceRow {
  const at = (stage: Stage): number => handlers?.filter((handler) => handler.stage === stage).length ?? 0;
  return {
    name,
    stages: handlers && { legacy: at('legacy'), 'dual-publish': at('dual-publish'), 'outbox-only': at('outbox-only') },
    subscribers: subscribers.length,
    ready: subscribers.filter(bearsCopies).length,
  };
}

/** One command for each step that can be taken now, then the steps' other targets. */
function nextCommands(progress: Progress): readonly NextCommand[] {
  const steps = nextSteps(progress).map(({ id, title, targets }) => {
    const commands = targets.map(({ args }) =>
      toCommand(targets[0].isOptional === true ? `${title} (optional)` : title, args),
    );
    return {
      first: [...commands.slice(0, 1), ...(id === 'outbox-table' ? firstRewrite(progress, targets[0].name) : [])],
      rest: commands.slice(1),
    };
  });
  return [...steps.flatMap(({ first }) => first), ...steps.flatMap(({ rest }) => rest)];
}

/** The rewrite that a service's outbox table makes possible. */
function firstRewrite({ facts, canRewrite }: Progress, service: string): readonly NextCommand[] {
  const handler = facts.handlers.find((each) => each.service === service && isOpen(each) && canRewrite(each));
  if (handler === undefined) return [];
  return [
    toCommand("Move the service's first handler to dual-publish", [
      'rewrite',
      handler.subject,
      '--to',
      'dual-publish',
      '--write',
    ]),
  ];
}

/** Each step commits its changes, because the next one needs a clean work tree. */
function toCommand(title: string, args: readonly string[]): NextCommand {
  const committing = args.map((arg) => (arg === '--write' ? '--commit' : arg));
  const needsCommit = !committing.includes('--commit');
  return { title, command: [invocation, ...committing.map(shellWord), ...(needsCommit ? ['--commit'] : [])].join(' ') };
}
