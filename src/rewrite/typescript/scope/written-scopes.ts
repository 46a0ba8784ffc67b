/** Reads a scope of one write that stands in the code: its options, and the steps that its work runs today. */
import { isWithin } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import { callsIn, isFunctionNode, type FunctionNode } from '../../../editing/ast.js';
import type { HandlerFindings } from '../../engine/codemod.js';
import { Verdict } from '../../engine/verdict.js';
import type { Code } from '../reading/code/code.js';
import { findScopeDecorator, isOneWriteScope, isScopeCall, findScopeOption } from '../reading/code/scope-syntax.js';
import {
  isPublish,
  isStoredCall,
  levelsOf,
  rangeOf,
  type ExternalStep,
  type Level,
  type PublishStep,
  type TraceStep,
} from '../reading/code/steps.js';
import { ScopeEdits, type ScopeState } from '../writing/edits/scope-edits.js';
import { withoutHarmlessCalls } from '../rules/harmless-calls.js';
import { flowOf } from '../reading/trace/flow.js';
import { Tracer } from '../reading/trace/tracer.js';
import { withNamedQueriesInPlace } from './named-queries.js';
import { isObservable, withSharedState } from '../sending/outside.js';
import { listCalls } from '../rules/waits.js';

export interface WrittenScope {
  /** The call that opens it, or that of its decorator. */
  readonly call: ts.CallExpression;
  readonly work: FunctionNode;
  /** The findings whose messages it stores. */
  readonly findings: HandlerFindings;
}

/** Returns the scopes of one write of a handler that store a message of its findings. */
export function findWrittenScopes(fn: FunctionNode, all: HandlerFindings): readonly WrittenScope[] {
  const decorator = findScopeDecorator(fn);
  const calls = decorator === null ? callsIn(fn).filter(isScopeCall) : [decorator];
  return calls.filter(isOneWriteScope).flatMap((call): WrittenScope | [] => {
    const work = call === decorator ? fn : call.arguments.at(-1);
    if (work === undefined || !isFunctionNode(work)) return [];
    const [first, ...rest] = all.filter(({ publish }) =>
      [publish, ...publish.path].some(({ span }) => isWithin(span, rangeOf(work))),
    );
    return first === undefined ? [] : { call, work, findings: [first, ...rest] };
  });
}

/** Returns the text of an option without its quotes, or null if the scope does not have it. */
export function readOption({ call }: WrittenScope, name: string): string | null {
  return findScopeOption(call, name);
}

/**
 * Traces a scope's work as the planner does, but with each `commitSoFar()` as a step, and with the outside calls of a
 * helper one by one. Of those, it keeps the ones that others can observe and that the owner has not declared harmless.
 */
export function traceWrittenScope(
  code: Code,
  scope: WrittenScope,
): ScopeState & { readonly unclear: readonly Level[] } {
  const { work, findings } = scope;
  const verdict = new Verdict(code.context.answers);
  const statements: readonly ts.Node[] = work.body === undefined ? [] : [work.body];
  const option = readOption(scope, 'inTransaction');
  const isInTransaction = option === 'true' || (option === 'false' && readOption(scope, 'withdraw') !== null);
  const root = { parent: null, site: null, kind: 'root', fn: work, statements, isInTransaction } as const;
  const tracer = new Tracer(code, findings, verdict).forOneWriteScope().listingCommits();
  const state: ScopeState = {
    code,
    subject: findings[0].handler,
    findings,
    host: work,
    kind: 'handler',
    region: { fn: work, statements, isReturned: false, isInTransaction },
    steps: withNamedQueriesInPlace(tracer.trace(root, { isBounded: false })),
    verdict,
    edits: new ScopeEdits(code, verdict, true),
  };
  const { steps } = withoutHarmlessCalls(code, withSharedState(state));
  const toCalls = (step: TraceStep): readonly TraceStep[] => {
    if (isPublish(step) && !isStored(scope, step)) {
      const wait = step.bus.isAsync && !flowOf(step, true).isUnawaited ? 'certain' : 'none';
      const call: ExternalStep = { kind: 'external', role: 'other', frame: step.frame, node: step.node, wait };
      return isInCallOf(call, isHarmlessMarker) ? [] : [call];
    }
    if (step.kind !== 'external') return [step];
    if (!isObservable({ ...state, steps }, step)) return [];
    return listCalls(step)
      .filter((call) => !isInCallOf(call, isHarmlessMarker))
      .map((call): ExternalStep => (step.role === 'broker' ? { ...call, role: 'broker' } : call));
  };
  return { ...state, steps: steps.flatMap(toCalls), unclear: tracer.unclear };
}

/** False for a publish that has been added since the rewrite. To the scope, that is an outside call like any other. */
function isStored({ findings }: WrittenScope, step: PublishStep): boolean {
  return (
    step.isCaptured || isStoredCall(step) || findings.some(({ publish }) => isWithin(publish.span, rangeOf(step.node)))
  );
}

/** True if a step runs in the arguments of a call that passes `test`, directly or through further calls. */
export function isInCallOf(step: Level, test: (call: ts.CallExpression) => boolean): boolean {
  return levelsOf(step).some(({ node }) => ts.findAncestor(node, (each) => ts.isCallExpression(each) && test(each)));
}

function isHarmlessMarker({ expression, arguments: [call] }: ts.CallExpression): boolean {
  return /(?:^|\.)harmless$/.test(expression.getText()) && call !== undefined && isFunctionNode(call);
}
