/**
 * Checks that each publish of a scope can be captured, and writes the capture: `capture(bus, client).publish(…)`.
 *
 * A publish with a block, the statements that connect or close its client, gets `captureCall` around those instead.
 */
import { busLabel } from '../../../../core/finding.js';
import { note } from '../../../../core/note.js';
import { isSameSpan } from '../../../../core/place.js';
import { ts } from '../../../../core/typescript.js';
import { findBuffer } from '../../reading/calls/buffers.js';
import { passesThrough } from '../../reading/calls/repeated-calls.js';
import { describe, isPublish, rangeOf, receiverOf, type PublishStep } from '../../reading/code/steps.js';
import type { ScopeState } from '../edits/scope-edits.js';
import { callBusRewriter } from '../../reading/stacks/buses.js';
import { capturePackagePublish } from './capture-package.js';
import { hasCaptureCall } from './result-rules.js';
import { noteSecrets } from './secrets.js';
import { writeSendBlock, type SendBlock } from './send-block.js';
import { checkGuard, keepOptionalChain } from './send-guards.js';

/** Wraps the client of each publish, or replaces its block. */
export function writeCaptures(state: ScopeState, blocks: ReadonlyMap<PublishStep, SendBlock | null>): void {
  const { edits } = state;
  for (const [step, block] of blocks) {
    const isRepeatedCall = step.bus === callBusRewriter;
    if (isRepeatedCall) capturePackagePublish(state, step);
    if (block === null && !step.isCaptured) keepOptionalChain(state, step);
    if (isRepeatedCall || step.isCaptured || !edits.isNew(step.call, 'send')) continue;
    if (block === null) edits.wrap(receiverOf(step), 'capture', `${step.bus.name}, `);
    else writeSendBlock(state, step, block);
    edits.need(step.call, step.bus.name, `buses/${step.bus.file}`);
  }
}

/** Refuses if the scan has reported a publish that the tracer did not find as a call on a client. */
export function checkFound({ steps, findings, verdict }: ScopeState): void {
  const publishes = steps.filter(isPublish);
  for (const { publish } of findings) {
    if (publishes.some(({ call }) => isSameSpan(rangeOf(call), publish.span) || passesThrough(publish, call))) continue;
    if (publish.isCommand)
      verdict.refuse(
        'no-codemod',
        `The call of '${busLabel(publish)}' (${publish.file}:${publish.line}) is a request: its receiver replies, and would not skip a resent copy. Make it an event on both sides, such as 'emit' with '@EventPattern', and run this again.`,
      );
    else
      verdict.refuse(
        'no-codemod',
        `The publish to '${busLabel(publish)}' (${publish.file}:${publish.line}) is not a call that a scope can store. Store the event by hand, with 'store' beside the write; 'outboxify relay --transport <name>' writes what publishes it.`,
      );
  }
}

/**
 * Checks that a call's arguments are one message that the relay can send again, and notes what the relay will not do.
 */
export function checkCapturable(state: ScopeState, step: PublishStep, block: SendBlock | null): void {
  const { verdict } = state;
  const { call, client, bus } = step;
  const buffer = findBuffer(step);
  if (buffer !== null)
    verdict.refuse(
      'publisher-does-more',
      `${describe(call)} sends what waits in ${describe(buffer)}. That holds the messages of other requests, which a rollback would discard, while this one's may stay behind unstored. Publish this event without the buffer, or through a function that takes it as plain data and only buffers it.`,
    );
  if (bus.isRequest === true) checkRequest(state, step);
  if (client.kind === ts.SyntaxKind.SuperKeyword)
    verdict.refuse('publish-options', `${describe(call)} is made on 'super'. Make the call on a client.`);
  if (block === null && !hasCaptureCall(step)) checkGuard(state, step);
  noteSecrets(state, step);
  const statements = block === null ? [] : [...block.setUp, ...block.statements];
  const declaresDestination = statements.some((each) => /\.assert(?:Exchange|Queue)\(/.test(each.getText()));
  if (declaresDestination)
    verdict.notes.addAbout(describe(call), (calls) =>
      note(
        'task',
        `A resend does not declare the exchange or queue of ${calls}. Before outbox-only, make it durable or have its subscribers declare it.`,
      ),
    );
  if (bus.isFleeting === true)
    verdict.notes.add(
      `${bus.transport} keeps nothing for a subscriber that is not connected: the outbox guarantees the publish, not its receipt.`,
    );
}

/** A request of version 2 of the AWS SDK can be captured only in the form `sqs.sendMessage(params).promise()`. */
function checkRequest({ verdict }: ScopeState, { call, bus }: PublishStep): void {
  const isSentAsPromise = ts.isPropertyAccessExpression(call.parent) && call.parent.name.text === 'promise';
  if (call.arguments.length > 1 || !isSentAsPromise)
    verdict.refuse(
      'publish-options',
      `${describe(call)} is not sent by '.promise()'. Call that on it, and await the result.`,
    );
  verdict.notes.add(
    `A relay (an optional process that sends stored events) sends with '@aws-sdk/client-${bus.transport}', which has to be installed. It does not see 'AWS.config': give it region and credentials in the environment.`,
  );
}
