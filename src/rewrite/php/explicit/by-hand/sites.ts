/** Pairs the dispatches of a handler with their writes, for its task. */
import type { Finding } from '../../../../core/finding.js';
import { isSameSpan } from '../../../../core/place.js';
import type { PhpNode } from '../../../../frontends/php/syntax.js';
import type { Quote } from '../../../engine/hand-task.js';
import { ancestorsOf, cite, contains, isLoop, spanOf, type Located } from '../../reading/source/nodes.js';
import { anchorOf } from '../../reading/trace/regions.js';
import { catchAround, feedsPublish, publishesAmong, rootOf, type TraceStep } from '../../reading/trace/steps.js';
import type { ScopePlan } from '../../rules/plan-state.js';
import { findBarriers, findRowWrites } from '../../rules/barriers.js';
import { leadsTo } from '../../rules/order.js';
import { listConditions } from './last-commit.js';
import { findObstacleIn, type Obstacle } from './work.js';

export interface TaskDispatch {
  readonly finding: Finding;
  readonly publish: TraceStep;
}

/** A write, and the messages that have to commit with it. */
export interface TaskSite {
  /** Undefined if the handler leaves the flush to others. */
  readonly write: TraceStep | undefined;
  readonly dispatches: readonly TaskDispatch[];
  /** The steps after the write and before a dispatch that others can notice, such as an HTTP call. */
  readonly work: readonly TraceStep[];
}

export interface TaskSubject {
  readonly plan: ScopePlan;
  readonly handler: Located;
  readonly sites: readonly TaskSite[];
  readonly quote: Quote;
}

export function readSites(plan: ScopePlan, handler: Located): readonly TaskSite[] {
  const dispatches = plan.findings.flatMap((finding): TaskDispatch | [] => {
    const call = anchorOf(plan.code, handler, finding.publish);
    const below = publishesAmong(plan.steps).filter((step) => rootOf(step).node === call);
    const publish = below.find((step) => isSameSpan(spanOf(step), finding.publish.span)) ?? below[0];
    return publish === undefined ? [] : { finding, publish };
  });
  const writes = findRowWrites(plan.steps);
  const findWrite = ({ publish }: TaskDispatch): TraceStep | undefined => {
    const isChange = (step: TraceStep): boolean => step.kind === 'change' && !feedsPublish(step, publish);
    const last = plan.steps.findLast((step) => (step.kind === 'flush' || isChange(step)) && leadsTo(step, publish));
    const next = writes.find((step) => step.kind === 'flush' && leadsTo(publish, step));
    if (last?.kind === 'change' && next !== undefined) return next;
    const earlier = writes.filter((step) => leadsTo(step, publish));
    const own = earlier.filter((step) => rootOf(step).node !== rootOf(publish).node);
    const usual = own.filter((step) => catchAround(step)?.node === catchAround(publish)?.node);
    return usual.at(-1) ?? own.at(-1) ?? earlier.at(-1) ?? writes.find((step) => leadsTo(publish, step));
  };
  const publishes = dispatches.map(({ publish }) => publish);
  const barriers = findBarriers(plan, publishes).filter(({ index }) => Number.isInteger(index));
  const sorted = dispatches.toSorted((a, b) => a.publish.index - b.publish.index);
  return [...Map.groupBy(sorted, findWrite)].map(([write, own]) => {
    const isBetween = (step: TraceStep): boolean =>
      write !== undefined && leadsTo(write, step) && own.some(({ publish }) => leadsTo(step, publish));
    return { write, dispatches: own, work: barriers.filter(isBetween) };
  });
}

/** Returns the statements between a write and its dispatches that no patch may leave there, each with the reason. */
export function listBlockedWork(
  { plan, handler }: TaskSubject,
  { write, dispatches }: TaskSite,
): readonly (Located & Obstacle)[] {
  const calls = dispatches.map(({ publish }) => rootOf(publish).node);
  const last = calls.at(-1);
  if (write === undefined || last === undefined) return [];
  const { file } = handler;
  const from = findEnclosed(write, dispatches).node.end;
  const built = calls.flatMap((call) => [
    call,
    ...listConditions(call, handler.node).filter(({ start }) => start >= from),
  ]);
  const isWork = (node: PhpNode): boolean =>
    plan.steps.some((step) => step.kind === 'external' && contains(node, rootOf(step).node));
  return ancestorsOf(last, handler.node)
    .flatMap(({ type, children }) => (type === 'compound_statement' ? children : []))
    .filter(
      (node) =>
        node.start >= from && node.end <= last.start && isWork(node) && !calls.some((call) => contains(node, call)),
    )
    .flatMap((node) => {
      const obstacle = findObstacleIn(
        plan,
        { file, node },
        built.filter(({ start }) => start >= node.end),
      );
      return obstacle === undefined ? [] : { file, node, ...obstacle };
    });
}

/** Returns the code that a new transaction holds: the handler's call that writes, or its branch or loop without the dispatch. */
export function findEnclosed(write: TraceStep, dispatches: readonly TaskDispatch[]): Located {
  const { file, node, frame } = rootOf(write);
  const statement = ancestorsOf(node, frame.fn)
    .filter((each) => dispatches.every(({ publish }) => !contains(each, rootOf(publish).node)))
    .findLast((each) => isLoop(each) || /^(?:if|switch)_statement$/.test(each.type));
  return { file, node: statement ?? node };
}

export function locate({ quote }: Pick<TaskSubject, 'quote'>, code: Located): string {
  const { text, file, line } = cite(code);
  return `${quote(text)} (${quote(`${file}:${line}`)})`;
}

const MOST_CALLS = 4;

/** Names the first few of some calls. */
export function locateAll(subject: Pick<TaskSubject, 'quote'>, all: readonly Located[]): string {
  const unique = [...new Map<PhpNode, Located>(all.map((each) => [each.node, each])).values()];
  const rest = unique.length > MOST_CALLS ? ` and ${unique.length - MOST_CALLS} more` : '';
  return `${unique
    .slice(0, MOST_CALLS)
    .map((each) => locate(subject, each))
    .join(', ')}${rest}`;
}
