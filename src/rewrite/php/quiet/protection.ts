/** Works out what a crash leaves of a handler's work, given where its quiet scopes commit. */
import type { Protection } from '../../../core/outcome.js';
import type { ScopePlan } from '../rules/plan-state.js';
import { isInside, isSameUnit, loopsAround, unitOf, type Step } from '../trace/steps.js';
import { isIn, repeats, sendsInPlace, type Commits } from './commits.js';
import { alwaysPrecedes, leadsTo, runsWith } from './order.js';
import type { Span } from './spans.js';

export interface Protected {
  readonly protection: Protection;
  /** Of `gap`, the calls in the way; of `last-write`, the first protected write. */
  readonly places: readonly Step[];
}

/** Returns the weakest protection of the publishes. */
export function findProtection(plan: ScopePlan, scopes: readonly Commits[], barriers: readonly Step[]): Protected {
  const sends = scopes.flatMap(({ spans, isTogether }) =>
    spans.filter((span) => !isTogether && sendsInPlace(plan, span)).map(({ publish }) => publish),
  );
  const all = plan.isJoined
    ? []
    : scopes.flatMap((scope) => scope.spans.map((span) => protectionOf(plan, scope, span, { barriers, sends })));
  const gaps = [
    ...all.flatMap(({ protection, places }) => (protection === 'gap' ? places : [])),
    ...barriers.filter((step) => scopes.some(({ region }) => isIn(region, step)) && precedesItsFlush(plan, step)),
  ];
  if (gaps.length > 0) return { protection: 'gap', places: gaps };
  return all.find(({ protection }) => protection === 'last-write') ?? { protection: 'all-writes', places: [] };
}

/** A callee's own message is stored and sent in its place, so one about an unflushed change stays ahead of it. */
function precedesItsFlush({ steps, isJoined }: ScopePlan, step: Step): boolean {
  if (isJoined || step.kind !== 'publish' || step.transactions.length > 0) return false;
  const last = steps.findLast((each) => (each.kind === 'change' || each.kind === 'flush') && leadsTo(each, step));
  return last?.kind === 'change' && steps.some((each) => each.kind === 'flush' && leadsTo(step, each));
}

function protectionOf(
  plan: ScopePlan,
  { region, obstacle }: Commits,
  span: Span,
  { barriers, sends }: { readonly barriers: readonly Step[]; readonly sends: readonly Step[] },
): Protected {
  const { publish, position, earlier, later } = span;
  if (position === 'between') return { protection: 'gap', places: [publish] };
  if (obstacle !== undefined && position !== 'inside') return { protection: 'gap', places: [obstacle] };
  const writes =
    position === 'ahead'
      ? later.filter((write) => isIn(region, write))
      : [...earlier, ...later.filter((write) => position === 'inside' && isSameUnit(write, publish))];
  const breaks = [...barriers, ...sends].filter(
    (step) =>
      step.kind !== 'exit' &&
      step.transactions.length === 0 &&
      leadsTo(step, publish) &&
      earlier.some((write) => leadsTo(write, step)),
  );
  const isFollowedByWrite = (step: Step): boolean =>
    writes.some(
      (write) =>
        write.index >= step.index &&
        isIn(region, write) &&
        (alwaysPrecedes(write, publish) || (isSameUnit(write, publish) && runsWith(write, publish))),
    );
  const gaps = [
    ...breaks.filter((step) => !isFollowedByWrite(step)),
    ...(sends.includes(publish) && repeats(span) ? [publish] : []),
  ];
  if (gaps.length > 0) return { protection: 'gap', places: gaps };
  const cuts = writes.filter((write) => beginsTransaction(span, writes, write));
  const from = Math.max(...[...breaks, ...cuts].map(({ index }) => index));
  const first = writes.find((write) => write.index >= from && isIn(region, write));
  const isWhole = breaks.length + cuts.length === 0 && writes.every((write) => isIn(region, write));
  return isWhole ? { protection: 'all-writes', places: [] } : { protection: 'last-write', places: [first ?? publish] };
}

/** Whether the run time commits another write of a span, or an earlier round of this one, before a write. */
function beginsTransaction({ publish }: Span, writes: readonly Step[], write: Step): boolean {
  const before = writes.filter((other) => leadsTo(other, write));
  if (before.some((other) => isSameUnit(other, write))) return false;
  return before.length > 0 || loopsAround(unitOf(write)).some((loop) => !isInside(publish, loop));
}
