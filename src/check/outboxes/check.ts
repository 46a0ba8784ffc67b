import type { Analysis } from '../../analysis/analysis.js';
import { hasIgnoreComment } from '../../core/ignore-comment.js';
import type { OutboxSeen } from '../../core/outbox.js';
import type { Problem } from '../../core/problem.js';
import { recordName } from '../../workspace/generated.js';
import { findManifests } from '../../workspace/manifests.js';
import type { Workspace } from '../../workspace/workspace.js';
import { outboxModel, type OutboxModel } from './model.js';
import { toOutboxQueries, type OutboxQuery } from './queries.js';
import { outboxRules } from './rules.js';
import { outboxesSeen } from './seen.js';
import { checksumOf } from '../../workspace/checksum.js';

/** What is wrong with the outboxes and inboxes that a project has already, each place once for each rule. */
export function outboxProblems(
  analysis: Pick<Analysis, 'facts' | 'calls' | 'result'>,
  workspace: Workspace,
): readonly Problem[] {
  const model = modelOf(analysis, workspace);
  if (model === null) return [];
  const problems = outboxRules.flatMap(({ id, severity, find }) =>
    find(model).map(({ file, line, subject, message, fix, severity: own }): Problem => ({
      rule: id,
      severity: own ?? severity,
      subject,
      object: file,
      file,
      line,
      message,
      fix,
    })),
  );
  const seen = new Set<string>();
  return problems
    .filter((problem) => !isIgnored(problem, workspace) && !isUneditedRuntime(workspace, problem.file))
    .filter(({ rule, file, line }) => !seen.has(`${rule}\0${file}\0${line}`) && seen.add(`${rule}\0${file}\0${line}`));
}

/** The outboxes and inboxes that a project has already. */
export function findOutboxes(
  analysis: Pick<Analysis, 'facts' | 'calls' | 'result'>,
  workspace: Workspace,
): readonly OutboxSeen[] {
  const model = modelOf(analysis, workspace);
  return model === null ? [] : outboxesSeen(model);
}

/** Returns what the relay of each hand-written outbox asks of its table. */
export function findOutboxQueries(
  analysis: Pick<Analysis, 'facts' | 'calls' | 'result'>,
  workspace: Workspace,
): readonly OutboxQuery[] {
  const model = modelOf(analysis, workspace);
  return model === null ? [] : toOutboxQueries(model);
}

function modelOf(analysis: Pick<Analysis, 'facts' | 'calls' | 'result'>, workspace: Workspace): OutboxModel | null {
  const dependencies = findManifests(workspace).flatMap((manifest) => [...manifest.dependencies]);
  return outboxModel(analysis, { workspace, dependencies });
}

/** The rules are for hand-written code, and would take the runtime's look at earlier rows for a claim. */
function isUneditedRuntime(workspace: Workspace, file: string): boolean {
  const checksum = checksumOf(workspace.read(file) ?? '');
  return workspace
    .files()
    .some((each) => each.endsWith(`/${recordName}`) && workspace.read(each)?.includes(checksum) === true);
}

/** Whether a comment in the line, or in the one above, says that it is meant, and why: `// outboxify-ignore <rule>: <reason>`. */
function isIgnored({ rule, file, line }: Problem, workspace: Workspace): boolean {
  return hasIgnoreComment(workspace.read(file), line, rule);
}
