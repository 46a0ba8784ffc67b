/**
 * Checks the code that `store` runs inside the transaction. It has to reach one `capture` by pure, synchronous code, and
 * await that directly. A publisher that does not can still be a stored call, which only runs at `send`.
 */
import { ts } from '../../../core/typescript.js';
import { callsIn, decoratorsOf, findIn, isAsync, isInside, statementOf } from '../../../editing/ast.js';
import { refuse } from '../../engine/refusal.js';
import { loopsAround } from '../rules/order.js';
import type { Send } from '../sending/sends.js';
import { isTelemetry } from '../reading/calls/observing-calls.js';
import {
  describe,
  isInFailurePath,
  isQuery,
  isStoredCall,
  isUnder,
  levelsOf,
  type Level,
  type TraceFrame,
  type TraceStep,
} from '../reading/code/steps.js';
import { useOf } from '../reading/code/uses.js';
import { indexOf, stepsUnder } from '../reading/trace/step-index.js';
import { findLastingChange, isComputation } from './inert-code.js';
import type { FormState } from './sites.js';

/** A publish as the function with the `outboxEvent` makes it. */
export interface Publication {
  readonly send: Send;
  /** What moves into the callback of `store`. */
  readonly expression: ts.Expression;
  readonly statement: ts.Statement;
  /** `synchronous`: the expression is no promise, and throws at once. */
  readonly timing: 'awaited' | 'unawaited' | 'synchronous';
  /** The statement returns or keeps its result. */
  readonly isRead: boolean;
  /** The publisher does more after its send. */
  readonly goesOn: boolean;
}

export function readPublication(state: FormState, frame: TraceFrame, send: Send): Publication {
  const { step } = send;
  const levels = levelsOf(step);
  const depth = levels.findIndex((each) => each.frame === frame);
  const { node } = levels[depth] ?? step;
  const inner = levels.slice(0, depth);
  const use = useOf(node);
  const expression = ts.isAwaitExpression(use.node) ? use.node.expression : use.node;
  const holder = use.node.parent;
  const isPlaced =
    ts.isExpression(expression) && isInside(node, expression) && /^(?:await|return|discard)ed$/.test(use.kind);
  const statement = isPlaced ? findHoldingStatement(holder) : null;
  if (!isPlaced || statement === null)
    refuse(
      'publish-result-used',
      `${describe(node)} is part of a larger expression. Await it in a statement of its own.`,
    );
  const awaited = state.isByHand === true ? findIn(expression, ts.isAwaitExpression) : undefined;
  if (awaited !== undefined)
    refuse('publisher-does-more', `${describe(awaited)} is part of the message. Get its value before the commit.`);
  for (const level of state.isByHand === true ? [] : inner) checkPublisherFrame(send, level);
  const goesOn = state.isByHand !== true && checkSteps(state, send, { frame, node: expression });
  const isPromise = !returnsAtOnce(send) || use.isStarted || inner.some((level) => isAsync(level.frame.fn));
  const dropped = isPromise ? 'unawaited' : 'synchronous';
  const isRead = !ts.isExpressionStatement(holder) && !ts.isVoidExpression(holder);
  return { send, expression, statement, timing: use.kind === 'discarded' ? dropped : 'awaited', isRead, goesOn };
}

/** Nest's `emit` returns an observable, and sends whether or not anything subscribes to it. */
function returnsAtOnce({ step, isSynchronous }: Send): boolean {
  return isSynchronous || (step.bus.transport === 'nest' && !levelsOf(step).some(({ node }) => useOf(node).isStarted));
}

/** Returns the statement that does nothing with a value but drop, keep or return it. Null for any other use. */
function findHoldingStatement(holder: ts.Node): ts.Statement | null {
  if (ts.isExpressionStatement(holder) || ts.isReturnStatement(holder)) return holder;
  if (ts.isVariableDeclaration(holder) && ts.isVariableDeclarationList(holder.parent))
    return holder.parent.declarations.length === 1 ? (statementOf(holder)?.statement ?? null) : null;
  const isAssigned = ts.isBinaryExpression(holder) && holder.operatorToken.kind === ts.SyntaxKind.EqualsToken;
  return (isAssigned || ts.isVoidExpression(holder)) && ts.isExpressionStatement(holder.parent) ? holder.parent : null;
}

