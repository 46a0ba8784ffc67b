import type { Reason } from '../core/outcome.js';
import { ENCODING_HINT, explainLostBytes } from '../workspace/decode.js';
import { readBytes } from '../workspace/folder.js';
import type { Change } from '../workspace/sink.js';
import type { Workspace } from '../workspace/workspace.js';

const UNDECODED = '\uFFFD';

/** Refuses a rewrite that could not keep the bytes of a file that it edits, or of a text that it copies from another. */
export function encodingProblems(
  workspace: Workspace,
  sources: Iterable<string>,
  changes: readonly Change[],
): readonly Reason[] {
  const edited = changes.map(({ file }) => file);
  const copiesUndecoded = changes.some(
    ({ before, after }) => after?.includes(UNDECODED) && !before?.includes(UNDECODED),
  );
  const copiedFrom = copiesUndecoded ? [...sources].filter((file) => workspace.read(file)?.includes(UNDECODED)) : [];
  for (const file of [...edited, ...copiedFrom]) {
    const loss = explainLostBytes(file, readBytes(workspace.root, file) ?? Buffer.alloc(0));
    if (loss !== null) return [{ code: 'file-encoding', message: `${loss} ${ENCODING_HINT}` }];
  }
  return [];
}
