import { oncePerObject } from '../../../core/memo.js';
import { isPublish, isQuery, isWrite, type Frame, type Step } from './trace.js';

/** Some of the steps of a trace, in its order. */
class StepList<Kind extends Step> {
  private frames: ReadonlySet<Frame> | undefined;

  constructor(
    readonly all: readonly Kind[],
    private readonly positionOf: (step: Step) => number,
  ) {}

  before(step: Step): readonly Kind[] {
    return this.all.slice(0, this.countBelow(this.positionOf(step)));
  }

  after(step: Step): readonly Kind[] {
    return this.all.slice(this.countBelow(this.positionOf(step) + 1));
  }

  /** Whether one of them runs in a frame, directly or through calls. */
  runsIn(frame: Frame): boolean {
    return (this.frames ??= framesOf(this.all)).has(frame);
  }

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

/** Indexes a finished trace, so that a rule about one step need not go through all the others. */
export const indexOf = oncePerObject((steps: readonly Step[]) => {
  const positions = new Map<Step, number>();
  steps.forEach((step, at) => positions.has(step) || positions.set(step, at));
  const positionOf = (step: Step): number => positions.get(step) ?? -1;
  const queries = steps.filter(isQuery);
  return {
    positionOf,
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

/** Returns the frames in which some steps run, directly or through calls. */
export function framesOf(steps: readonly Step[]): ReadonlySet<Frame> {
  const frames = new Set<Frame>();
  for (const step of steps)
    for (let each: Frame | null = step.frame; each !== null && !frames.has(each); each = each.parent) frames.add(each);
  return frames;
}
