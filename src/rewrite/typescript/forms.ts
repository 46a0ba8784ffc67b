/** Chooses between the captured and the explicit form. */
import type { CodemodResult } from '../../core/outcome.js';
import { isJoined } from '../../workspace/joins.js';
import type { CodemodContext, Planned } from '../engine/codemod.js';

/** The plan of one form. */
export interface Attempt extends Planned {
  /** Why a later form is better than these edits, if it has edits too. */
  readonly drawback?: string | null;
  /** True if no later form is tried, although this one has no edits. */
  readonly isFinal?: boolean;
}

export interface Candidates {
  readonly isCapturedFirst: boolean;
  captured(): Attempt;
  /** Returns null if the explicit form does not apply. */
  explicit(): Attempt | null;
  /** Returns what to report if neither form has edits. */
  refusal(captured: Planned, explicit: Planned | null): Planned;
}

/**
 * Returns the plan of the service's form. Where that is the explicit one and does not fit, returns the captured one with a note.
 * The explicit form is never taken in place of the captured one.
 */
export function chooseForm(candidates: Candidates, context: CodemodContext): Planned {
  if (candidates.isCapturedFirst) return candidates.captured();
  const explicit = candidates.explicit();
  if (explicit !== null && settlesChoice(explicit)) return explicit;
  const captured = candidates.captured();
  if (captured.result.kind !== 'edits')
    return explicit?.result.kind === 'edits' ? explicit : candidates.refusal(captured, explicit);
  if (context.form !== null || context.service.form !== 'explicit') return captured;
  const why = explainWhyNotExplicit(explicit);
  const followUps = [...captured.result.followUps, `This is the captured form, unlike the rest of the service. ${why}`];
  return { ...captured, result: { ...captured.result, followUps } };
}

/** True if the service's form is the captured one. Only the explicit form takes an aggregate from the command line. */
export function prefersCaptured({ form, service, workspace, aggregate }: CodemodContext): boolean {
  const own = service.form ?? (isJoined(workspace, service) ? 'captured' : 'explicit');
  return form === null && own === 'captured' && aggregate.id === null && aggregate.type === null;
}

function settlesChoice({ result, drawback = null, isFinal = false }: Attempt): boolean {
  return isFinal || (result.kind === 'edits' && drawback === null);
}

function explainWhyNotExplicit(explicit: Attempt | null): string {
  if (explicit === null) return 'The explicit form does not know its language, ORM or client.';
  return explicit.drawback ?? describeObstacle(explicit.result);
}

function describeObstacle(result: CodemodResult): string {
  if (result.kind === 'edits') return '';
  if (result.kind !== 'blocked') return result.reason.message;
  return result.reasons[0]?.message ?? result.questions[0]?.text ?? '';
}
