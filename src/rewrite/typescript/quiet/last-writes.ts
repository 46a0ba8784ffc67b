/** Names the writes that commit together with an event, for the note of the protection `last-write`. */
import { listAlternatives } from '../../engine/questions/protection.js';
import { describe, levelsOf } from '../shared/trace/trace.js';
import type { Part } from './spans.js';

/** Names each write by the handler's own call that leads to it, which is the one that the patch shows. */
export function describeLastWrites(parts: readonly Part[]): string {
  const writes = parts.flatMap(({ draft: { coverage }, protections }) =>
    coverage.messages.flatMap(({ send, lastWrites }) =>
      protections.get(send.step) === 'last-write' ? lastWrites : [],
    ),
  );
  return listAlternatives(writes.map((write) => describe((levelsOf(write).at(-1) ?? write).node)));
}
