/**
 * Handles the answer `only-reads`, by which the user declares that a method of a library reaches nothing but the
 * database. A quiet scope commits before a call of an unknown library, such as `$this->pricing->quote($order)`, because
 * it may have outside effects. After such a declaration it need not, which can close the handler's gap.
 */
import { libraryReadId, ONLY_READS, type LibraryCall } from '../../engine/questions/protection.js';
import type { Plan } from '../shared/rules/plan-state.js';
import { nameOf } from '../shared/source/nodes.js';
import type { PhpCode } from '../shared/trace/code.js';
import { findUnknownLibrary } from '../shared/trace/external-calls.js';
import { outsideEffectOf } from '../shared/trace/outside-effects.js';
import type { TraceStep } from '../shared/trace/steps.js';

/** Returns the methods that some steps call, each once. Empty unless all are of unknown libraries. */
export function listLibraryCalls(code: PhpCode, steps: readonly TraceStep[]): readonly LibraryCall[] {
  const calls = steps.map((step) => findLibraryCall(code, step));
  if (!calls.every((call) => call !== null)) return [];
  return [...new Map(calls.map((call) => [libraryReadId(call), call])).values()];
}

/** Whether the user has declared that a step only reads. If so, the answer is recorded as one that the plan used. */
export function isDeclaredRead({ code, verdict }: Plan, step: TraceStep): boolean {
  const call = findLibraryCall(code, step);
  if (call === null) return false;
  const id = libraryReadId(call);
  if (verdict.answerTo(id) === ONLY_READS) verdict.answered[id] = ONLY_READS;
  return verdict.answered[id] === ONLY_READS;
}

/**
 * Returns the library and the method that a step calls, or null if it is not a call that may be declared to only read.
 */
function findLibraryCall(code: PhpCode, step: TraceStep): LibraryCall | null {
  if (step.kind !== 'external' && step.kind !== 'library') return null;
  if (outsideEffectOf(code, step) !== 'unknown' || code.isPublish(step)) return null;
  // A bundle's write, whose hooks run the project's own code.
  if (code.resolved(step)?.effects.write === true) return null;
  const library = findUnknownLibrary(code, step);
  if (library === null) return null;
  return { library, name: nameOf(step.file, step.node) };
}
