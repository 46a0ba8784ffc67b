/**
 * Decides whether only a client's call is captured, or a whole block around it.
 *
 * The block is the call with its set-up and upkeep, such as `connect()` and `disconnect()` (see send-block.ts).
 * `captureCall` runs it after the commit, so code inside it gets the broker's real answer, but its function's callers
 * get no result. A call that is captured alone returns a stand-in for the answer. The choice therefore depends on who
 * reads the result. A flow says who awaits and catches a send; its `reader` is where the result is read, if anywhere.
 */
import { isSameSpan } from '../../../../core/place.js';
import { ts } from '../../../../core/typescript.js';
import { enclosingFunction, findIn, isAsync, isInside, statementOf } from '../../../../editing/ast.js';
import type { ResultUses } from '../../reading/calls/results.js';
import type { Code } from '../../reading/code/code.js';
import { methodOf } from '../../reading/code/method-name.js';
import {
  ancestorsOf,
  isUnder,
  levelsOf,
  rangeOf,
  type TraceFrame,
  type PublishStep,
  type TraceStep,
} from '../../reading/code/steps.js';
import { useOf } from '../../reading/code/uses.js';
import type { ScopeState } from '../edits/scope-edits.js';
import { flowOf, type Flow } from '../../reading/trace/flow.js';
import { stepsUnder } from '../../reading/trace/step-index.js';
import { findResultUses, hasCaptureCall } from './result-rules.js';
import { findSendBlock, type SendBlock } from './send-block.js';

/**
 * Returns the block to run after the commit, or null to capture only the call. With null, the code gets the stand-in,
 * and its set-up is placed like any other call.
 */
export function chooseBlock(state: ScopeState, step: PublishStep): SendBlock | null {
  const { code } = state;
  const block = findSendBlock(state, step);
  if (block === null) return null;
  const usesWithoutBlock = findResultUses(code, step, { isInBlock: false });
  // A block does not run at outbox-only, so what the code does with a job, besides logging it, has to stay outside.
  if (usesJobInBlock(step, block, usesWithoutBlock)) return null;
  if (callersNeedResult(code, step, block)) return null;
  // The stand-in would not do. Inside the block, the code still gets the real answer.
  if (usesWithoutBlock.realAnswerUses.length > 0) return block;
  // The edit serves every handler that reaches it, whichever is rewritten first.
  if (listCallPaths(code, step).some((other) => callersNeedResult(code, other, block))) return null;
  // Both forms work from here on. Only a block keeps the upkeep with the send.
  if (startsBeforeCall(step, block) || hasExternalCall(state, step, block)) return block;
  // Only the stand-in gives the callers a result to read.
  const isResultRead = flowOfSend(step, block).reader !== null;
  return isResultRead ? null : block;
}

/** Whether the block uses the job that a queue returns, as in `const job = await queue.add(…)`, for more than a log. */
function usesJobInBlock({ bus, call }: PublishStep, block: SendBlock, uses: ResultUses): boolean {
  if (bus.answer !== 'job') return false;
  const isInBlock = (node: ts.Node): boolean =>
    node.getSourceFile() === call.getSourceFile() && block.statements.some((each) => isInside(node, each));
  return [...uses.jobIdReads, ...uses.doubtfulUses, ...uses.realAnswerUses].some(isInBlock);
}

/** Whether the block has set-up, or starts with a `try` or an `if` around the call. */
function startsBeforeCall({ call }: PublishStep, block: SendBlock): boolean {
  return block.setUp.length > 0 || block.statements[0] !== statementOf(call)?.statement;
}

/** Whether the block makes a call that may leave the process, such as `disconnect()`, besides the publish. */
function hasExternalCall({ steps }: ScopeState, { frame }: PublishStep, block: SendBlock): boolean {
  return block.statements.some((node) => stepsUnder(steps, { frame, node }).some(({ kind }) => kind === 'external'));
}

/** Whether the callers of the block's function depend on what it returns, which they would no longer get. */
function callersNeedResult(code: Code, step: PublishStep, block: SendBlock): boolean {
  if (flowOfSend(step, block).reader === null) return false;
  const { realAnswerUses, doubtfulUses } = findResultUses(code, step, { isInBlock: true });
  if (realAnswerUses.length > 0) return true;
  const returnsOther = (node: ts.Node): boolean => ts.isReturnStatement(node) && !isInside(step.call, node);
  return doubtfulUses.length > 0 && block.statements.some((each) => findIn(each, returnsOther));
}

/** Returns one copy of the publish for each call of its function that a finding passes through. */
function listCallPaths(code: Code, step: PublishStep): readonly PublishStep[] {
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

/**
 * True for a call that looks like an outside call but only belongs to the send: `.pipe(…)` on the observable of a Nest
 * client, or `channel.once('drain', …)` under an `if`, which is skipped since a captured publish reports success.
 */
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

/**
 * Returns who awaits, catches and reads a send. A block counts as one awaited or returned call, whatever happens inside
 * it.
 */
export function flowOfSend(step: PublishStep, block: SendBlock | null): Flow {
  if (block === null) {
    const returnsPromise = hasCaptureCall(step) ? isAsync(step.frame.fn) : step.bus.isAsync;
    return flowOf(step, returnsPromise);
  }
  const flow = flowOf({ frame: step.frame, node: block.statements[0] }, false);
  const { site, parent } = step.frame;
  const returnsValue = block.statements.some((each) =>
    findIn(each, (node) => ts.isReturnStatement(node) && node.expression !== undefined),
  );
  const callerFlow =
    returnsValue && site !== null && parent !== null ? flowOf({ frame: parent, node: site }, true) : null;
  // `captureCall` gives a promise, also where the block returns an observable.
  const isSubscribed = callerFlow !== null && callerSubscribes(step);
  return { ...flow, reader: callerFlow?.reader ?? (isSubscribed ? step : null) };
}

/** Whether a caller subscribes to the observable of a Nest client that a helper returns, as `lastValueFrom(…)` does. */
function callerSubscribes(step: PublishStep): boolean {
  if (step.bus.transport !== 'nest' || isAsync(step.frame.fn)) return false;
  const callers = levelsOf(step).slice(1);
  return callers.some(({ node }) => useOf(node).isStarted);
}
