/**
 * Checks a publish that takes a callback, such as `channel.publish(…, (error) => …)`.
 *
 * Once the publish is captured, the callback is told of success at once, with a stand-in for the broker's answer.
 */
import { isFunctionNode, type FunctionNode } from '../../../../editing/ast.js';
import { identifiersIn } from '../../../../editing/scope.js';
import { confirmQuestion } from '../../../engine/questions/sends.js';
import { questionId } from '../../../engine/verdict.js';
import type { PlanState } from '../rules/plan-state.js';
import { NO_STAND_IN, standInOf } from '../stacks/stand-ins.js';
import { onlyReports, settlerOf } from '../trace/observers.js';
import { ANSWER, ResultWalk } from '../trace/results.js';
import { describe, fileOf, type PublishStep } from '../trace/trace.js';
import { refuseResult } from './result-rules.js';

/** The files in the run time's `buses/` that report success to a callback. */
const ANSWERS_CALLBACK = /^(?:amqplib|amqp-connection-manager|aws|node-rdkafka|pubsub|redis)$/;

export function callbackOf({ call }: PublishStep): FunctionNode | undefined {
  const last = call.arguments.at(-1);
  if (last === undefined || !isFunctionNode(last)) return undefined;
  return last;
}

/** A callback for the broker's confirmation runs before the commit, so it may only log and settle a promise. */
export function checkCallback(state: PlanState, step: PublishStep): void {
  const { code, verdict } = state;
  const { call, bus, frame, method, repeated } = step;
  const callback = callbackOf(step);
  if (!call.arguments.some(isFunctionNode)) return;
  const isAnswered = repeated?.at === 'client' ? repeated.client.hasCallback === true : ANSWERS_CALLBACK.test(bus.file);
  if (callback === undefined || !isAnswered || !onlyReports(callback, frame))
    return verdict.refuse(
      'publish-options',
      `${describe(call)} takes a callback that cannot be answered before the commit. Await a plain call on the client.`,
    );
  const standIn = /^(?:aws|pubsub|redis)$/.test(bus.file) ? standInOf(bus) : NO_STAND_IN;
  const walk = new ResultWalk(code, standIn);
  for (const answer of callback.parameters.slice(1)) walk.bind(answer, frame, ANSWER);
  // A use for which only the real answer will do.
  const [need] = walk.uses.needs;
  if (need !== undefined) return refuseResult(state, step, need);
  const change = `is told at once that the send has succeeded, with ${standIn.text} as the answer. A failed send is logged, and the message waits in the outbox until recovery or a relay sends it.`;
  if (identifiersIn(callback).every((name) => settlerOf(name, frame) === null))
    return void verdict.notes.add(`The callback of ${describe(call)} ${change}`);
  verdict.decide({ id: questionId('confirm', fileOf(call), method), ...confirmQuestion(describe(call), change) });
}
