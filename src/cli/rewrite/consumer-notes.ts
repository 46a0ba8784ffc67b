import { findConsumers } from '../../core/consumers.js';
import type { Change } from '../../workspace/sink.js';

/** Names the consumer that an undo removes, because a new inbox may get another name. */
export function removedConsumerNotes(changes: readonly Change[], file: string): readonly string[] {
  const change = changes.find((each) => each.file === file);
  const kept = findConsumers(change?.after ?? '');
  const removed = [...new Set(findConsumers(change?.before ?? ''))].filter((name) => !kept.includes(name));
  return removed.map(
    (name) =>
      `Its consumer was '${name}'. If that was deployed and you add the inbox again, keep this name. Under another name, the inbox does not recognise the messages that it has already processed.`,
  );
}
