import { UsageError } from '../../core/errors.js';
import { formatCommitCounts } from '../../ops/commit-notes.js';
import { displayName } from '../../sql/identifiers.js';
import type { Figures, OutboxFigures } from '../../ops/figures.js';
import { listStoredTypes } from '../../plan/unused-drivers.js';
import { addEvidence, evidenceFile, readEvidence, type EvidenceRecord } from '../../workspace/evidence.js';
import type { CommandContext } from '../context.js';
import { saveChanges } from '../git/save.js';
import { figuresSummary } from '../git/summaries.js';
import type { GitOptions } from '../options.js';

export type NewRecord = Omit<EvidenceRecord, 'recordedAt' | 'by'>;

/** Keeps what the database said: the gate of outbox-only takes it for a week. Returns all records. */
export async function recordFigures(
  { cwd, out, workspace, config }: CommandContext,
  options: GitOptions,
  figures: ReadonlyMap<string, Figures>,
  more: readonly NewRecord[],
): Promise<readonly EvidenceRecord[]> {
  const records = [...figures].flatMap(([service, { outbox, inbox }]): NewRecord[] => {
    if (service === '')
      throw new UsageError('Cannot record the figures: it is not clear which service the database belongs to.', {
        code: 'service-needed',
        hint: "Name the service with '--service <name>'.",
      });
    return [
      ...(outbox === null
        ? []
        : [
            {
              kind: 'outbox-figures',
              service,
              subject: displayName(config.tables, 'outbox'),
              details: outboxDetails(outbox),
            },
          ]),
      // Lets the gate tell an empty inbox from one that nobody has looked at.
      ...(outbox === null && (inbox?.consumers.length ?? 0) === 0
        ? [
            {
              kind: 'inbox-figures',
              service,
              subject: displayName(config.tables, 'inbox'),
              details: { messages: 0, duplicates: 0 },
            },
          ]
        : []),
      ...(inbox?.consumers ?? []).map(({ consumer, messages, duplicates }) => ({
        kind: 'inbox-figures',
        service,
        subject: consumer,
        details: { messages, duplicates },
      })),
    ];
  });
  const before = workspace.read(evidenceFile);
  let after = before;
  for (const record of [...records, ...more]) ({ after } = addEvidence({ read: () => after }, record));
  await saveChanges(
    { cwd, out, workspace },
    { ...options, write: true },
    [{ file: evidenceFile, before, after }],
    figuresSummary([...figures.keys()]),
  );
  return readEvidence({ read: () => after });
}

function outboxDetails(figures: OutboxFigures): EvidenceRecord['details'] {
  const { pending, failed, sent, oldestPendingSeconds, lastSentAt, relayedTypes, commits } = figures;
  const storedTypes = listStoredTypes(figures);
  return {
    pending: pending.count,
    failed: failed.count,
    sent: sent.count,
    ...(oldestPendingSeconds === null ? {} : { oldestPendingSeconds: Math.round(oldestPendingSeconds) }),
    ...(lastSentAt === null ? {} : { lastSentAt }),
    ...(relayedTypes.length === 0 ? {} : { relayedTypes: relayedTypes.join('\n') }),
    ...(commits === undefined ? {} : { commits: formatCommitCounts(commits) }),
    ...(storedTypes.length === 0 ? {} : { storedTypes: storedTypes.join('\n') }),
  };
}
