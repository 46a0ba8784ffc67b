/** Finds the inboxes that make a restart lose more messages, for `check` and `update`. */
import { usesInbox, type Subscriber } from '../core/finding.js';
import { invocation, shellWord } from '../core/invocation.js';
import { subscriberSubject } from '../core/subject.js';
import { contextFor, type RewriteInput } from './engine/context.js';
import { isPhp } from './engine/languages.js';

export interface LossyInbox {
  readonly subscriber: Subscriber;
  readonly message: string;
  readonly fix: string;
}

/** Leaves out those whose loss the user has accepted with an answer. */
export async function findLossyInboxes(input: RewriteInput): Promise<readonly LossyInbox[]> {
  const { subscribers } = input.analysis.result;
  const onNode = subscribers.filter((each) => usesInbox(each) && !isPhp(each.file) && each.scanFile === undefined);
  if (onNode.length === 0) return [];
  const { findEarlyAck } = await import('./typescript/inbox/early-ack.js');
  const { Code } = await import('./typescript/reading/code/code.js');
  return onNode.flatMap((subscriber) => {
    const { name, file, line } = subscriber;
    const context = contextFor(input, file, {});
    const earlyAck = findEarlyAck(new Code(context, true), subscriber);
    if (earlyAck === null || context.answers[earlyAck.id] !== undefined) return [];
    const undo = `${invocation} inbox ${shellWord(subscriberSubject(subscriber, subscribers))} --undo --write`;
    return {
      subscriber,
      message: `A restart loses the messages that wait for the inbox of '${name}' (${file}:${line}). ${earlyAck.cause}`,
      fix: `${earlyAck.advice} Or remove the inbox with '${undo}'.`,
    };
  });
}
