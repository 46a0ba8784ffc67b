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
import type { Finding } from '../../../core/finding.js';
import { ts } from '../../../core/typescript.js';
import type { HandlerFindings } from '../../engine/codemod.js';
import { ancestorsOf, isPublish, isUnder, levelsOf, type Level, type TraceStep } from '../reading/code/steps.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import { isUndoneWith } from '../rules/own-transactions.js';
import { leadsTo } from '../reading/trace/background.js';
import { cannotFollow } from '../reading/trace/branches.js';
import { indexOf } from '../reading/trace/step-index.js';
import { canCommitAt } from '../sending/commit-places.js';
import { loopsAround, precedes, runsWith } from '../rules/order.js';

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
    const branch = isBetween && !isUndoneWith(state, write, step) ? listBranches(step, write).at(-1) : undefined;
    if (branch !== undefined && canLeave(state, branch)) branches.set(branch.node, branch);
  }
  return [...toChoices(listDeadEnds(state, write)), ...toChoices([...branches.values()].slice(0, MAX_BRANCHES))];
}

function toChoices(branches: readonly Level[]): readonly (readonly Level[])[] {
  const hasBothArms = new Set(branches.map(({ node }) => node.parent)).size < branches.length;
  return [...branches.map((branch) => [branch]), ...(branches.length > 1 && !hasBothArms ? [branches] : [])];
}

/** True for a branch after which no run publishes. What it commits costs no message its protection. */
export function isDeadEnd({ steps }: ScopeState, branch: Level): boolean {
  const start = { frame: branch.frame, node: findFirstStatement(branch) };
  return indexOf(steps).publishes.all.every((publish) => cannotFollow(start, publish));
}

/** Returns those that write, outside the transactions of the code. */
function listDeadEnds(state: ScopeState, last: Level): readonly Level[] {
  const branches = indexOf(state.steps)
    .writes.all.filter((write) => !isUndoneWith(state, write, write))
    .flatMap((write) => listBranches(write, last).findLast((branch) => isDeadEnd(state, branch)) ?? [])
    .filter((branch) => canLeave(state, branch));
  return [...new Map(branches.map((branch) => [branch.node, branch])).values()].slice(0, MAX_BRANCHES);
}

/** Returns the branches around a step that the write is not in, innermost first. */
function listBranches(step: Level, write: Level): readonly Level[] {
  const isBranch = ({ node }: Level): boolean =>
    ts.isIfStatement(node.parent) && node.parent.expression !== node && !ts.isIfStatement(node);
  return levelsOf(step)
    .flatMap((level) => ancestorsOf(level).map((node) => ({ frame: level.frame, node })))
    .filter((branch) => isBranch(branch) && !isUnder(write, branch));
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

export function withoutWritesIn([first, ...rest]: HandlerFindings, branches: readonly Level[]): HandlerFindings {
  const narrow = (finding: Finding): Finding => ({
    ...finding,
    writes: finding.writes.filter((write) => !branches.some(({ node }) => leadsTo(node, write))),
  });
  return [narrow(first), ...rest.map(narrow)];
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
