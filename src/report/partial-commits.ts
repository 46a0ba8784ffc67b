import type { Handler, PartialCommit } from '../core/finding.js';

const CAUSES: Readonly<Record<PartialCommit, string>> = {
  keep: "after an error ('keep: true')",
  'commit-so-far': "after an error or a crash that follows its 'commitSoFar'",
};

export function partialCommitSentence(
  { name, file, line }: Pick<Handler, 'name' | 'file' | 'line'>,
  kinds: readonly PartialCommit[],
): string {
  return `'${name}' (${file}:${line}) can still leave a write without its event ${kinds.map((kind) => CAUSES[kind]).join(', and ')}.`;
}
