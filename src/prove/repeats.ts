/** Compares what a stored call sends in its request with what it sends when the crash pass repeats it from its row. */
import { messagesOf, type TracedMessage, type TraceRecord } from './record.js';

/** Returns how a repeat differs from every live call of its function, or null if one has sent the same. */
export function findRepeatFault(repeat: TracedMessage, on: readonly TraceRecord[]): string | null {
  const { type, repeatedSends, repeatError } = repeat;
  const live = messagesOf(on).filter((each) => each.type === type && each.sends !== undefined);
  if (repeatedSends === undefined || live[0] === undefined) return null;
  // A dropped send returns a placeholder, on which the code after it may fail.
  const failsEarly = repeatError !== undefined && repeatedSends.length === 0;
  if (failsEarly && !live.some(({ error }) => error === repeatError))
    return `throws ${repeatError} when it is repeated`;
  const sent = listSends(repeatedSends);
  if (live.some(({ sends }) => listSends(sends) === sent)) return null;
  return `sends ${sent} when it is repeated, but ${listSends(live[0].sends)} in its request`;
}

/** The size of a fan-out depends on rows that an earlier pass may have added, so equal messages count once. */
function listSends(sends: readonly string[] = []): string {
  return sends.length === 0 ? 'nothing' : [...new Set(sends)].sort().join(' and ');
}
