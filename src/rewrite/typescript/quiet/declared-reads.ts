/**
 * Applies the user's answer `only-reads`, which declares that a library function reaches nothing but the database.
 *
 * A call of an unknown library counts as an outside call, before which the scope has to commit. Between a write and its
 * publish, that leaves a gap in which a crash loses the event. A declared call is removed from the trace, which closes
 * the gap. A step's `parts` are the outside calls that a helper of the project makes.
 */
import { isOutsideClient } from '../../../adapters/outside-effects.js';
import { ts } from '../../../core/typescript.js';
import { findIn, isFunctionNode } from '../../../editing/ast.js';
import { libraryReadId, ONLY_READS, type LibraryCall } from '../../engine/questions/protection.js';
import { findOrmRewriter } from '../shared/stacks/orms.js';
import type { Code } from '../shared/trace/code.js';
import { methodOf } from '../shared/trace/external-calls.js';
import { isHandedQuery } from '../shared/trace/library-reads.js';
import { packageExportOf } from '../shared/trace/origins.js';
import { effectOfCall, findPackage } from '../shared/trace/outside-effects.js';
import type { ExternalStep, TraceStep } from '../shared/trace/trace.js';

/** Returns the steps without the calls that are declared to only read. */
export function withoutDeclaredReads(code: Code, steps: readonly TraceStep[]): readonly TraceStep[] {
  if (!hasDeclarations(code)) return steps;
  return steps.flatMap((step): readonly TraceStep[] => {
    if (!isOtherCall(step)) return [step];
    const all = step.parts ?? [step.node];
    const parts = all.filter((part) => findDeclaration(code, part) === null);
    if (parts.length === all.length) return [step];
    if (parts.length === 0) return [];
    return [{ ...step, parts }];
  });
}

/**
 * Returns the package and function that a call runs, or null if the call is not one that can be declared to only read.
 */
export function findLibraryCall(code: Code, call: ts.CallExpression): LibraryCall | null {
  const library = findPackage(code, call);
  if (library === undefined || library === 'database' || findOrmRewriter(library) !== undefined) return null;
  if (isOutsideClient(library)) return null;
  if (effectOfCall(code, call) !== 'unknown') return null;
  if (code.resolved(call)?.effects.publish === true) return null;
  // The declaration is about the library, and not about a callback that it runs.
  if (findIn(call, isFunctionNode) !== undefined || isHandedQuery(code, call)) return null;
  const name = packageExportOf(code, call.expression)?.name ?? methodOf(call);
  if (name === '') return null;
  return { library, name };
}

/** Returns the ids of the declarations that apply to some steps. */
export function listDeclaredReads(code: Code, steps: readonly TraceStep[]): readonly string[] {
  if (!hasDeclarations(code)) return [];
  const calls = steps.filter(isOtherCall).flatMap((step): readonly ts.Node[] => step.parts ?? [step.node]);
  return calls.flatMap((node) => findDeclaration(code, node) ?? []);
}

function hasDeclarations({ context }: Code): boolean {
  return Object.values(context.answers).includes(ONLY_READS);
}

function isOtherCall(step: TraceStep): step is ExternalStep {
  return step.kind === 'external' && step.role === 'other';
}

/** Returns the id of the `only-reads` answer that covers a call, or null. */
function findDeclaration(code: Code, node: ts.Node): string | null {
  if (!ts.isCallExpression(node)) return null;
  const call = findLibraryCall(code, node);
  if (call === null) return null;
  const id = libraryReadId(call);
  if (code.context.answers[id] !== ONLY_READS) return null;
  return id;
}
