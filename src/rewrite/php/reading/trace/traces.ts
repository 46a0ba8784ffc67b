/**
 * The entry points for tracing, with a cache and a budget. Surveys are cached across handlers. The rewrite of each
 * handler has its own `PhpCode`, and is refused when its traces cost too much.
 */
import { oncePerObject } from '../../../../core/memo.js';
import { Refusal } from '../../../../editing/refusal.js';
import type { PhpNode } from '../../../../frontends/php/syntax.js';
import { bodyOf, type Located } from '../source/nodes.js';
import type { Region } from '../source/region.js';
import { oncePerService, type PhpCode } from './code.js';
import { flushListeners } from './flush-listeners.js';
import { withoutIdleListeners } from './idle-listeners.js';
import type { TraceStep } from './steps.js';
import { MAXIMUM_COST, refuseAsTooLarge, trace, type Trace } from './tracer.js';

/** The shared surveys have about this many steps at most, which bounds their memory. */
const KEPT_STEPS = 10_000;

/** The least-recently-used cache of a service's surveys. The one that was used last comes last. */
const sharedBy = oncePerService(() => ({ surveys: new Map<PhpNode, Trace>(), steps: 0 }));
/** The surveys that one plan has used, and what its traces have cost. */
const usedBy = oncePerObject((_: PhpCode) => ({ surveys: new Map<PhpNode, readonly TraceStep[]>(), cost: 0 }));

/** Returns what happens while a region runs. */
export function traceRegion(code: PhpCode, region: Region): readonly TraceStep[] {
  const [fn, body] = [{ file: region.file, node: region.fn }, bodyOf(region.fn)];
  const isWhole = body.length === region.statements.length && body.every((each, at) => each === region.statements[at]);
  return isWhole ? traceBody(code, fn) : charge(code, fn, trace(code, region));
}

/** What the whole body of a function does, or that of a `catch` or `finally`. */
export function traceBody(code: PhpCode, fn: Located): readonly TraceStep[] {
  return usedBy(code).surveys.getOrInsertComputed(fn.node, () => charge(code, fn, sharedSurvey(code, fn)));
}

/**
 * Like `traceBody`. If the function is too large, its statements from the one at `offset` on stand for it in this plan.
 */
export function surveyFrom(code: PhpCode, fn: Located, offset: number): readonly TraceStep[] {
  try {
    return traceBody(code, fn);
  } catch (error) {
    const statements = bodyOf(fn.node).filter(({ end }) => end > offset);
    if (!(error instanceof Refusal) || statements.length === bodyOf(fn.node).length) throw error;
    const steps = charge(code, fn, trace(code, { file: fn.file, fn: fn.node, statements }));
    usedBy(code).surveys.set(fn.node, steps);
    return steps;
  }
}

/** Returns what the `postFlush` listeners do when a function flushes. */
export function traceFlushListeners(code: PhpCode, fn: Located): readonly TraceStep[] {
  return flushListeners(code, 'postFlush').flatMap((listener) => listRunning(code, fn, traceBody(code, listener)));
}

function listRunning(code: PhpCode, fn: Located, steps: readonly TraceStep[]): readonly TraceStep[] {
  return withoutIdleListeners(code, fn, steps, (each) => sharedSurvey(code, each).steps);
}

/**
 * Adds a trace's cost to the plan's total, and refuses above the limit. A cached trace costs as much as a new one, so
 * that a verdict does not depend on what was planned before.
 */
function charge(code: PhpCode, fn: Located, { steps, cost }: Trace): readonly TraceStep[] {
  if ((usedBy(code).cost += cost) > MAXIMUM_COST) refuseAsTooLarge(fn);
  return listRunning(code, fn, steps);
}

function sharedSurvey(code: PhpCode, { file, node: fn }: Located): Trace {
  const shared = sharedBy(code);
  const survey = shared.surveys.get(fn) ?? trace(code, { file, fn, statements: bodyOf(fn) });
  if (!shared.surveys.delete(fn)) shared.steps += survey.steps.length;
  for (const [oldest, { steps }] of shared.surveys) {
    if (shared.steps <= KEPT_STEPS) break;
    shared.surveys.delete(oldest);
    shared.steps -= steps.length;
  }
  shared.surveys.set(fn, survey);
  return survey;
}
