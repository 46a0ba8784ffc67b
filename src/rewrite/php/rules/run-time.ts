/** What the generated code of a service can do. That of an earlier release lacks some of it until `update` has run. */
import { hasSymfonyCode } from '../../../generate/symfony/application.js';
import { readClass } from '../../../generate/symfony/layout.js';
import type { Plan } from './plan-state.js';
import { supports } from '../../../generate/code/api-level.js';

/** Whether scopes have `keep`, `commitSoFar`, `transactional` and `publishWith`. Code that is yet to be generated will. */
export function hasCurrentScopes({ code: { context } }: Plan): boolean {
  return supports(context.workspace, context.service, 'commitSoFar');
}

/** The interface does not require this method, so a team's own implementation may lack it. */
export function hasAfterCommit(plan: Plan): boolean {
  const { project, context } = plan.code;
  const isMissing = project
    .filesMentioning('OutboxInterface')
    .map((file) => context.workspace.read(file) ?? '')
    .some(
      (text) => /\bimplements\s[\w\s\\,]*\bOutboxInterface\b/.test(text) && !text.includes('function afterCommit('),
    );
  return !isMissing && supports(context.workspace, context.service, 'phpAfterCommit');
}

/** Refuses generated code that is too old, or lacks a file. */
export function requireGenerated(plan: Plan, file: string): void {
  const { workspace, service } = plan.code.context;
  const isMissing = readClass(workspace, service, file) === null;
  if (hasSymfonyCode(workspace, service, 'outbox') && (isMissing || !hasCurrentScopes(plan)))
    plan.verdict.refuse(
      'no-outbox',
      `The code in '${service.outbox}' lacks what this rewrite calls. Run 'outboxify update --write'.`,
    );
}
