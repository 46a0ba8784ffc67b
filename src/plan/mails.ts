/** The queued messages of Symfony's Notifier are dual writes without a stage: no rewrite can store them, and no gate waits for them. */
import type { FindingKind } from '../core/finding.js';
import { eventOf, type HandlerState } from './handlers.js';

export interface QueuedMail {
  readonly id: string;
  readonly handler: string;
  readonly kind: FindingKind;
  /** The class that Messenger routes, such as `ChatMessage`. */
  readonly message: string;
  /** The place of the send. */
  readonly file: string;
  readonly line: number;
}

export const MAIL_ADVICE =
  "Dispatch a message of your own and send from its handler, or route the notification to 'doctrine://' and send it inside the write's transaction.";

export function toQueuedMails({ label, findings }: HandlerState): readonly QueuedMail[] {
  return findings.map((finding) => {
    const { id, kind, publish } = finding;
    return { id, handler: label, kind, message: eventOf(finding), file: publish.file, line: publish.line };
  });
}

/** Returns the sentence that counts them, or nothing if there are none. */
export function countMails({ length }: readonly QueuedMail[]): readonly string[] {
  if (length === 0) return [];
  const what = length === 1 ? 'queued notification is a dual write' : 'queued notifications are dual writes';
  return [`${length} ${what} to change by hand.`];
}
