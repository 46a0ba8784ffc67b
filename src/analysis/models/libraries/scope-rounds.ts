import { isWithin, type Span } from '../../../core/place.js';
import type { FileFacts, Step } from '../../../ir/facts.js';
import { stepsBelow, visitSteps } from '../../../ir/visit.js';

/** Returns the span from the first to the last call in the innermost loop around `call`. Undefined if its function has no such loop. */
export function enclosingLoopSpan({ functions }: FileFacts, call: Span): Span | undefined {
  const [fn] = functions
    .filter(({ start, end }) => start <= call.start && call.end <= end)
    .sort((a, b) => b.start - a.start);
  const loopSpansIn = (step: Step): readonly Span[] => [
    ...stepsBelow(step).flatMap(loopSpansIn),
    ...(step.kind === 'loop' ? [extentOfCalls(call.file, step.body)] : []),
  ];
  return fn?.body.flatMap(loopSpansIn).find((round) => isWithin(call, round));
}

function extentOfCalls(file: string, steps: readonly Step[]): Span {
  const extent = { file, start: Infinity, end: 0 };
  visitSteps(steps, (each) => {
    if (each.kind !== 'call') return;
    extent.start = Math.min(extent.start, each.start);
    extent.end = Math.max(extent.end, each.end);
  });
  return extent;
}
