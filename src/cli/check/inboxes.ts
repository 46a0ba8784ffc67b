import { inboxEarlyAck } from '../../check/code-rules.js';
import type { KeyedProblem } from '../../plan/ratchet.js';
import type { RewriteInput } from '../../rewrite/engine/context.js';
import { findLossyInboxes } from '../../rewrite/lossy-inboxes.js';

/** Reports each inbox whose messages are acknowledged before their work is done. */
export async function findInboxProblems(input: RewriteInput): Promise<readonly KeyedProblem[]> {
  return (await findLossyInboxes(input)).map(({ subscriber: { name, file, line }, message, fix }) => ({
    rule: inboxEarlyAck.id,
    severity: inboxEarlyAck.severity,
    subject: 'code',
    object: file,
    file,
    line,
    message,
    fix: `${fix} 'outboxify check --update-baseline' accepts it.`,
    key: `${file}#${name}`,
    handler: name,
  }));
}
