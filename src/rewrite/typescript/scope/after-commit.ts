/**
 * Protects a publish that the code registers in a transaction, to run after its commit:
 *
 *   unit.afterCommit(storeAhead(() => events.placed(id)));
 *
 * `storeAhead` begins the callback at once, so the handler is planned as if it published inside that transaction. The same
 * serves a callback that runs in the next turn of the event loop, as in `setImmediate(storeAhead(() => …))`.
 */
import { transactionsOf, type Finding, type Write } from '../../../core/finding.js';
import { ts } from '../../../core/typescript.js';
import {
  callsIn,
  enclosingFunction,
  findIn,
  isFunctionNode,
  isInside,
  type FunctionNode,
} from '../../../editing/ast.js';
import type { HandlerFindings } from '../../engine/codemod.js';
import { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { ancestorsOf, describe, isInFrame, isPublish, rangeOf, levelsOf, type Level } from '../reading/code/steps.js';
import { useOf } from '../reading/code/uses.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import { indexOf } from '../reading/trace/step-index.js';
import { seesOtherValues } from '../rules/changed-values.js';
import { readsChangingVariable } from '../rules/deferral.js';
import { isInFinally } from '../rules/lock-shapes.js';
import { findChangeByCaller } from '../sending/commit-hooks.js';
import { findCatchWithEffects, levelAt } from '../sending/compensation.js';
import { precedes } from '../rules/order.js';
import type { Send } from '../sending/sends.js';

/** How Sequelize and typeorm-transactional register such a callback. */
const LIBRARY_METHODS = /^(?:afterCommit|runOnTransactionCommit)$/;

/** Returns what to plan with if some publishes are in such callbacks. Otherwise null. */
export function withCallbacksAhead(
  code: Code,
  [first, ...rest]: HandlerFindings,
): { readonly code: Code; readonly findings: HandlerFindings } | null {
  const callbacks: FunctionNode[] = [];
  const moveAhead = (finding: Finding): Finding => {
    const calls = listCalls(code, finding.publish);
    const [deferred, other] = calls.map(enclosingFunction).filter((fn) => fn !== null && runsInNextTurn(fn));
    if (
      deferred != null &&
      other === undefined &&
      finding.writes.every((write) => isMadeBefore(code, write, deferred))
    ) {
      callbacks.push(deferred);
      return finding;
    }
    const callback = calls.map(enclosingFunction).find((fn) => fn !== null && runsAfterCommit(code, fn)) ?? null;
    if (callback === null) return finding;
    const hosts = [...calls, callback.parent].map(hostOf);
    const isOpen = (write: Write): boolean =>
      transactionsOf(write).some((site) => site !== null) &&
      listCalls(code, write).some(
        (call) => hosts.includes(hostOf(call)) && code.resolved(call)?.effects.transaction !== true,
      );
    if (!finding.writes.every(isOpen)) return finding;
    callbacks.push(callback);
    return {
      ...finding,
      kind: 'phantom-event',
      writes: finding.writes.map((write) => ({ ...write, order: 'pending' })),
    };
  };
  const findings: HandlerFindings = [moveAhead(first), ...rest.map(moveAhead)];
  if (callbacks.length === 0) return null;
  return { code: new Code({ ...code.context, storedAhead: callbacks.map(rangeOf) }, true), findings };
}

/** True for the callback of `setImmediate(() => …)` and the like, if nothing can cancel it. */
function runsInNextTurn(fn: FunctionNode): boolean {
  const { parent: call } = fn;
  if (!ts.isArrowFunction(fn) || fn.parameters.length > 0 || !ts.isCallExpression(call)) return false;
  const form = [call.expression, ...call.arguments.slice(1)].map((each) => each.getText()).join(' ');
  return (
    /^(?:setImmediate|process\.nextTick|queueMicrotask|setTimeout(?: 0)?)$/.test(form) &&
    useOf(call).kind === 'discarded'
  );
}

/** True for a write that is not made by a callback. */
function isMadeBefore(code: Code, write: Write, callback: FunctionNode): boolean {
  return write.order === 'committed' && !listCalls(code, write).some((call) => isInside(call, callback));
}

/** Returns the function around a node, leaving out the callbacks of `map`. */
function hostOf(node: ts.Node): FunctionNode | null {
  const fn = enclosingFunction(node);
  return fn !== null && ts.isCallExpression(fn.parent) && methodOf(fn.parent) === 'map' ? hostOf(fn.parent) : fn;
}

function listCalls(code: Code, effect: Finding['publish'] | Write): readonly ts.CallExpression[] {
  return [...effect.path, effect].flatMap(({ span }) => code.callAt(span) ?? []);
}

/** True for an inline callback that is handed over, and that no code runs after a failure or undoes anything for. */
function runsAfterCommit(code: Code, fn: FunctionNode): boolean {
  const { parent: registration } = fn;
  if (!ts.isArrowFunction(fn) || fn.parameters.length > 0 || !ts.isCallExpression(registration)) return false;
  if (registration.arguments.length !== 1 || useOf(registration).kind !== 'discarded') return false;
  const callee = code.resolved(registration)?.callee;
  if (callee?.kind !== 'project' && LIBRARY_METHODS.test(methodOf(registration))) return true;
  const isAfterSuccess = (call: ts.Node): boolean =>
    ts.findAncestor(call, ts.isCatchClause) === undefined &&
    !isInFinally(call) &&
    findCatchWithEffects(code, call) === null;
  const callers = code.callersOf(fn).filter((call) => call !== registration);
  return callers.length > 0 && callers.every(isAfterSuccess);
}

/** True for the second send of `if (unit) unit.afterCommit(send); else send()`, which runs only without a transaction. */
export function replacesCallback(step: Level): boolean {
  return levelsOf(step).some((level) =>
    ancestorsOf(level).some((branch) => {
      if (!ts.isIfStatement(branch) && !ts.isConditionalExpression(branch)) return false;
      const tested = (ts.isIfStatement(branch) ? branch.expression : branch.condition).getText();
      const arm = ts.findAncestor(level.node, ({ parent }) => parent === branch) ?? branch;
      const callee = `${tested.replace(/^!/, '')}.afterCommit`;
      return callsIn(branch).some((call) => call.expression.getText() === callee && !isInside(call, arm));
    }),
  );
}

/** Wraps the callback of a send, or refuses if the code could tell that it begins early. */
export function writeStoreAhead(state: ScopeState, { step, parts, ahead, isSynchronous }: Send): void {
  const { steps, edits, verdict } = state;
  if (ahead === null || ahead.parent === null || state.code.generatedName(ahead.fn.parent) !== null) return;
  const { fn, parent: frame } = ahead;
  const inside = steps.filter((each) => isInFrame(each, ahead) && !parts.has(each) && each.kind !== 'throw');
  const readsField = (node: ts.Node): boolean =>
    ts.isCallExpression(node) &&
    node.arguments.some((each) => !isFunctionNode(each) && /\bthis\b/.test(each.getText()));
  const mayChange =
    readsChangingVariable({ frame, node: fn }) ||
    seesOtherValues(state, { frame, node: fn }) ||
    levelsOf({ frame, node: fn }).some(({ node }) => seesOtherValues(state, levelAt(node))) ||
    findChangeByCaller(state.code, { frame, node: fn }) !== undefined ||
    findIn(fn, readsField) !== undefined;
  // The call of such a callback commits, so no later message could be stored with the write.
  const { awaits, publishes } = indexOf(steps);
  const isOvertaken =
    runsInNextTurn(fn) &&
    publishes
      .after(step)
      .some((later) => awaits.after(step).some((pause) => !isInFrame(pause, ahead) && precedes(steps, pause, later)));
  if (isOvertaken || inside[0] !== step || inside.filter(isPublish).length > 1 || isSynchronous || mayChange)
    verdict.refuse('publish-in-closure', `${describe(fn)} cannot begin before the commit.`);
  edits.wrap(fn, 'storeAhead');
  verdict.notes.addAbout(
    describe(fn),
    (callbacks) =>
      `The message of ${callbacks} is now built and stored inside the transaction. It is still sent after the commit. Check that no caller changes its values before then.`,
  );
}
