// Rules that lower a finding to a warning. Each is only a part of the evidence, and none hides the finding.
import { byPattern } from '../../core/heuristic.js';

/** A number such as `offset` or `page` that a job increases and enqueues is its position in a list. */
export const OFFSET_FIELD = byPattern(
  'offset-field',
  /^(?:current_?|start_?)?(?:offset|skip|page(?:_?(?:number|num|no|index))?)$/i,
);

/** A field such as `cursor` that a job reads, and enqueues with a value that it has fetched, is its position in a list. */
export const CURSOR_FIELD = byPattern(
  'cursor-field',
  /^(?:(?:next_?|last_?)?cursor|(?:next_?)?page_?token|(?:next|continuation)_?token|(?:last|after)_?id|start(?:ing)?_?after)$/i,
);

/** A number such as `attempts` that a job increases after a failure counts its attempts. */
export const ATTEMPT_FIELD = byPattern('attempt-field', /^(?:attempts?|retry|retries|tries)(?:_?(?:count|made))?$/i);

/** A topic with a level such as `ack` or `cmd` goes back to the device whose message names it. */
export const REPLY_TOPIC = byPattern(
  'reply-topic',
  /(?:^|\/)(?:acks?|repl(?:y|ies)|res|resp|responses?|cmd|commands?|down(?:link)?)(?:$|\/)/i,
);
