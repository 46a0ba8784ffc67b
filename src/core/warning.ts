import type { HeuristicId } from './heuristic.js';
import type { Place } from './place.js';

/** Evidence that a message does not announce the write next to it, or that an outbox would not save it. */
export type WarningReason =
  /** Its broker keeps nothing for a subscriber that is not connected. */
  | 'not-kept'
  /** It is published only if sending the same data directly has failed. */
  | 'fallback'
  /** A job that has failed enqueues its next attempt. */
  | 'retry'
  /** A job enqueues its own next page. */
  | 'next-page'
  /** It answers the device whose message is being handled. */
  | 'reply'
  /** It is made from the answer of an outside call, and the write comes later and uses none of its data. */
  | 'outside-call'
  /** The write or the message comes from a call that has another purpose, such as a key that is made once. */
  | 'side-effect';

/** Why a finding that would be an error is only a warning. Its place is that of the evidence. */
export interface Warning extends Place {
  readonly reason: WarningReason;
  /** The evidence, as a sentence that quotes the code. */
  readonly text: string;
  /** The rule by name that the evidence needs, if any. */
  readonly heuristic?: HeuristicId;
}

/** Returns the evidence for people, with its place. */
export function describeWarning({ text, file, line }: Warning): string {
  return `Only a warning (${file}:${line}). ${text}`;
}
