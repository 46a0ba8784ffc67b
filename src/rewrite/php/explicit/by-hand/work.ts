/** Decides whether a ready patch may leave a statement between the commit and the dispatch, and build the message before it. */
import { fieldOf, sourceOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import { refuse } from '../../../engine/refusal.js';
import { isJump } from '../../reading/source/flow.js';
import { contains, describe, findAll, findOwn, isMethodCall, nameOf, ofType } from '../../reading/source/nodes.js';
import { rootOf } from '../../reading/trace/steps.js';
import type { ScopePlan } from '../../rules/plan-state.js';
import { findReaction } from '../../rules/reactions.js';

const isExit = ofType('return_statement', 'throw_expression', 'exit_statement', 'yield_expression');
const isAssignment = ofType(
  'assignment_expression',
  'augmented_assignment_expression',
  'reference_assignment_expression',
);

/** `moved` are the statements that build and dispatch the messages. */
export function guardWork(
  { code, steps, region: { file } }: ScopePlan,
  work: PhpNode,
  moved: readonly PhpNode[],
): void {
  const at = (node: PhpNode): string => describe({ file, node });
  const own = steps.filter((step) => contains(work, rootOf(step).node));
  const [exit] = findOwn([work], (each) => isExit(each) || isJump(each));
  const stop = exit === undefined ? own.find(({ kind }) => kind === 'throw' || kind === 'exit') : { file, node: exit };
  if (stop !== undefined)
    refuse('exit-in-span', `${describe(stop)} prevents the message today, and would not once that is stored.`);
  const reaction = findReaction(code, { file, node: work });
  if (reaction !== undefined)
    refuse(
      'catch-in-span',
      `If ${at(work)} fails, ${describe(reaction)} may undo the write, and the stored message would still be sent.`,
    );
  const change = own.find(({ kind }) => /^(?:change|clear|publish|begin|rollback|lock|unlock)$/.test(kind));
  if (change !== undefined)
    refuse('transaction-shape', `The message may depend on ${describe(change)}, which runs after the write.`);

  const listNames = (nodes: readonly PhpNode[]): readonly string[] =>
    findAll(nodes, ofType('variable_name')).map((each) => sourceOf(file, each));
  const later = moved.filter(({ start }) => start >= work.end);
  const read = listNames(later).filter((name) => name !== '$this');
  // Each dispatch mentions `$this` once, for its bus.
  const readsState = later.some((each) => /\$this\b(?!\s*->\s*\w+\s*->\s*dispatch\()/.test(sourceOf(file, each)));
  const isShared = listNames(findChanged([work])).some((name) => read.includes(name));
  const usesMessage = listNames(findAssigned(moved)).some((name) => listNames([work]).includes(name));
  if (readsState || isShared || usesMessage)
    refuse('transaction-shape', `The message may depend on ${at(work)}, which runs after the write.`);

  function findChanged(nodes: readonly PhpNode[]): readonly PhpNode[] {
    const setters = findAll(nodes, (each) => isMethodCall(each) && !/^(?:get|is|has)/.test(nameOf(file, each)));
    return [
      ...findAssigned(nodes),
      ...setters.flatMap((each) => fieldOf(each, 'object') ?? []),
      ...findAll(nodes, ofType('update_expression', 'unset_statement', 'by_ref')),
      // A function of PHP may take a variable by reference, as `sort` does.
      ...findAll(nodes, ofType('function_call_expression')),
      ...findAll(nodes, ofType('foreach_statement')).flatMap(({ children }) => children.slice(1, 2)),
    ];
  }
}

function findAssigned(nodes: readonly PhpNode[]): readonly PhpNode[] {
  return findAll(nodes, isAssignment).flatMap((each) => fieldOf(each, 'left') ?? []);
}
