/** Finds the statements at which a quiet scope can commit. */
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, isAsync, isInside, statementOf } from '../../../editing/ast.js';
import { isTestFile } from '../../../editing/project.js';
import { canImportOutbox } from '../../../workspace/libraries.js';
import type { PlanState } from '../rules/plan-state.js';
import { meetingOf } from '../trace/branches.js';
import { flowOf } from '../trace/flow.js';
import { fileOf, isQuery, isUnder, levelsOf, type Level, type Step } from '../trace/trace.js';
import { useOf } from '../trace/uses.js';

/** Returns the outermost statement that leads to a barrier and begins after all the open work has ended. */
export function findPlace(state: PlanState, barrier: Step, open: readonly Step[]): Level | undefined {
  for (const { frame, node } of levelsOf(barrier).toReversed()) {
    const statement = statementOf(node)?.statement;
    const place = { frame, node: statement ?? node };
    if (statement !== undefined && canCommitAt(state, place) && open.every((each) => hasEnded(each, place)))
      return place;
  }
  return undefined;
}

function hasEnded(step: Step, place: Level): boolean {
  if (isUnder(step, place)) return false;
  if (!isQuery(step)) return true;
  const [own, other] = meetingOf(step, place) ?? [];
  if (own === undefined || other === undefined || flowOf(step, true).isUnawaited) return false;
  // In `Promise.all([save(), notify()])` both run at once.
  const { node } = useOf(own.node);
  return own.node.pos >= other.node.end || node.end <= other.node.getStart() || isContinuedBy(own.node, other.node);
}

function isContinuedBy(promise: ts.Node, call: ts.Node): boolean {
  return ts.isCallExpression(call) && isInside(promise, call.expression);
}

/** True for a statement of the span next to which `await commitSoFar()` can stand. */
export function canCommitAt(state: PlanState, place: Level): boolean {
  const { frame, node } = place;
  const isInSpan = frame.statements?.some((top) => isInside(node, top)) ?? true;
  return isInSpan && isAsync(frame.fn) && enclosingFunction(node) === frame.fn && isPrivate(state, place);
}

/** A commit in a helper that has other callers would also end their transactions. */
function isPrivate({ code }: PlanState, place: Level): boolean {
  const { workspace, service } = code.context;
  return (
    (place.frame.parent === null || canImportOutbox(workspace, service, fileOf(place.node))) &&
    levelsOf(place).every(
      ({ frame: { fn, site } }) =>
        site === null ||
        (fileOf(fn) === fileOf(site) && isInside(fn, site)) ||
        code.callersOf(fn).every((call) => call === site || isTestFile(fileOf(call))),
    )
  );
}
