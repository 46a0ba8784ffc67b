/** Refuses a rewrite that does not go to the next stage, in the order legacy, dual-publish, outbox-only. */
import type { Finding } from '../../core/finding.js';
import { shellWord } from '../../core/invocation.js';
import type { HandlerFindings, RewriteStage } from './codemod.js';
import { refuse } from './refusal.js';

/** True for a publish that a rewrite may have left as it is, because it precedes its write. */
export function staysAheadOfWrite({ stage, writes }: Finding): boolean {
  return stage === 'legacy' && writes.some(({ order }) => order === 'after');
}

/** Returns those publishes of a handler, and the ones that its patch by hand does not store. */
export function listLeftAlone(findings: readonly Finding[]): readonly Finding[] {
  const hasEvent = findings.some(({ event }) => event !== undefined);
  return findings.filter((each) => staysAheadOfWrite(each) || (hasEvent && each.stage === 'legacy' && !each.event));
}

export function guardStage(findings: HandlerFindings, to: RewriteStage): void {
  const [{ handler }] = findings;
  const stages = new Set(findings.map(({ stage }) => stage));
  const [early, ...others] = findings.filter(({ stage }) => stage === 'legacy');
  if (stages.size > 1 && early !== undefined && [early, ...others].every(staysAheadOfWrite))
    refuse(
      to === 'dual-publish' ? 'already-there' : 'several-publishes',
      `'${handler.name}' stores its events, except the one at ${early.publish.file}:${early.publish.line}, which comes before its write. To store it too, undo the rewrite, move that publish behind the write, and run the rewrite again.`,
    );
  if (stages.size > 1 && early !== undefined && listLeftAlone(findings).length > others.length)
    refuse(
      to === 'dual-publish' ? 'already-there' : 'several-publishes',
      `'${handler.name}' stores its events, except the one at ${early.publish.file}:${early.publish.line}. To store it too, put it into a 'store', and run the rewrite again.`,
    );
  if (stages.size > 1)
    refuse(
      'several-publishes',
      `Publishes of '${handler.name}' (${handler.file}:${handler.line}) are at different stages. Bring them together by hand first, or undo the handler's rewrite and run it again.`,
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
