// The runtime does not hold a MongoDB write whose own write concern can fail. This file tells the reviewer of any in the service.
import { note, type Note } from '../../../core/note.js';
import type { Code } from '../reading/code/code.js';
import { sourcesWith } from '../reading/code/sources.js';
import type { QueryStep } from '../reading/code/steps.js';

const MAY_FAIL = /\bwtimeout(?:MS)?\s*[:(,}]|\bwriteConcern\b[^}]*\bw\s*:(?!\s*(?:1\b|['"`]majority))/;

/** True if a write names such a concern itself. */
export function hasFailingConcern({ orm, node }: QueryStep): boolean {
  return /^mongo/.test(orm.id) && MAY_FAIL.test(node.getText());
}

export function findWriteConcernNotes(code: Code): readonly Note[] {
  const files = sourcesWith(code, MAY_FAIL).map(({ file }) => `'${file}'`);
  if (files.length === 0) return [];
  const text = `A write concern in ${files.slice(0, 3).join(', ')} has a time limit, or a 'w' other than 1 or 'majority'. Check whether it is set on the schema or the query of the handler's last write, and not only on the connection. If so, that write commits before the event is stored, so that its error still reaches the code. A crash between the two then loses the event.`;
  return [note('warning', text)];
}
