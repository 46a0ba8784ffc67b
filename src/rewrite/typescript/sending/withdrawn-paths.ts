/**
 * Separates the sends whose error the code has to get from those on other branches, which recovery may take over:
 *
 *   if (hasParcels) await queue.add('load', { id });
 *   else await sendAs('withdrawn', () => endRound(id));   // its `catch` undoes the work
 *
 * A send on the same path as a withdrawn one is withdrawn too, since its event would outlive the work that is undone.
 */
import type { ts } from '../../../core/typescript.js';
import { isInside } from '../../../editing/ast.js';
import { canImportOutbox } from '../../../workspace/libraries.js';
import { fitsInCallback } from '../writing/capture/send-modes.js';
import { fileOf, isInFailurePath, levelsOf, type Level } from '../reading/code/steps.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import { isPrivate } from './commit-places.js';
import { findCompensation } from './compensation.js';
import { isSentByHelper } from './inner-scopes.js';
import { mayPrecede } from '../rules/order.js';
import type { Send } from './sends.js';

export interface Separation {
  /** The sends that recovery takes over. */
  readonly recovered: readonly Send[];
  /** The calls that lead to all other sends, and to none of these. */
  readonly calls: readonly ts.Node[];
}

/** `needing` are the sends whose error the code has to get. Returns null if the whole scope has to withdraw. */
export function separatePaths(state: ScopeState, sends: readonly Send[], needing: readonly Send[]): Separation | null {
  const { steps } = state;
  const isApart = ({ step }: Send): boolean =>
    needing.every(
      (other) => other.step !== step && !mayPrecede(steps, step, other.step) && !mayPrecede(steps, other.step, step),
    );
  const recovered = sends.filter(
    (send) => !isInFailurePath(send.step) && !isSentByHelper(state.code, send.step) && isApart(send),
  );
  if (recovered.length === 0) return null;
  const taken = new Set(recovered.flatMap(({ step }) => levelsOf(step).map(({ node }) => node)));
  const calls = sends.filter((send) => !recovered.includes(send)).map((send) => findOwnCall(state, send, taken));
  if (!calls.every((call) => call !== null)) return null;
  return { recovered, calls: [...new Set(calls)] };
}

/** Returns the outermost call that leads to a send and is none of `taken`, or null if `sendAs` fits around none. */
function findOwnCall(state: ScopeState, send: Send, taken: ReadonlySet<ts.Node>): ts.Node | null {
  const { workspace, service } = state.code.context;
  const levels = levelsOf(send.step);
  const compensation = findCompensation(state, [send]);
  // In a helper with other callers, the wrap must be right for those too.
  const holdsForAllCallers = (level: Level): boolean =>
    compensation !== null &&
    levels
      .slice(0, levels.indexOf(level) + 1)
      .some(({ frame: { fn } }) => fileOf(fn) === fileOf(compensation) && isInside(compensation, fn));
  const fits = (level: Level): boolean =>
    !taken.has(level.node) &&
    (level !== send.step || send.block === null) &&
    fitsInCallback(level) &&
    !state.edits.isWrapped(level.node, 'sendAs') &&
    canImportOutbox(workspace, service, fileOf(level.node)) &&
    (isPrivate(state, level) || holdsForAllCallers(level));
  return levels.findLast(fits)?.node ?? null;
}
