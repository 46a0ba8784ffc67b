/** Chooses between the captured and the explicit form. */
import type { CodemodResult } from '../../core/outcome.js';
import { isJoined } from '../../workspace/joins.js';
import type { CodemodContext, Planned, RewriteForm } from '../engine/codemod.js';

/** The plan of one form. */
export interface Attempt extends Planned {
  /** Why a later form is better than these edits, if it has edits too. */
  readonly drawback?: string | null;
  /** True if no later form is tried, although this one has no edits. */
  readonly isFinal?: boolean;
}

export interface Candidates {
  readonly isCapturedFirst: boolean;
  /** Why the captured form is taken where no other was tried before it. */
  readonly whyCaptured?: string | undefined;
  captured(): Attempt;
  /** Returns null if the explicit form does not apply. */
  explicit(): Attempt | null;
  /** Returns what to report if neither form has edits. */
  refusal(captured: Planned, explicit: Planned | null): Planned;
}

/** True if the service's form is the captured one. Only the explicit form takes an aggregate from the command line. */
export function prefersCaptured({ form, service, workspace, aggregate }: CodemodContext): boolean {
  const own = service.form ?? (isJoined(workspace, service) ? 'captured' : 'explicit');
  return form === null && own === 'captured' && aggregate.id === null && aggregate.type === null;
}

/** Returns the plan of the first form that has edits, with a note if that is not the service's form. */
export function chooseForm(candidates: Candidates, context: CodemodContext): Planned {
  const order: RewriteForm[] = candidates.isCapturedFirst ? ['captured', 'explicit'] : ['explicit', 'captured'];
  const tried: Partial<Record<RewriteForm, Attempt>> = {};
  let why = candidates.whyCaptured ?? 'The explicit form does not know its language, ORM or client.';
  for (const form of order) {
    const attempt = candidates[form]();
    if (attempt === null) continue;
    const { codemod, result, drawback = null, isFinal = false } = attempt;
    if (result.kind === 'edits' && drawback === null) {
      const isUnusual =
        form === 'explicit'
          ? tried.captured !== undefined
          : context.form === null && context.service.form === 'explicit';
      const notes = isUnusual ? [`This is the ${form} form, unlike the rest of the service. ${why}`] : [];
      return { codemod, result: { ...result, followUps: [...result.followUps, ...notes] } };
    }
    if (isFinal && form === order[0]) return attempt;
    tried[form] = attempt;
    why = drawback ?? describeObstacle(result);
  }
  const { captured, explicit = null } = tried;
  if (captured === undefined) throw new Error('the captured form was not tried');
  return explicit?.result.kind === 'edits' ? explicit : candidates.refusal(captured, explicit);
}

function describeObstacle(result: CodemodResult): string {
  if (result.kind !== 'blocked') return result.kind === 'edits' ? '' : result.reason.message;
  return result.reasons[0]?.message ?? `The captured one asks: ${result.questions[0]?.text ?? ''}`;
}
