import type { Change } from './sink.js';
import { overlay, type Workspace } from './workspace.js';

/** Returns the changes of two steps, of which the second has seen the result of the first. */
export function chain(first: readonly Change[], second: readonly Change[]): readonly Change[] {
  const byFile = new Map(first.map((change) => [change.file, change]));
  for (const change of second) {
    const earlier = byFile.get(change.file);
    byFile.set(change.file, earlier === undefined ? change : { ...change, before: earlier.before });
  }
  return [...byFile.values()];
}

/** Like `chain`, for any number of steps. */
export function chainAll(steps: readonly (readonly Change[])[]): readonly Change[] {
  return chain([], steps.flat());
}

export function withChanges(workspace: Workspace, changes: readonly Change[]): Workspace {
  return overlay(workspace, new Map(changes.map(({ file, after }) => [file, after])));
}
