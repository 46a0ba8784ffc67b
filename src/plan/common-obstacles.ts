/** Finds the one obstacle that keeps most handlers of a service from being rewritten or protected. */
import type { ServiceConfig } from '../core/config.js';
import type { Finding } from '../core/finding.js';
import { isLeftOut } from '../core/stake.js';
import { serviceOf } from '../workspace/services.js';
import type { RewriteVerdict } from './checklist.js';

const MIN_HANDLERS = 3;

type Handler = readonly Finding[];

/** Returns the handlers of each service that has enough of them to have a common obstacle. */
export function groupOpenHandlers(
  services: readonly ServiceConfig[],
  findings: readonly Finding[],
): readonly (readonly [string, readonly Handler[]])[] {
  const open = findings.filter(
    (each) => each.stage === 'legacy' && each.publish.transport !== 'in-process' && !isLeftOut(each),
  );
  const handlers = [...Map.groupBy(open, ({ handler }) => `${handler.file}:${handler.span.start}`).values()];
  const byService = Map.groupBy(handlers, ([first]) => serviceOf(services, first?.handler.file ?? '')?.name ?? '');
  return [...byService].filter(([name, own]) => name !== '' && own.length >= MIN_HANDLERS);
}

/** Returns a sentence for each such service. All of its handlers are planned only if two of three samples agree. */
export function describeCommonObstacles(
  services: ReturnType<typeof groupOpenHandlers>,
  rewriteOf: (finding: Finding) => RewriteVerdict,
): readonly string[] {
  const listObstacles = ([first]: Handler): readonly string[] => (first ? readObstacles(rewriteOf(first)) : []);
  return services.flatMap(([name, handlers]) => {
    const [first = [], middle = [], last = []] = [0, handlers.length >> 1, -1].map((at) => handlers.at(at));
    const sampled = [first, middle].flatMap(listObstacles);
    if (sampled.length === 0 || findMostCommon([...sampled, ...listObstacles(last)]).length < 2) return [];
    const common = findMostCommon(handlers.flatMap(listObstacles));
    if (common.length * 2 <= handlers.length) return [];
    return `One obstacle blocks ${common.length} of the ${handlers.length} handlers of '${name}'. ${common[0] ?? ''}`;
  });
}

/** Returns each refusal once, or else what forces the write to commit before its event is stored. */
function readObstacles({ reasons, questions = [] }: RewriteVerdict): readonly string[] {
  const refusals = reasons.filter(({ code }) => code !== 'no-outbox').map(({ message }) => message);
  const causes = questions
    .filter(({ id }) => id.startsWith('gap:'))
    .map(({ text }) => text.replace(/ Keep that gap\?$/, " 'outboxify explain gap' shows the ways to close that gap."));
  return [...Map.groupBy(refusals.length > 0 ? refusals : causes, toKey).values()].flatMap((same) => same.slice(0, 1));
}

function findMostCommon(obstacles: readonly string[]): readonly string[] {
  return [...Map.groupBy(obstacles, toKey).values()].reduce(
    (most, each) => (each.length > most.length ? each : most),
    [],
  );
}

/** Two messages name one obstacle if they differ only in their places, or in the table that a handler writes. */
function toKey(message: string): string {
  return message.replace(/\([^()]*:\d+\)|(?<= that writes )\S+/g, '');
}
