/** Decides whether a statement may stay between the commit and the dispatch, with the message built before it. */
import { sourceOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import type { RefusalCode } from '../../../engine/reasons.js';
import { refuse } from '../../../engine/refusal.js';
import { isJump } from '../../reading/source/flow.js';
import {
  contains,
  describe,
  findAll,
  findOwn,
  isMethodCall,
  nameOf,
  ofType,
  type Located,
} from '../../reading/source/nodes.js';
import type { PhpCode } from '../../reading/trace/code.js';
import { isInside, rootOf, swallowersOf, type TraceStep } from '../../reading/trace/steps.js';
import type { ScopePlan } from '../../rules/plan-state.js';
import { findReaction } from '../../rules/reactions.js';
import { findAssigned, findChanged } from './changes.js';

export const MOVE_WORK = 'Move it before the write, or behind the dispatch if the message needs nothing of it.';

interface Trace {
  readonly code: PhpCode;
  readonly steps: readonly TraceStep[];
}

export interface Obstacle {
  readonly code: RefusalCode;
  readonly problem: string;
}

const isExit = ofType('return_statement', 'throw_expression', 'exit_statement', 'yield_expression');

/** The rules of a ready patch. `moved` are the statements that build and dispatch the messages. */
export function guardWork(plan: ScopePlan, work: PhpNode, moved: readonly PhpNode[]): void {
  const { file } = plan.region;
  const [exit] = findOwn([work], (each) => isExit(each) || isJump(each));
  if (exit !== undefined) refuse('exit-in-span', describeStop({ file, node: exit }));
  const later = moved.filter(({ start }) => start >= work.end);
  const obstacle = findObstacleIn(plan, { file, node: work }, later);
  if (obstacle !== undefined) refuse(obstacle.code, obstacle.problem);
  const change = plan.steps.find(
    (step) =>
      contains(work, rootOf(step).node) && /^(?:change|clear|publish|begin|rollback|lock|unlock)$/.test(step.kind),
  );
  if (change !== undefined) refuse('transaction-shape', describeDependence(change));
  const listNames = (nodes: readonly PhpNode[]): readonly string[] =>
    findAll(nodes, ofType('variable_name')).map((each) => sourceOf(file, each));
  // Each dispatch mentions `$this` once, for its bus.
  const readsState = later.some((each) => /\$this\b(?!\s*->\s*\w+\s*->\s*dispatch\()/.test(sourceOf(file, each)));
  const usesMessage = listNames(findAssigned(moved)).some((name) => listNames([work]).includes(name));
  if (readsState || usesMessage) refuse('transaction-shape', describeDependence({ file, node: work }));
}

/** The rules of any patch. `built` is the code that builds the messages, and decides whether to send them. */
export function findObstacleIn({ code, steps }: Trace, work: Located, built: readonly PhpNode[]): Obstacle | undefined {
  const { file, node } = work;
  const own = steps.filter((step) => contains(node, rootOf(step).node));
  const isCaught = (step: TraceStep): boolean =>
    swallowersOf(step, /^/).some((clause) => isInside(clause, { ...rootOf(step), node }));
  const stop = own.find(
    (step) => step.frame.caller !== null && (step.kind === 'exit' || (step.kind === 'throw' && !isCaught(step))),
  );
  if (stop !== undefined) return { code: 'exit-in-span', problem: describeStop(stop) };
  const reaction = own.length === 0 ? undefined : findReaction(code, work);
  if (reaction !== undefined)
    return {
      code: 'catch-in-span',
      problem: `If ${describe(work)} fails, ${describe(reaction)} may undo the write, and the stored message would still be sent.`,
    };
  const isId = ({ parent }: PhpNode): boolean =>
    parent !== null && isMethodCall(parent) && nameOf(file, parent) === 'getId';
  const read = findAll(built, ofType('variable_name')).filter((each) => sourceOf(file, each) !== '$this');
  const { assigned, passed } = findChanged(code, work);
  const isStale = (each: PhpNode): boolean =>
    assigned.has(sourceOf(file, each)) || (passed.has(sourceOf(file, each)) && !isId(each));
  return read.some(isStale) ? { code: 'transaction-shape', problem: describeDependence(work) } : undefined;
}

export function isLogging({ file, node }: Located): boolean {
  return /^(?:\$(?:this->)?\w*logger\??->\w+|\$this->addFlash)\(/i.test(sourceOf(file, node));
}

function describeStop(stop: Located): string {
  return `${describe(stop)} prevents the message today, and would not once that is stored.`;
}

function describeDependence(work: Located): string {
  return `The message may depend on ${describe(work)}, which runs after the write.`;
}
