/** What the generated code of a service can do. That of an earlier release lacks some of it until `update` has run. */
import { hasSymfonyCode } from '../../../generate/symfony/application.js';
import { readClass } from '../../../generate/symfony/layout.js';
import type { Plan } from './plan-state.js';

/** Whether scopes have `keep`, `commitSoFar`, `transactional` and `publishWith`. Code that is yet to be generated will. */
export function hasCurrentScopes(plan: Plan): boolean {
  return hasMethod(plan, 'commitSoFar', ['Outbox.php', 'Scope/Scopes.php', 'Doctrine/Transactions.php']);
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
  return !isMissing && hasMethod(plan, 'afterCommit', ['Outbox.php', 'Scope/Scopes.php']);
}

function hasMethod({ code }: Plan, name: string, files: readonly string[]): boolean {
  const { workspace, service } = code.context;
  return (
    !hasSymfonyCode(workspace, service, 'outbox') ||
    files.every((file) => readClass(workspace, service, file)?.includes(`function ${name}(`))
  );
}

/** Refuses generated code that is too old, or lacks a file or a text in it. */
export function requireGenerated(plan: Plan, file: string, text = ''): void {
  const { workspace, service } = plan.code.context;
  const isMissing = readClass(workspace, service, file)?.includes(text) !== true;
  if (hasSymfonyCode(workspace, service, 'outbox') && (isMissing || !hasCurrentScopes(plan)))
    plan.verdict.refuse(
      'no-outbox',
      `The code in '${service.outbox}' lacks what this rewrite calls. Run 'outboxify update --write'.`,
    );
}
