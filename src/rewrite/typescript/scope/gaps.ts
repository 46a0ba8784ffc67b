/**
 * Explains the gaps of a scope, for the question that `rewrite` asks about them. A gap is a step between the last write
 * and its publish at which the write has committed already, so that a crash loses the event:
 *
 *   await orders.insert(order);
 *   await payments.charge(order);  // the gap
 *   await queue.add('placed', { id });
 *
 * Each gap lists the functions that the user may declare harmless.
 */
import type { ts } from '../../../core/typescript.js';
import type { DeclarableCall } from '../../engine/questions/protection.js';
import { findChain, isInvocation } from '../reading/code/chains.js';
import { describe, isQuery, isUnder, levelsOf, type Level, type TraceStep } from '../reading/code/steps.js';
import { listDeclarableCalls } from '../rules/harmless-calls.js';
import { indexOf } from '../reading/trace/step-index.js';
import { classifyCursor } from '../rules/cursors.js';
import { findWaitForJob } from '../rules/awaited-jobs.js';
import { describeCallInWay } from '../sending/broker-calls.js';
import { describeLockedValue } from '../rules/locked-values.js';
import type { Draft } from './draft.js';
import { classifyCall } from './holds.js';
import { describeObservableReadHook } from '../sending/hook-effects.js';
import { cannotBeMarked } from '../rules/marker-places.js';
import { mayTimeOut } from '../sending/outside.js';
import { findUnseenOutput, hasUnseenOutput } from '../sending/unseen-output.js';
import { listCalls } from '../rules/waits.js';

export interface Gap {
  readonly node: ts.Node;
  /** A sentence that says why a read, a transaction or a send is a gap. Null for an ordinary outside call. */
  readonly cause: string | null;
  /** Empty if the answer `harmless` cannot cover it. */
  readonly declarable: readonly DeclarableCall[];
  /** True if the write commits there in every run. */
  readonly isCertain: boolean;
  /** The draft in which it was found. */
  readonly draft: Draft;
}

export function explainGaps(draft: Draft, gaps: readonly Level[]): readonly Gap[] {
  return gaps.map((gap) => ({
    node: gap.node,
    cause: explainCause(draft, gap),
    declarable: isWaitingConnect(draft, gap) ? [] : listDeclarableCalls(draft.state.code, draft.state.steps, gap),
    isCertain: draft.coverage.messages.some(({ certainGaps }) => certainGaps.includes(gap)),
    draft,
  }));
}

/** Returns the functions of a gap for which the answer `harmless` would have an effect. */
export function listOfferedCalls({ draft: { state }, node, declarable }: Gap): readonly DeclarableCall[] {
  const calls = state.steps.filter((step) => step.kind === 'external').filter((step) => step.node === node);
  return calls.some((call) => cannotBeMarked(state.code, state.steps, call)) ? [] : declarable;
}

/** True for a client's first connect. No answer can make it harmless, and no publish can move before it. */
export function isWaitingConnect({ state, commits }: Draft, gap: Level): boolean {
  const step = findStep(state.steps, gap);
  return step?.kind === 'external' && step.role === 'broker' && commits.barriers.get(step)?.length === 0;
}

/** Returns a gap as a step, if it is one. */
function findStep(steps: readonly TraceStep[], gap: Level): TraceStep | undefined {
  return steps[indexOf(steps).positionOf(gap as TraceStep)];
}

function explainCause(draft: Draft, gap: Level): string | null {
  const { sends, state } = draft;
  const { code, steps } = state;
  const own = findStep(steps, gap);
  const call = own?.kind === 'external' ? own : undefined;
  if (isWaitingConnect(draft, gap))
    return `The write commits whenever ${describe(gap.node)} has to wait for a connection. To prevent that, move it before the write.`;
  if (code.generatedName(gap.node) === 'commitSoFar') return `${describe(gap.node)} commits the write.`;
  if (call?.role === 'loader')
    return `${describe(gap.node)} may wait for a query outside the transaction, since other calls can share its loader.`;
  const hook = call?.read === undefined ? null : describeObservableReadHook(state, call.read);
  if (hook !== null) return `${describe(gap.node)} may run ${hook}.`;
  if (call?.read !== undefined && classifyCursor(code, steps, call.read) === 'certain')
    return `The write has to commit before ${describe(gap.node)}, whose cursor runs outside the transaction and could miss it.`;
  if (call?.isBlind === true)
    return `The write has to commit before ${describe(gap.node)}, or concurrent requests would miss each other's rows.`;
  if (own !== undefined && isQuery(own) && own.action === 'transaction')
    return `The write has to commit before ${describe(gap.node)}, which begins a transaction of its own.`;
  if (isInvocation(gap.node) && findChain(code, gap.node) !== null && mayTimeOut(code, gap))
    return `The write has to commit before ${describe(gap.node)}, because the client may time that read out, by its own option or the pool's.`;
  if (call !== undefined && draft.commits.points.some(({ level }) => isUnder(call, level))) {
    const output = hasUnseenOutput(code, call) ? findUnseenOutput(code, call.node) : null;
    if (output !== null && output !== call.node)
      return `The write has to commit before ${describe(gap.node)}, because the runtime cannot delay ${describe(output)}.`;
    if (output === null && listCalls(call).every((each) => classifyCall(state, each) === 'unknown'))
      return `The write has to commit before ${describe(gap.node)}, which could otherwise overtake an earlier send.`;
  }
  const send = sends.find(({ step }) => levelsOf(step).some(({ node }) => node === gap.node));
  if (send === undefined || send.lostWork !== null) return null;
  if (send.isPhantom || send.isInTransaction) {
    const wait = findWaitForJob(state.code, send.step);
    if (wait !== undefined)
      return `${describe(gap.node)} has to be sent inside your transaction, as today: ${describe(wait)} may wait for its subscriber.`;
    const why = send.isPhantom
      ? (describeCallInWay(state.code, send.step, send.step.call) ??
        describeLockedValue(state.code, send.step) ??
        "the code goes on with the broker's answer or error")
      : 'it precedes every query of the scope';
    return `${describe(gap.node)} has to be sent inside your transaction, as today: ${why}.`;
  }
  return `${describe(gap.node)} is sent before the next message is stored.`;
}
