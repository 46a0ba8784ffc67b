/**
 * Finds the default scopes that lose protection when their runtime begins to hold output. They await an outside call while
 * they hold a write, and were written before such a call got a marker (see scope/markers.ts).
 */
import type { Place } from '../../core/place.js';
import { ts } from '../../core/typescript.js';
import { lineOf, type FunctionNode } from '../../editing/ast.js';
import { contextFor, type RewriteInput } from '../engine/context.js';
import { Verdict } from '../engine/verdict.js';
import { findCallsToMark } from './scope/markers.js';
import { isObservable } from './scope/outside.js';
import { Code } from './reading/code/code.js';
import { findScopeDecorator, findScopeOption, isDefaultScope } from './reading/code/scope-syntax.js';
import { describe, fileOf, isPublish, isWrite, type ExternalStep } from './reading/code/steps.js';
import { ScopeEdits } from './writing/edits/scope-edits.js';
import { withoutHarmlessCalls } from './rules/harmless-calls.js';
import { findScopes, traceScope, workOf } from './undo/other-scopes.js';
import { namesAround } from './undo/places.js';

/** A default scope that waits for its own output. */
export interface WaitingScope extends Place {
  readonly handler: string;
  /** The calls without a marker, each with its file and line. Empty if only its `idleMs` shows that it waits. */
  readonly calls: readonly string[];
}

/** Returns the calls and the decorated methods that open a default scope which may hold a write. */
export function findHoldingScopes(workspace: RewriteInput['workspace']): readonly ts.Node[] {
  return findScopes(workspace).filter((scope) => {
    const call = findOpener(scope);
    return call !== null && isDefaultScope(call) && findScopeOption(call, 'holds') !== 'none';
  });
}

/** Returns null for a scope that keeps its protection. */
export function toWaitingScope(input: RewriteInput, scope: ts.Node): WaitingScope | null {
  const file = fileOf(scope);
  const code = new Code(contextFor(input, file, {}), true);
  const unmarked = workOf(scope).flatMap((work) => findUnmarkedCalls(code, work));
  const calls = [...new Set(unmarked.map(({ node }) => describe(node)))];
  const opener = findOpener(scope);
  const hasIdleMs = opener !== null && findScopeOption(opener, 'idleMs') !== null;
  if (calls.length === 0 && !hasIdleMs) return null;
  const finding = input.analysis.result.findings.find(
    ({ handler: { span } }) => span.file === file && span.start < scope.end && scope.end <= span.end,
  );
  const handler = finding?.handler.name ?? namesAround(scope).join('.');
  return { handler, file, line: lineOf(scope), calls };
}

function findUnmarkedCalls(code: Code, fn: FunctionNode): readonly ExternalStep[] {
  const { findings } = code.context.analysis.result;
  const subject = findings[0]?.handler;
  if (fn.body === undefined || subject === undefined) return [];
  const { steps: kept, allSteps: steps } = withoutHarmlessCalls(code, traceScope(fn, code));
  const verdict = new Verdict(code.context.answers);
  const region = { fn, statements: [fn.body], isReturned: false };
  const edits = new ScopeEdits(code, verdict, true);
  const state = { code, subject, findings, host: fn, kind: 'handler', region, steps, verdict, edits } as const;
  // A publish may be deferred and a connect may be skipped, so neither counts as a commit.
  const commits = kept.filter((step) => isObservable(state, step) && step.role === 'other');
  return findCallsToMark(state, {
    writes: steps.filter(isWrite),
    publishes: steps.filter(isPublish),
    listCommits: () => commits,
  });
}

function findOpener(scope: ts.Node): ts.CallExpression | null {
  return ts.isCallExpression(scope) ? scope : findScopeDecorator(scope);
}
