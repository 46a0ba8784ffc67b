/**
 * Chooses between the two forms of a rewrite or an inbox. The captured form wraps the existing code in a scope. The
 * explicit form spells the transaction out, and supports fewer stacks:
 *
 *     withOutbox(options, async () => { … })                                       // captured
 *     dataSource.transaction(async (manager) => { …; await store(manager, …); })   // explicit
 *
 * A service that uses the explicit form falls back to the captured one. There is no fallback in the other direction.
 */
import type { CodemodResult } from '../../../core/outcome.js';
import { hasDatabase } from '../../../workspace/joins.js';
import type { CodemodContext, Planned } from '../../engine/codemod.js';

/** The plan of one form. */
export interface Attempt extends Planned {
  /** Why the captured form is better than these edits, provided that it has edits too. */
  readonly drawback?: string | null;
  /** True if the captured form is not to be tried, even if this one has no edits. */
  readonly isFinal?: boolean;
}

/** How to plan each form for one handler or subscriber. A form is planned only when it is needed. */
export interface Candidates {
  readonly isCapturedFirst: boolean;
  captured(): Attempt;
  /** Returns null if the explicit form does not apply. */
  explicit(): Attempt | null;
  /** Returns what to report if neither form has edits. */
  refusal(captured: Planned, explicit: Planned | null): Planned;
}

/**
 * Returns the plan of the service's form. If that is the explicit one and it is refused or has a drawback, returns the
 * captured one, with a note if the service's configuration asks for the explicit form.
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
  const serviceForm = service.form ?? (hasDatabase(workspace, service) ? 'captured' : 'explicit');
  return form === null && serviceForm === 'captured' && aggregate.id === null && aggregate.type === null;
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
