import type { Problem } from '../../core/problem.js';
import { overlay, type Workspace } from '../../workspace/workspace.js';

/** Says of each problem whether the branch brought it in, and by which file. `before`: the files that it changes, as they were; null: they were not there. */
export function nameChange(
  problems: readonly Problem[],
  {
    workspace,
    before,
    find,
  }: {
    readonly workspace: Workspace;
    readonly before: ReadonlyMap<string, string | null>;
    readonly find: (workspace: Workspace) => readonly Problem[];
  },
): readonly Problem[] {
  if (problems.length === 0) return problems;
  const keyOf = ({ rule, subject, file }: Problem): string => `${rule} ${subject} ${file}`;
  const hasWithout = (changes: ReadonlyMap<string, string | null>): ReadonlySet<string> =>
    new Set(find(overlay(workspace, changes)).map(keyOf));
  const old = hasWithout(before);
  return problems.map((problem) => {
    if (old.has(keyOf(problem))) return { ...problem, message: `${problem.message} It was there before this branch.` };
    if (before.has(problem.file)) return { ...problem, message: `${problem.message} This branch brings it in.` };
    // Another file did it: the one without whose change the problem is not there.
    const other = [...before].find(([file, text]) => !hasWithout(new Map([[file, text]])).has(keyOf(problem)));
    if (other === undefined) return { ...problem, message: `${problem.message} This branch brings it in.` };
    return {
      ...problem,
      message: `${problem.message} This branch brings it in, by ${workspace.files().includes(other[0]) ? 'its change of' : 'taking away'} '${other[0]}'.`,
    };
  });
}
