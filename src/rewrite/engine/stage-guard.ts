/** Refuses a rewrite that does not go to the next stage, in the order legacy, dual-publish, outbox-only. */
import { shellWord } from '../../core/invocation.js';
import type { HandlerFindings, RewriteStage } from './codemod.js';
import { refuse } from './refusal.js';

export function guardStage(findings: HandlerFindings, to: RewriteStage): void {
  const [{ handler }] = findings;
  const stages = new Set(findings.map(({ stage }) => stage));
  if (stages.size > 1)
    refuse(
      'several-publishes',
      `Publishes of '${handler.name}' (${handler.file}:${handler.line}) are at different stages. Bring them together by hand first.`,
    );
  const [stage] = stages;
  if (stage === 'outbox-only')
    refuse('already-there', `'${handler.name}' (${handler.file}:${handler.line}) is at 'outbox-only' already.`);
  if (to === 'outbox-only') {
    if (stage !== 'dual-publish')
      refuse(
        'nothing-to-rewrite',
        `'${handler.name}' (${handler.file}:${handler.line}) is at '${stage ?? 'legacy'}'; run 'outboxify rewrite ${shellWord(handler.name)} --to dual-publish' first.`,
      );
    return;
  }
  if (stage !== 'legacy')
    refuse(
      'already-there',
      `'${handler.name}' (${handler.file}:${handler.line}) stores its event already. To change an answer or a default, revert the rewrite with '--undo' and run it again.`,
    );
}