/** Checks the callback that a patch by hand gives to `store`. `level` is its body. */
export function checkPublisher(state: FormState, level: Level, send: Send): void {
  for (const inner of levelsOf(send.step).filter(({ frame }) => frame !== level.frame))
    checkPublisherFrame(send, inner);
  checkSteps(state, send, level);
}

/** `level` is the send, or the call that leads to it, in one function of the publisher. */
function checkPublisherFrame(send: Send, level: Level): void {
  const { frame, node } = level;
  const site = describe(frame.site ?? node);
  if (frame.kind !== 'call' || isInside(frame.fn, frame.site ?? undefined))
    refuse('publish-in-closure', `${site} publishes in a callback, which 'store' cannot pause.`);
  const [decorator] = decoratorsOf(frame.fn);
  if (decorator !== undefined)
    refuse(
      'helper-decorated',
      `${describe(decorator)} would run inside the transaction, and stay open until the send.`,
    );
  if (loopsAround(level).some((loop) => loop.frame === frame))
    refuse('publish-in-loop', `${site} sends in a loop, and 'store' takes one message.`);
  const span = callsIn(frame.fn).find(
    (call) => call.end <= node.pos && isTelemetry(call) && /span/i.test(call.getText()),
  );
  if (span !== undefined) refuse('publisher-does-more', `${describe(span)} would stay open across the commit.`);
  const { kind } = useOf(node);
  const isBlock = node === send.step.node && send.block !== null;
  const isDirect =
    kind === 'awaited' || kind === 'returned' || (kind === 'discarded' && (returnsAtOnce(send) || isBlock));
  if (!isDirect)
    refuse(
      'publisher-does-more',
      `The publisher does not await ${describe(node)} directly. Return it there, and await the publisher only where you want to wait.`,
    );
}

/** Refuses what would run inside the transaction, or on its connection. Returns true if other work follows the send. */
function checkSteps(state: FormState, send: Send, level: Level): boolean {
  const { code, steps, unclear } = state;
  const { positionOf } = indexOf(steps);
  const isOnWay = ({ frame, node }: TraceStep): boolean =>
    levelsOf(send.step).some((each) => each.frame === frame && isInside(each.node, node));
  const others = stepsUnder(steps, level).filter(
    (step) => step !== send.step && !send.parts.has(step) && !isComputation(state, step),
  );
  const isEarly = (step: TraceStep): boolean =>
    returnsAtOnce(send) || isInFailurePath(step) || positionOf(step) < positionOf(send.step);
  const work = others.filter((step) => step.kind !== 'await');
  const pause = others.find(
    (step) => step.kind === 'await' && positionOf(step) < positionOf(send.step) && !isOnWay(step),
  );
  const obstacle =
    work.find((step) => isEarly(step) || isQuery(step) || step.kind === 'publish') ??
    pause ??
    unclear.find((call) => isUnder(call, level));
  const node = obstacle?.node ?? findIn(level.node, ts.isAwaitExpression);
  if (node !== undefined)
    refuse(
      'publisher-does-more',
      `${describe(node)} belongs to the publish, and cannot run inside a transaction. Run it before the write, or publish through a function that takes only plain data, such as an id.`,
    );
  // MongoDB runs a transaction again after a transient error.
  const moved = isStoredCall(send.step) ? send.step.call.arguments : [level.node];
  const [change] =
    code.context.service.database === 'mongodb' ? moved.flatMap((each) => findLastingChange(code, each) ?? []) : [];
  if (change !== undefined)
    refuse('publisher-does-more', `${describe(change)} would run again with each attempt of the transaction.`);
  return work.length > 0;
}
