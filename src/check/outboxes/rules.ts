import type { OutboxRule } from './model.js';
import { inboxDuplicateThrown } from './rules/inbox-duplicate-thrown.js';
import { inboxKeyEventOnly } from './rules/inbox-key-event-only.js';
import { inboxRetentionShort } from './rules/inbox-retention-short.js';
import { inboxWorkApart } from './rules/inbox-work-apart.js';
import { outboxAttemptsUnlimited } from './rules/outbox-attempts-unlimited.js';
import { outboxFaultsCounted } from './rules/outbox-faults-counted.js';
import { outboxMarkedEarly } from './rules/outbox-marked-early.js';
import { outboxPayloadEntity } from './rules/outbox-payload-entity.js';
import { outboxPollAvailable } from './rules/outbox-poll-available.js';
import { outboxPollClaim } from './rules/outbox-poll-claim.js';
import { outboxPollCursor } from './rules/outbox-poll-cursor.js';
import { outboxPollOrder } from './rules/outbox-poll-order.js';
import { outboxPollStatus } from './rules/outbox-poll-status.js';
import { outboxPublishBeside } from './rules/outbox-publish-beside.js';
import { outboxPurgeFailed } from './rules/outbox-purge-failed.js';
import { outboxPurgeLimit } from './rules/outbox-purge-limit.js';
import { outboxPurgeUnbatched } from './rules/outbox-purge-unbatched.js';
import { outboxStoreApart } from './rules/outbox-store-apart.js';
import { outboxStoreCommits } from './rules/outbox-store-commits.js';
import { outboxTypeAsCode } from './rules/outbox-type-as-code.js';
import { relayBeforeInbox } from './rules/relay-before-inbox.js';

/** The rules on outboxes and inboxes that a project made by hand. */
export const outboxRules: readonly OutboxRule[] = [
  outboxStoreCommits,
  outboxStoreApart,
  outboxPublishBeside,
  outboxPayloadEntity,
  outboxPollStatus,
  outboxPollAvailable,
  outboxPollOrder,
  outboxPollCursor,
  outboxPollClaim,
  outboxMarkedEarly,
  outboxFaultsCounted,
  outboxAttemptsUnlimited,
  outboxTypeAsCode,
  outboxPurgeFailed,
  outboxPurgeUnbatched,
  outboxPurgeLimit,
  inboxKeyEventOnly,
  inboxWorkApart,
  inboxDuplicateThrown,
  inboxRetentionShort,
  relayBeforeInbox,
];
