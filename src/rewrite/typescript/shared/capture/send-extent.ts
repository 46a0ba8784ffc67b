/**
 * Decides how much of the code around a client's call belongs to its send.
 *
 * That code is the block: the call and its set-up or upkeep, such as `connect()` and `disconnect()`, which
 * `captureCall` runs after the commit. Without a block only the call is captured, and returns a stand-in for the
 * broker's answer. A flow says who awaits and catches a send; its `reader` is where the result is read, if anywhere.
 */
import { isSameSpan } from '../../../../core/place.js';
import { ts } from '../../../../core/typescript.js';
import { enclosingFunction, findIn, isAsync, isInside, statementOf } from '../../../../editing/ast.js';
import type { ScopeState } from '../edits/scope-edits.js';
import type { Code } from '../trace/code.js';
import { methodOf } from '../trace/external-calls.js';
import { flowOf, type Flow } from '../trace/flow.js';
import {
  ancestorsOf,
  isUnder,
  levelsOf,
  rangeOf,
  type TraceFrame,
  type PublishStep,
  type TraceStep,
} from '../trace/trace.js';
import { useOf } from '../trace/uses.js';
import { findResultUses } from './result-rules.js';
import { findSendBlock, type SendBlock } from './send-block.js';

/** Returns the block to defer. Without one, the code gets the stand-in, and its set-up is placed like any other call. */
export function blockOf(state: ScopeState, step: PublishStep): SendBlock | null {
  const { code, steps } = state;
  const block = findSendBlock(state, step);
  if (block === null) return null;
  // A block does not run at outbox-only, so what the code does with a job, besides logging it, has to stay outside.
  const own = findResultUses(code, step, false);
  const isInBlock = (node: ts.Node): boolean =>
    node.getSourceFile() === step.call.getSourceFile() && block.statements.some((each) => isInside(node, each));
  if (step.bus.answer === 'job' && [...own.ids, ...own.escapes, ...own.needs].some(isInBlock)) return null;
  if (needsOwnResult(code, step, block)) return null;
  // Inside the block, the code still gets the real answer that it needs.
  if (own.needs.length > 0) return block;
  // The edit serves every handler that reaches it, whichever is rewritten first.
  if (otherPaths(code, step).some((other) => needsOwnResult(code, other, block))) return null;
  if (block.moved.length > 0 || block.statements[0] !== statementOf(step.call)?.statement) return block;
  const hasUpkeep = steps.some(
    (each) => each.kind === 'external' && block.statements.some((node) => isUnder(each, { frame: step.frame, node })),
  );
  if (hasUpkeep) return block;
  if (flowOfSend(step, block).reader === null) return block;
  return null;
}

/** Whether the callers of the block's function depend on what it returns, which they would no longer get. */
function needsOwnResult(code: Code, step: PublishStep, block: SendBlock): boolean {
  if (flowOfSend(step, block).reader === null) return false;
  const { needs, escapes } = findResultUses(code, step, true);
  const returnsOther = (node: ts.Node): boolean => ts.isReturnStatement(node) && !isInside(step.call, node);
  return needs.length > 0 || (escapes.length > 0 && block.statements.some((each) => findIn(each, returnsOther)));
}

/** Returns the publish as each call of its function in a dual write reaches it. */
function otherPaths(code: Code, step: PublishStep): readonly PublishStep[] {
  const range = rangeOf(step.call);
  const sites = code.context.analysis.result.findings
    .filter(({ publish }) => isSameSpan(publish.span, range))
    .flatMap(({ publish }) => publish.path.slice(-1))
    .flatMap((site) => code.callAt(site.span) ?? []);
  return [...new Set(sites)].flatMap((site) => {
    const fn = enclosingFunction(site);
    if (fn === null || step.frame.kind !== 'call') return [];
    const parent: TraceFrame = { parent: null, site: null, kind: 'root', fn };
    return { ...step, frame: { ...step.frame, parent, site } };
  });
}

/** Operators on the stand-in stay in the process, and a channel that reports success is not waited for to drain. */
export function isPartOfSend(step: TraceStep, publish: PublishStep): boolean {
  const { transport } = publish.bus;
  if (transport !== 'nest' && transport !== 'amqp') return false;
  if (step.kind !== 'external' || !ts.isCallExpression(step.node)) return false;
  if (transport === 'nest') return methodOf(step.node) === 'pipe' && isUnder(publish, step);
  return (
    methodOf(step.node) === 'once' &&
    step.node.arguments.some((each) => ts.isStringLiteralLike(each) && each.text === 'drain') &&
    levelsOf(step).some((level) => ancestorsOf(level).some(ts.isIfStatement))
  );
}

/** A block is awaited or returned in place of its statements. What happens inside it does not change. */
export function flowOfSend(step: PublishStep, block: SendBlock | null): Flow {
  if (block === null) {
    // The two differ if an earlier rewrite has put `captureCall` around the call.
    const returnsPromise = step.node === step.call ? step.bus.isAsync : isAsync(step.frame.fn);
    return flowOf(step, returnsPromise);
  }
  const flow = flowOf({ frame: step.frame, node: block.statements[0] }, false);
  const { site, parent } = step.frame;
  const returnsValue = block.statements.some((each) =>
    findIn(each, (node) => ts.isReturnStatement(node) && node.expression !== undefined),
  );
  const above = returnsValue && site !== null && parent !== null ? flowOf({ frame: parent, node: site }, true) : null;
  // `captureCall` gives a promise, also where the block returns an observable.
  const isSubscribed =
    above !== null &&
    step.bus.transport === 'nest' &&
    !isAsync(step.frame.fn) &&
    levelsOf(step)
      .slice(1)
      .some(({ node }) => useOf(node).isStarted);
  return { ...flow, reader: above?.reader ?? (isSubscribed ? step : null) };
}
