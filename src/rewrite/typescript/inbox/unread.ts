/** Handles a subscriber whose function cannot be read. It gets no inbox, but its owner can vouch for it. */
import type { Subscriber } from '../../../core/finding.js';
import type { CodemodResult } from '../../../core/outcome.js';
import { EditSet } from '../../../editing/edits.js';
import { indentAt } from '../../../editing/style.js';
import type { CodemodContext } from '../../engine/codemod.js';
import { refuse } from '../../engine/refusal.js';
import { GETS_EVERY_COPY, toIdempotentComment } from './idempotent.js';

export function planUnread(subscriber: Subscriber, { workspace, idempotent }: CodemodContext): CodemodResult {
  const { file, line, span, unread = '' } = subscriber;
  const who = `The subscriber at ${file}:${line}`;
  if (subscriber.idempotent !== undefined) refuse('already-there', `${who} is marked as idempotent.`);
  if (idempotent === null)
    refuse(
      'subscriber-shape',
      `${who} cannot be read. ${unread} Subscribe with a function of this project, such as '(message) => handle(message)', on a client that is imported or typed, and run this again. If it skips duplicates itself, or they do no harm, pass '--idempotent <reason>'.`,
    );
  const edits = new EditSet(workspace);
  const { text, style } = edits.open(file);
  const lineStart = text.lastIndexOf('\n', span.start) + 1;
  edits.insert(file, lineStart, `${indentAt(text, span.start)}// ${toIdempotentComment(idempotent)}${style.eol}`);
  return { kind: 'edits', edits: edits.all(), followUps: [GETS_EVERY_COPY] };
}
