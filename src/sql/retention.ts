import { UsageError } from '../core/errors.js';

/** Sent rows are kept at least a week, so that a lost message can be looked up, and at most a month. */
export const outboxDays = { least: 7, most: 30, usual: 14 } as const;

export interface InboxWindow {
  /** Days that a message can wait in a queue of the broker. */
  readonly messageDays: number;
  /** Days over which publisher, relay and subscriber together may repeat it. */
  readonly retryDays: number;
}

/** Days that sent rows are kept. */
export function outboxRetention(days: number | undefined): number {
  const kept = days ?? outboxDays.usual;
  if (kept >= outboxDays.least && kept <= outboxDays.most) return kept;
  throw new UsageError(
    `Sent rows can't be kept for ${kept} days: ${outboxDays.least} to ${outboxDays.most} are allowed.`,
    {
      code: 'outbox-retention-out-of-range',
      hint: `Give '--days' from ${outboxDays.least} to ${outboxDays.most}; without it, ${outboxDays.usual}.`,
    },
  );
}

/** Days that inbox rows are kept: a message that comes after its row is gone is processed a second time. */
export function inboxRetention(days: number | undefined, window: Partial<InboxWindow>): number {
  const { messageDays, retryDays } = window;
  if (messageDays === undefined || retryDays === undefined) {
    throw new UsageError('How long inbox rows must be kept depends on how long a message can be on its way.', {
      code: 'inbox-window-needed',
      hint: "Give '--message-days' (how long the broker keeps a message, dead-letter queues included) and '--retry-days' (the longest time over which one is repeated).",
    });
  }
  const least = messageDays + retryDays;
  const kept = days ?? least;
  if (kept >= least) return kept;
  throw new UsageError(
    `Inbox rows can't be purged after ${kept} days: a message can come again for ${messageDays} + ${retryDays} days and would be processed twice.`,
    {
      code: 'inbox-retention-too-short',
      hint: `Give '--days' from ${least}, or leave it out.`,
    },
  );
}
