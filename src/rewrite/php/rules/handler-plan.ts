/** Traces a whole handler, from which either form starts. */
import type { HandlerFindings } from '../../engine/codemod.js';
import type { Plan, ScopePlan } from './plan-state.js';
import { bodyOf, type Located } from '../reading/source/nodes.js';
import { toRegion } from '../reading/source/region.js';
import { anchorOf, hasOuterTransaction, isInInbox } from '../reading/trace/regions.js';
import { rootOf } from '../reading/trace/steps.js';
import { surveyFrom } from '../reading/trace/traces.js';

/** Traces the whole handler. Returns null if its body cannot be wrapped, or a publish is not reached from it. */
export function toHandlerPlan(plan: Plan, handler: Located, findings: HandlerFindings): ScopePlan | null {
  const { code } = plan;
  const region = toRegion(handler.file, handler.node, bodyOf(handler.node));
  const anchors = findings.flatMap(({ publish }) => anchorOf(code, handler, publish) ?? []);
  if (region === null || anchors.length < findings.length) return null;
  const first = Math.min(...anchors.map(({ start }) => start));
  const writes = findings.flatMap((each) =>
    each.writes.flatMap((write) => anchorOf(code, handler, write)?.start ?? []),
  );
  const earlier = writes.filter((start) => start < first);
  const steps = surveyFrom(code, handler, earlier.length === 0 ? first : Math.max(...earlier));
  const isAlwaysInTransaction =
    anchors.every((anchor) => isInInbox({ ...region, statements: [anchor] })) ||
    hasOuterTransaction(handler, findings, steps);
  return { ...plan, region, findings, steps, isAlwaysInTransaction, isSubscriber: false };
}

/** Whether the handler was too large to trace, and a write lies before the traced part. */
export function hasUntracedWrites(plan: ScopePlan, handler: Located): boolean {
  const [first] = plan.steps;
  const start = (first && rootOf(first).frame.statements[0]?.start) ?? 0;
  return plan.findings.some(({ writes }) =>
    writes.some((write) => (anchorOf(plan.code, handler, write)?.start ?? start) < start),
  );
}
