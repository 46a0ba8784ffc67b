/** Adds its record to the plan of a handler. */
import type { CitedCode } from '../../../../core/cited-code.js';
import type { Finding } from '../../../../core/finding.js';
import type { CodemodResult, Protections } from '../../../../core/outcome.js';
import { recordMessage, type RewriteRecord, type Sender } from '../../../../core/rewrite-record.js';
import { describeRecord } from '../../../engine/record-notes.js';
import { listSharedEdits } from '../../../engine/shared-edits.js';
import { needsOnlyTransaction } from '../../rules/own-database.js';
import type { Plan } from '../../rules/plan-state.js';

type Planned = Omit<RewriteRecord, 'sharedEdits'>;

export function withRecord(
  plan: Plan,
  result: CodemodResult,
  planned: Planned,
  protections?: Protections,
): CodemodResult {
  const { protection } = planned;
  if (result.kind === 'blocked' && result.reasons.length === 0)
    return { ...result, protection, protections, record: planned };
  if (result.kind !== 'edits') return result;
  const record = { ...planned, sharedEdits: listSharedEdits(result.edits, plan.subject.file, plan.code.context) };
  return { ...result, protection, protections, record, followUps: [...describeRecord(record), ...result.followUps] };
}

/** For a form that holds all writes in one transaction, or all that follow its commit before `cut`. */
export function recordTransaction(findings: readonly Finding[], form: Planned['form'], cut?: CitedCode): Planned {
  const protection = cut === undefined ? 'all-writes' : 'last-write';
  const cause = { calls: cut === undefined ? [] : [cut], facts: [] };
  const messages = findings.map((each) => ({ ...recordMessage(each, protection, findSender(each)), cause }));
  return { form, options: cut === undefined ? [] : ['commitSoFar'], protection, messages };
}

export function findSender(finding: Finding): Sender {
  return needsOnlyTransaction(finding) ? 'same-database' : 'recovery';
}
