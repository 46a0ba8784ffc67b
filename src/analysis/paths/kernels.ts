import type { Pair } from '../domain/occurrences.js';

/** False if a write and a publish depend on the routings of different kernels of Symfony, so that no run has both. */
export function runsInOneKernel({ write, publish }: Pair): boolean {
  let common = publish.effect.kernels;
  for (const stack of [write.stack, publish.stack])
    for (const { kernels } of stack)
      if (kernels !== undefined) common = kernels.filter((each) => common?.includes(each) !== false);
  return common?.length !== 0;
}
