/**
 * Indexes over a finished trace. A trace can have thousands of steps, and rules ask for each of them questions such as
 * "which writes precede this one?":
 *
 *     indexOf(steps).writes.before(publish)
 */
import { oncePerObject, oncePerPair } from '../../../../core/memo.js';
import type { ts } from '../../../../core/typescript.js';
import { isPublish, isQuery, isUnder, isWrite, type TraceFrame, type Level, type TraceStep } from '../code/steps.js';

/** The steps of one kind, such as the writes, in execution order. `positionOf` is a step's index in the whole trace. */
class StepList<Kind extends TraceStep> {
  private frames: ReadonlySet<TraceFrame> | undefined;

  constructor(
    readonly all: readonly Kind[],
    private readonly positionOf: (step: TraceStep) => number,
  ) {}

  before(step: TraceStep): readonly Kind[] {
    return this.all.slice(0, this.countBelow(this.positionOf(step)));
  }

  after(step: TraceStep): readonly Kind[] {
    return this.all.slice(this.countBelow(this.positionOf(step) + 1));
  }

  /** True if one of the steps runs in a call frame, directly or through further calls. */
  runsIn(frame: TraceFrame): boolean {
    return (this.frames ??= framesOf(this.all)).has(frame);
  }

  /** Returns how many of the steps come before a position of the trace, by binary search. */
  private countBelow(position: number): number {
    let [low, high] = [0, this.all.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      const step = this.all[middle];
      if (step !== undefined && this.positionOf(step) < position) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** Indexes a finished trace by kind of step. A step that is not in the trace has the position -1. */
export const indexOf = oncePerObject((steps: readonly TraceStep[]) => {
  const positions = new Map<TraceStep, number>();
  steps.forEach((step, at) => {
    if (!positions.has(step)) positions.set(step, at);
  });
  const positionOf = (step: TraceStep): number => positions.get(step) ?? -1;
  const queries = steps.filter(isQuery);
  return {
    positionOf,
    /** Indexes some steps of the trace, which must be in its order. */
    listOf: (some: readonly TraceStep[]) => new StepList(some, positionOf),
    queries: new StepList(queries, positionOf),
    writes: new StepList(queries.filter(isWrite), positionOf),
    publishes: new StepList(steps.filter(isPublish), positionOf),
    externals: new StepList(
      steps.filter((step) => step.kind === 'external'),
      positionOf,
    ),
    awaits: new StepList(
      steps.filter(({ kind }) => kind === 'await'),
      positionOf,
    ),
    /** The queries that open or commit a transaction. */
    controls: new StepList(
      queries.filter(({ action }) => action === 'transaction' || action === 'commit'),
      positionOf,
    ),
  };
});

/** Returns the steps that run inside a node of a frame, directly or through calls, in their order. */
export function stepsUnder(steps: readonly TraceStep[], level: Level): readonly TraceStep[] {
  return knownUnder(steps, level.frame).getOrInsertComputed(level.node, () =>
    (stepsByFrame(steps).get(level.frame) ?? []).filter((step) => isUnder(step, level)),
  );
}

const knownUnder = oncePerPair(
  (_steps: readonly TraceStep[], _frame: TraceFrame) => new Map<ts.Node, readonly TraceStep[]>(),
);

const stepsByFrame = oncePerObject((steps: readonly TraceStep[]): ReadonlyMap<TraceFrame, readonly TraceStep[]> => {
  const byFrame = new Map<TraceFrame, TraceStep[]>();
  for (const step of steps)
    for (let frame: TraceFrame | null = step.frame; frame !== null; frame = frame.parent)
      byFrame.getOrInsertComputed(frame, () => []).push(step);
  return byFrame;
});

/** Returns the frames in which some steps run, directly or through calls. */
export function framesOf(steps: readonly TraceStep[]): ReadonlySet<TraceFrame> {
  const frames = new Set<TraceFrame>();
  for (const step of steps)
    for (let each: TraceFrame | null = step.frame; each !== null && !frames.has(each); each = each.parent)
      frames.add(each);
  return frames;
}
