/** The limits of a protection that come of the handler's own `catch` blocks. */
import { note, type Note } from '../../../core/note.js';
import { listAlternatives } from '../../engine/questions/protection.js';
import { describe, levelsOf, type TraceStep } from '../reading/code/steps.js';
import { isInCatch } from '../reading/trace/flow.js';
import type { Draft } from './draft.js';
import type { Part } from './regions.js';

export function findCatchNotes(parts: readonly Part[]): readonly Note[] {
  return describeSendsInCatch(parts.map(({ draft }) => draft));
}

function describeCall(step: TraceStep): string {
  return describe((levelsOf(step).at(-1) ?? step).node);
}

/** A `catch` can be reached before any write, or after a failed one, whose predecessors have committed by then. */
function describeSendsInCatch(drafts: readonly Draft[]): readonly Note[] {
  const calls = drafts
    .flatMap(({ sends }) => sends)
    .filter(({ step }) => isInCatch(step))
    .map(({ step }) => describeCall(step));
  if (calls.length === 0) return [];
  const text = `${listAlternatives(calls)} publishes in a 'catch'. If no write has succeeded just before, that event is stored by itself, and a crash until then loses it, as today.`;
  return [note('limit', text)];
}
