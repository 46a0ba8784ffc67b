/** Applies the owner's declarations that a function of a library only reads. */
import { isOutsideClient } from '../../../adapters/outside-effects.js';
import { ts } from '../../../core/typescript.js';
import { findIn, isFunctionNode } from '../../../editing/ast.js';
import { libraryReadId, ONLY_READS, type LibraryCall } from '../../engine/questions/protection.js';
import { findOrmRewriter } from '../stacks/orms.js';
import type { Code } from '../trace/code.js';
import { methodOf } from '../trace/external-calls.js';
import { isHandedQuery } from '../trace/library-reads.js';
import { packageExportOf } from '../trace/origins.js';
import { effectOfCall, findPackage } from '../trace/outside-effects.js';
import type { Step } from '../trace/trace.js';

/** Returns the function that a call runs, if it is a library's and its effect is not known. */
export function findLibraryCall(code: Code, call: ts.CallExpression): LibraryCall | null {
  const library = findPackage(code, call);
  if (library === undefined || library === 'database' || findOrmRewriter(library) !== undefined) return null;
  if (
    isOutsideClient(library) ||
    effectOfCall(code, call) !== 'unknown' ||
    code.resolved(call)?.effects.publish === true
  )
    return null;
  // The declaration is about the library, and not about a callback that it runs.
  if (findIn(call, isFunctionNode) !== undefined || isHandedQuery(code, call)) return null;
  const name = packageExportOf(code, call.expression)?.name ?? methodOf(call);
  return name === '' ? null : { library, name };
}

export function withoutDeclaredReads(code: Code, steps: readonly Step[]): readonly Step[] {
  const { answers } = code.context;
  if (!Object.values(answers).includes(ONLY_READS)) return steps;
  const isDeclared = (node: ts.Node): boolean => {
    const call = ts.isCallExpression(node) ? findLibraryCall(code, node) : null;
    return call !== null && answers[libraryReadId(call)] === ONLY_READS;
  };
  return steps.flatMap((step): readonly Step[] => {
    if (step.kind !== 'external' || step.role !== 'other') return [step];
    const all = step.parts ?? [step.node];
    const parts = all.filter((part) => !isDeclared(part));
    if (parts.length === all.length) return [step];
    return parts.length === 0 ? [] : [{ ...step, parts }];
  });
}
