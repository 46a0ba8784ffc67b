/**
 * Merges the changes of several rewrites line by line, as git merges branches, so that a preview can verify them
 * together (see joint-verification.ts). The result is never written.
 */
import { getOrMake } from '../../core/memo.js';
import type { Change } from '../../workspace/sink.js';
import { applyHunks, findHunks, toBody, type Body, type Hunk } from './hunks.js';

interface MergedFile {
  readonly before: string | null;
  readonly body: Body;
  readonly hunks: Hunk[];
}

export class MergedChanges {
  private readonly files = new Map<string, MergedFile>();

  /** Returns false, and adds nothing, if the changes conflict with earlier ones. */
  add(changes: readonly Change[]): boolean {
    if (changes.some(({ after }) => after === null)) return false;
    const additions = changes.map((change) => ({ change, hunks: this.findNewHunks(change) }));
    if (additions.some(({ change, hunks }) => this.conflicts(change, hunks))) return false;
    for (const { change, hunks } of additions) {
      const { file, before } = change;
      getOrMake(this.files, file, () => ({ before, body: toLines(before), hunks: [] })).hunks.push(...hunks);
    }
    return true;
  }

  toChanges(): readonly Change[] {
    return [...this.files].map(([file, { before, body, hunks }]) => ({ file, before, after: applyHunks(body, hunks) }));
  }

  /**
   * Returns the hunks of a change that are not merged yet. Handlers that share a publisher make the same edit in it.
   */
  private findNewHunks({ file, before, after }: Change): readonly Hunk[] {
    const known = this.files.get(file)?.hunks ?? [];
    return findHunks(toLines(before), toLines(after)).filter((hunk) => !known.some((each) => isSame(each, hunk)));
  }

  private conflicts({ file, before }: Change, hunks: readonly Hunk[]): boolean {
    const known = this.files.get(file)?.hunks ?? [];
    const isNewTwice = before === null && known.length > 0 && hunks.length > 0;
    return isNewTwice || hunks.some((hunk) => known.some((each) => overlap(each, hunk)));
  }
}

function toLines(text: string | null): Body {
  return toBody(text ?? '', new Set(), []);
}

function isSame(one: Hunk, other: Hunk): boolean {
  return (
    one.start === other.start && one.from.length === other.from.length && one.to.join('\n') === other.to.join('\n')
  );
}

/** Lines that are only inserted at one place do not overlap: both are kept. */
function overlap(one: Hunk, other: Hunk): boolean {
  return one.start < other.start + other.from.length && other.start < one.start + one.from.length;
}
