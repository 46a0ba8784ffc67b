/**
 * Keeps an obstacle on one branch from costing the other runs their protection. That branch commits first, and then runs
 * as it would without a scope:
 *
 *   await orders.insert(order);
 *   if (order.isAbroad) {
 *     await commitSoFar({ holds: 'none' });
 *     await customs.insert(order).catch(log);  // a failed commit would miss this `catch`
 *   }
 *   await queue.add('placed', { id });
 */
import { ts } from '../../../core/typescript.js';
import { ancestorsOf, isPublish, isUnder, levelsOf, type Level, type TraceStep } from '../reading/code/steps.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import { isUndoneWith } from '../rules/own-transactions.js';
import { indexOf } from '../reading/trace/step-index.js';
import { canCommitAt } from './commit-places.js';
import { loopsAround, precedes, runsWith } from './order.js';

/** Each one costs a further plan. */
const MAX_BRANCHES = 3;

/** Returns the sets of branches that are worth a try: each alone, and then all together. */
export function listBranchChoices(state: ScopeState): readonly (readonly Level[])[] {
  const { steps } = state;
  const { writes, publishes } = indexOf(steps);
  const [publish] = publishes.all;
  const write = publish && writes.before(publish).findLast((each) => runsWith(each, publish));
  if (publish === undefined || write === undefined || state.region.isInTransaction === true) return [];
  const branches = new Map<ts.Node, Level>();
  for (const step of steps) {
    const isBetween = precedes(steps, write, step) && precedes(steps, step, publish);
    const branch = isBetween && !isUndoneWith(state, write, step) ? findBranch(step, write) : undefined;
    if (branch !== undefined && canLeave(state, branch)) branches.set(branch.node, branch);
  }
  const all = [...branches.values()].slice(0, MAX_BRANCHES);
  const hasBothArms = new Set(all.map(({ node }) => node.parent)).size < all.length;
  return [...all.map((branch) => [branch]), ...(all.length > 1 && !hasBothArms ? [all] : [])];
}

/** Returns the outermost branch around a step that the write is not in. */
function findBranch(step: Level, write: Level): Level | undefined {
  const isBranch = ({ node }: Level): boolean =>
    ts.isIfStatement(node.parent) && node.parent.expression !== node && !ts.isIfStatement(node);
  return levelsOf(step)
    .flatMap((level) => ancestorsOf(level).map((node) => ({ frame: level.frame, node })))
    .findLast((branch) => isBranch(branch) && !isUnder(write, branch));
}

function canLeave(state: ScopeState, branch: Level): boolean {
  const start = { frame: branch.frame, node: findFirstStatement(branch) };
  // The error of the commit has to end the handler, as that of the write did.
  const isCaught = levelsOf(start).some((level) => ancestorsOf(level).some(ts.isTryStatement));
  const isRepeated = loopsAround(start).some(({ frame, node }) => node === frame.fn);
  const publishes = state.steps.some((step) => isPublish(step) && isUnder(step, branch));
  return !isCaught && !isRepeated && !publishes && canCommitAt(state, start);
}

export function findFirstStatement({ node }: Level): ts.Node {
  return ts.isBlock(node) ? (node.statements[0] ?? node) : node;
}

export function withoutBranches(steps: readonly TraceStep[], branches: readonly Level[]): readonly TraceStep[] {
  return steps.filter((step) => !branches.some((branch) => isUnder(step, branch)));
}

/** True for a step in such a branch of a scope that stands in the code. */
export function isInUnheldBranch(step: Level): boolean {
  const endsHolds = (statement: ts.Node): boolean => /^await commitSoFar\(\{\s*holds\b/.test(statement.getText());
  return levelsOf(step).some((level) =>
    ancestorsOf(level).some(
      (node) => ts.isBlock(node) && node.statements.some((each) => each.end <= level.node.pos && endsHolds(each)),
    ),
  );
}
