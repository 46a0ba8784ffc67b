import { groupBy } from '../../../core/group.js';
import { ts } from '../../../core/typescript.js';
import { findIn } from '../../../editing/ast.js';
import { assignedNames } from '../../../editing/scope.js';
import { isJavaScript } from '../../engine/languages.js';
import { quoted } from '../../../editing/style.js';
import type { SendMode } from '../rules/plan-state.js';
import { fileOf, isUnder, levelsOf, type Level, type PublishStep } from '../trace/trace.js';
import { findEvents } from './event-types.js';
import type { ScopeState } from './scope-edits.js';

/**
 * The scope has one mode for each message type. Where two publishes of a type differ, the handler's call for one of them goes into
 * `sendAs`. Returns the modes that are left for the scope. A publish that `isMoved` has no call of its own to wrap.
 */
export function separateModes(
  state: ScopeState,
  given: ReadonlyMap<PublishStep, SendMode>,
  isMoved: (step: PublishStep) => boolean,
): ReadonlyMap<PublishStep, SendMode> {
  const { edits } = state;
  const modes = new Map(given);
  for (const events of groupBy(findEvents(state, [...given.keys()]), ({ type }) => type).values()) {
    const all = events.map(({ step }) => given.get(step));
    const usual = all.includes('awaited') ? 'awaited' : all[0];
    for (const { step } of events) {
      const mode = given.get(step);
      const top = levelsOf(step).at(-1) ?? step;
      if (mode === undefined || usual === undefined || mode === usual || (top === step && isMoved(step))) continue;
      const isUniform = [...given].every(([other, its]) => its === mode || !isUnder(other, top));
      if (!isUniform || !fitsInCallback(top)) continue;
      edits.needNewer(top.node, 'capture', 'function sendAs', 'sendAs');
      edits.wrap(top.node, 'sendAs', `${quoted(edits.set.open(fileOf(top.node)).style, mode)}, () => `);
      modes.set(step, usual);
    }
  }
  return modes;
}

/** In a callback, TypeScript forgets what a condition has shown about a property or a variable that can change. */
function fitsInCallback({ node, frame }: Level): boolean {
  if (!ts.isCallExpression(node) || findIn(node, ts.isAwaitExpression) !== undefined) return false;
  if (isJavaScript(fileOf(node))) return true;
  const assigned = assignedNames(frame.fn);
  const isForgotten = (each: ts.Node): boolean =>
    (ts.isPropertyAccessExpression(each) || (ts.isIdentifier(each) && assigned.has(each.text))) &&
    node.getText().includes(each.getText().replaceAll('?.', '.'));
  const narrows = (each: ts.Node): boolean =>
    ts.isIfStatement(each) &&
    each.pos < node.pos &&
    (isForgotten(each.expression) || findIn(each.expression, isForgotten) !== undefined);
  return findIn(frame.fn, narrows) === undefined;
}
