import { formatPatch, structuredPatch } from 'diff';
import type { Change } from './sink.js';

/**
 * A unified diff that `git apply` takes: files made, changed and deleted, CRLF, no line end at the end of a file.
 * `isExecutable` is asked for files that exist.
 */
export function toPatch(changes: readonly Change[], isExecutable: (file: string) => boolean = () => false): string {
  return changes
    .filter(({ before, after }) => before !== after)
    .map(({ file, before, after }) => {
      const [isCreate, isDelete] = [before === null, after === null];
      const oldName = isCreate ? '/dev/null' : `a/${file}`;
      const newName = isDelete ? '/dev/null' : `b/${file}`;
      const patch = structuredPatch(oldName, newName, before ?? '', after ?? '', undefined, undefined, { context: 3 });
      const oldMode = isDelete && isExecutable(file) ? '100755' : '100644';
      return formatPatch({ ...patch, isGit: true, isCreate, isDelete, oldMode });
    })
    .join('');
}
