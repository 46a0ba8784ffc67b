/** Names the writes that commit together with an event, for the note of the protection `last-write`. */
import { listAlternatives } from '../../engine/questions/protection.js';
import { describe, isInFrame, levelsOf } from '../shared/code/steps.js';
import { listLaterHookWrites, type MessageCoverage } from './protection.js';
import type { Part } from './regions.js';
import { describeHook } from './triggered-hooks.js';
import { isInCatch } from '../shared/trace/flow.js';
import { note, type Note } from '../../../core/note.js';

/**
 * Names each write by the handler's own call that leads to it, which is the one that the patch shows. Where a hook
 * writes after it, names the hook's write instead, and says that the handler's is not protected.
 */
export function describeLastWrites(parts: readonly Part[]): string {
  const lastWrites: string[] = [];
  const overtaken: string[] = [];
  for (const { draft, protections } of parts) {
    const { state, coverage } = draft;
    const pairs = coverage.messages
      .filter(({ send }) => protections.get(send.step) === 'last-write' && !isInCatch(send.step))
      .flatMap((message) => message.lastWrites.map((write) => ({ write, publish: message.send.step })));
    for (const { write, publish } of pairs) {
      const inHooks = listLaterHookWrites(state, write, publish).toReversed();
      lastWrites.push(...inHooks.map(({ hook, node }) => `${describe(node)} in ${describeHook(state.code, hook)}`));
      if (inHooks.length > 0) overtaken.push(describe(write.node));
      else lastWrites.push(describe((levelsOf(write).at(-1) ?? write).node));
    }
  }
  if (overtaken.length === 0) return listAlternatives(lastWrites);
  return `${listAlternatives(lastWrites)}. Whenever a hook writes, a crash can leave ${listAlternatives(overtaken)} without its event`;
}

/**
 * Returns a sentence if the scopes only wrap helpers that have scopes of their own, and that always write before they
 * publish. The handler's own write is then never the last one, so a crash leaves what it left before.
 */
export function describeUnchangedProtection(parts: readonly Part[]): string | null {
  const messages = parts.flatMap(({ draft }) => draft.coverage.messages);
  const commitsInHelper = ({ send, lastWrites }: MessageCoverage): boolean => {
    const helper = levelsOf(send.step).at(-2)?.frame;
    return (
      send.isScoped &&
      helper !== undefined &&
      lastWrites.length > 0 &&
      lastWrites.every((write) => isInFrame(write, helper))
    );
  };
  const [first] = messages;
  if (first === undefined || !messages.every(commitsInHelper)) return null;
  const call = describe(levelsOf(first.send.step).at(-1)?.node ?? first.send.step.call);
  return `${call} already stores the event with a write of its own, so this scope protects nothing more: it only marks the handler as migrated. To commit this handler's write with the event too, rewrite it with '--answer gap=close' instead.`;
}

/** A `catch` can be reached before any write, or after a failed one, whose predecessors have committed by then. */
export function findCatchNotes(parts: readonly Part[]): readonly Note[] {
  const calls = parts
    .flatMap(({ draft }) => draft.sends)
    .filter(({ step }) => isInCatch(step))
    .map(({ step }) => describe((levelsOf(step).at(-1) ?? step).node));
  if (calls.length === 0) return [];
  const text = `${listAlternatives(calls)} publishes in a 'catch'. If no write has succeeded just before, that event is stored by itself, and a crash until then loses it, as today.`;
  return [note('limit', text)];
}
