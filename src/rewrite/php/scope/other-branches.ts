/**
 * Decides whether a barrier, such as an HTTP call, is on a branch that excludes a publish:
 *   if ($isDraft) { $http->request(…); continue; }  $bus->dispatch(…);
 * It leaves no gap then, provided that its `commitSoFar()` stands on that branch too.
 */
import { fieldOf, sourceOf, type PhpNode } from '../../../frontends/php/syntax.js';
import { isBlock, isExclusive, isJump, jumpTarget } from '../reading/source/flow.js';
import { ancestorsOf, contains, findAll, findOwn, isLoop, unwrap } from '../reading/source/nodes.js';
import { isInside, loopsAround, rootOf, type Level, type TraceStep } from '../reading/trace/steps.js';
import type { Commits } from './commits.js';
import { leadsTo, liesBetween } from '../rules/order.js';
import type { Pairing } from './pairings.js';

/** Whether no run has a barrier between the last write and the publish of a pairing. */
export function isOnOtherBranch(barrier: TraceStep, { publish, earlier }: Pairing): boolean {
  if (barrier.kind !== 'external') return false;
  const hasOwnWrite = (loop: Level): boolean =>
    earlier.some((write) => isInside(write, loop) && runsInEachRound(write, publish, loop));
  const loops = loopsAround(barrier).filter((loop) => isInside(publish, loop));
  return loops.every(hasOwnWrite) && excludes(rootOf(barrier), rootOf(publish).node);
}

/**
 * Returns the barriers that do not lead to a publish, but whose commit does. A commit stands in the handler, so one for
 * a branch of a helper comes before all of that helper.
 */
export function findEarlyCommits({ commits }: Commits, pairing: Pairing): readonly TraceStep[] {
  const { publish, earlier } = pairing;
  if (publish.transactions.length > 0) return [];
  return commits.flatMap(({ barrier, statement }) => {
    const place = { ...barrier, ...rootOf(barrier), node: statement };
    const target = rootOf(publish).node;
    if (leadsTo(barrier, publish) && !isOnOtherBranch(barrier, pairing)) return [];
    const isOnWay = contains(statement, target) || (leadsTo(place, publish) && !excludes(place, target));
    const before = earlier.filter((write) => rootOf(write).node.end <= statement.start);
    const isReplaced = (write: TraceStep): boolean =>
      earlier.some((next) => !before.includes(next) && liesBetween(write, next, publish));
    return isOnWay && !before.every(isReplaced) ? barrier : [];
  });
}

/** Whether a write precedes a publish in each round that reaches the publish. */
function runsInEachRound(write: TraceStep, publish: TraceStep, loop: Level): boolean {
  const [from, to] = [rootOf(write).node, rootOf(publish).node];
  const statement = ancestorsOf(from, loop.node).find(({ parent }) => parent !== null && isBlock(parent));
  return statement?.type === 'expression_statement' && from.end <= to.start && contains(statement.parent ?? from, to);
}

/** Whether `second` cannot follow `first` in one pass through their function, or in one round of their loop. */
function excludes(first: Level, second: PhpNode): boolean {
  const { file, node, frame } = first;
  const skipsRound = (block: PhpNode): boolean => {
    const last = block.children.at(-1);
    if (!isBlock(block) || last === undefined || !isJump(last) || contains(block, second)) return false;
    const target = jumpTarget(file, last);
    return target !== undefined && isLoop(target) && contains(target, second) && findOwn([block], isJump).length === 1;
  };
  const ancestors = ancestorsOf(node, frame.fn);
  const mayBeCaught = ancestors.some(
    (each) => each.type === 'try_statement' && !contains(fieldOf(each, 'body') ?? each, second),
  );
  return (
    isExclusive(node, second) || (!mayBeCaught && ancestors.some(skipsRound)) || hasOppositeCondition(first, second)
  );
}

/** True for `if ($isDraft) { … } if (!$isDraft) { … }`, unless the code in between may change the variable. */
function hasOppositeCondition({ file, node, frame }: Level, second: PhpNode): boolean {
  const listConditions = (inner: PhpNode): readonly PhpNode[] =>
    ancestorsOf(inner, frame.fn).flatMap((each) =>
      each.type === 'if_statement' && contains(fieldOf(each, 'body') ?? each, inner)
        ? (fieldOf(each, 'condition') ?? [])
        : [],
    );
  const toText = (condition: PhpNode): string => sourceOf(file, unwrap(condition)).replace(/\s/g, '');
  const areOpposite = (one: PhpNode, other: PhpNode): boolean => {
    const name = /^!?(\$\w+)$/.exec(toText(one))?.[1];
    if (name === undefined || toText(other) !== (toText(one) === name ? `!${name}` : name)) return false;
    const isMention = (each: PhpNode): boolean =>
      each.type === 'variable_name' &&
      each.start >= one.end &&
      each.end <= other.start &&
      sourceOf(file, each) === name;
    return findAll([frame.fn], isMention).length === 0 && !sourceOf(file, frame.fn).includes(`&${name}`);
  };
  return listConditions(node).some((one) => listConditions(second).some((other) => areOpposite(one, other)));
}
