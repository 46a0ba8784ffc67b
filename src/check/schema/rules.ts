import type { DatabaseRule, ProbeRule, SchemaRule } from './rule.js';
import { columnDefault } from './rules/column-default.js';
import { columnRequired } from './rules/column-required.js';
import { columnType } from './rules/column-type.js';
import { columnUnfilled } from './rules/column-unfilled.js';
import { columnsMissing } from './rules/columns-missing.js';
import { inboxEventIdType } from './rules/inbox-event-id-type.js';
import { inboxUnique } from './rules/inbox-unique.js';
import { inboxUniqueCollation } from './rules/inbox-unique-collation.js';
import { inboxUniqueDeferrable } from './rules/inbox-unique-deferrable.js';
import { inboxUniqueHash } from './rules/inbox-unique-hash.js';
import { inboxUniqueNullable } from './rules/inbox-unique-nullable.js';
import { inboxUniqueNullsNotDistinct } from './rules/inbox-unique-nulls-not-distinct.js';
import { inboxUniquePartial } from './rules/inbox-unique-partial.js';
import { inboxUniquePrefix } from './rules/inbox-unique-prefix.js';
import { inboxUniqueSilent } from './rules/inbox-unique-silent.js';
import { inboxUniqueTooStrict } from './rules/inbox-unique-too-strict.js';
import { inboxUniqueUnusable } from './rules/inbox-unique-unusable.js';
import { indexDuplicate } from './rules/index-duplicate.js';
import { indexLeftOver } from './rules/index-left-over.js';
import { oldSnapshot } from './rules/old-snapshot.js';
import { outboxIndex } from './rules/outbox-index.js';
import { outboxIndexCollation } from './rules/outbox-index-collation.js';
import { outboxIndexOrder } from './rules/outbox-index-order.js';
import { outboxIndexPredicate } from './rules/outbox-index-predicate.js';
import { outboxIndexSpare } from './rules/outbox-index-spare.js';
import { outboxIndexUnusable } from './rules/outbox-index-unusable.js';
import { outboxOccurredAtNullable } from './rules/outbox-occurred-at-nullable.js';
import { outboxOccurredAtOnUpdate } from './rules/outbox-occurred-at-on-update.js';
import { outboxOccurredAtPrecision } from './rules/outbox-occurred-at-precision.js';
import { outboxPrimaryKey } from './rules/outbox-primary-key.js';
import { outboxStatusPadded } from './rules/outbox-status-padded.js';
import { outboxStatusType } from './rules/outbox-status-type.js';
import { outboxUniqueId } from './rules/outbox-unique-id.js';
import { outboxUniqueTooStrict } from './rules/outbox-unique-too-strict.js';
import { outboxValueRefused } from './rules/outbox-value-refused.js';
import { plannerSetting } from './rules/planner-setting.js';
import { probeBacklog } from './rules/probe-backlog.js';
import { probeDeliveries } from './rules/probe-deliveries.js';
import { probeGenericPlan } from './rules/probe-generic-plan.js';
import { probeRelays } from './rules/probe-relays.js';
import { sqlMode } from './rules/sql-mode.js';
import { tableEngine } from './rules/table-engine.js';
import { tableForeignKey } from './rules/table-foreign-key.js';
import { tableInherited } from './rules/table-inherited.js';
import { tableKind } from './rules/table-kind.js';
import { tableMissing } from './rules/table-missing.js';
import { tableNotVacuumed } from './rules/table-not-vacuumed.js';
import { tablePartitionMissing } from './rules/table-partition-missing.js';
import { tableRewritten } from './rules/table-rewritten.js';
import { tableRowSecurity } from './rules/table-row-security.js';
import { tableTrigger } from './rules/table-trigger.js';
import { tableUnlogged } from './rules/table-unlogged.js';

/** Where one of these fires, the others have nothing to look at. */
export const preconditions: readonly SchemaRule[] = [tableKind, columnsMissing];

/** The rules that look at keys, indexes and columns of a table. */
export const tableRules: readonly SchemaRule[] = [
  tablePartitionMissing,
  tableUnlogged,
  tableEngine,
  tableRowSecurity,
  tableTrigger,
  tableRewritten,
  tableInherited,
  tableForeignKey,
  tableNotVacuumed,
  columnRequired,
  columnType,
  columnDefault,
  columnUnfilled,
  outboxPrimaryKey,
  outboxUniqueId,
  outboxIndex,
  outboxIndexUnusable,
  outboxIndexPredicate,
  outboxIndexCollation,
  outboxIndexOrder,
  outboxIndexSpare,
  outboxUniqueTooStrict,
  outboxStatusType,
  outboxStatusPadded,
  outboxValueRefused,
  outboxOccurredAtNullable,
  outboxOccurredAtOnUpdate,
  outboxOccurredAtPrecision,
  inboxUnique,
  inboxUniqueUnusable,
  inboxUniquePartial,
  inboxUniquePrefix,
  inboxUniqueCollation,
  inboxUniqueDeferrable,
  inboxUniqueNullable,
  inboxUniqueNullsNotDistinct,
  inboxUniqueTooStrict,
  inboxUniqueHash,
  inboxUniqueSilent,
  inboxEventIdType,
  indexLeftOver,
  indexDuplicate,
];

/** The rules that look at what surrounds the tables. */
export const databaseRules: readonly DatabaseRule[] = [plannerSetting, oldSnapshot, sqlMode];

/** The rules that `--probe` adds. */
export const probeRules: readonly ProbeRule[] = [probeBacklog, probeGenericPlan, probeRelays, probeDeliveries];

type RuleText = Pick<SchemaRule, 'id' | 'title' | 'severity'>;

/** What is said of a table, however it was read. */
export const rulesOnTables: readonly RuleText[] = [tableMissing, ...preconditions, ...tableRules];

/** Every rule of the schema check, for `explain` and the documentation. */
export const schemaRules: readonly RuleText[] = [...rulesOnTables, ...databaseRules, ...probeRules];
