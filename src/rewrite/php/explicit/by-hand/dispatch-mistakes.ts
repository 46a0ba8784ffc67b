/** Compares a `store` with its dispatch. A row that no dispatch follows is not deleted: recovery sends it. */
import { fieldOf, sourceOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import { isExclusive, isJump, jumpTarget } from '../../reading/source/flow.js';
import {
  ancestorsOf,
  argumentValues,
  contains,
  describe,
  enclosingFunction,
  findAll,
  findOwn,
  isCall,
  isLoop,
  ofType,
  type Located,
} from '../../reading/source/nodes.js';
import type { PhpCode } from '../../reading/trace/code.js';
import { findOutboxCalls } from '../../reading/trace/regions.js';
import { publishesAmong, rootOf } from '../../reading/trace/steps.js';
import { dropsEnvelope, expectsDispatch, findStores } from '../../reading/trace/store-calls.js';
import { traceBody } from '../../reading/trace/traces.js';
import { findRunner, findTransaction, type Mistake } from './transaction.js';
import { findWorkMistakes } from './work-mistakes.js';

const DECIDE_ONCE = "Decide before 'store', in the transaction, and dispatch exactly what was stored.";

export function findDispatchMistakes(code: PhpCode, store: Located, method: Located): readonly Mistake[] {
  const { file, node } = store;
  if (!expectsDispatch(store) || !dropsEnvelope(node)) return [];
  const toMistake = (at: PhpNode, problem: string, fix = DECIDE_ONCE): Mistake => ({
    cause: 'other-dispatch',
    node: at,
    problem: `${describe({ file, node: at })} ${problem}`,
    fix,
  });
  const message = sourceOf(file, argumentValues(node)[0]);
  const isOfMessage = (call: PhpNode): boolean => sourceOf(file, argumentValues(call)[0]) === message;
  // A dispatch whose message `store` has queued in the database is no step.
  const publishes = [
    ...publishesAmong(traceBody(code, method)).map((step) => rootOf(step).node),
    ...findOutboxCalls(method, /^dispatch$/).filter(isOfMessage),
  ];
  const later = [...new Set(publishes.filter(({ start }) => start >= node.end))];
  const names = listCarriers(code, store, method);
  if (isDropped(code, store, method, names) || (later.length === 0 && isLastCall(store, method)))
    return [
      toMistake(
        node,
        'is not followed by a dispatch of its message, which then waits for recovery.',
        'Return the message from the transaction, and dispatch it.',
      ),
    ];
  const mentions = (code: PhpNode | undefined): boolean =>
    (sourceOf(file, code).match(/\$\w+/g) ?? []).some((name) => names.includes(name));
  const direct = later.filter(isOfMessage);
  const [dispatch, second] = direct.length > 0 ? direct : later.filter(mentions);
  if (dispatch === undefined || second !== undefined || findStores(method).filter(isOfMessage).length > 1) return [];
  const stampsOf = (call: PhpNode): string[] => sourceOf(file, call).match(/\w+Stamp\b/g) ?? [];
  if (stampsOf(dispatch).some((each) => each !== 'DispatchAfterCurrentBusStamp' && !stampsOf(node).includes(each)))
    return [
      toMistake(
        node,
        'lacks a stamp of its dispatch, so recovery would send it without.',
        "Give 'store' the stamps too.",
      ),
    ];

  const branchesAround = (call: PhpNode, other: PhpNode): readonly PhpNode[] =>
    ancestorsOf(call, method.node).filter(
      (each) => (isLoop(each) || each.type === 'if_statement') && !contains(each, other),
    );
  const ofWork = findWorkMistakes(code, store, method, dispatch);
  const ofDispatch = branchesAround(dispatch, node);
  const exits = findExits(code, { store, method, dispatch, publishes });
  if (branchesAround(node, dispatch).some((each) => !isLoop(each) || ofDispatch.length === 0))
    return direct.length > 0 && ofDispatch.length + exits.length === 0
      ? [toMistake(node, 'has a condition that its dispatch lacks, so some messages are sent without a row.')]
      : ofWork;
  // A test of such a variable asks what the transaction has decided.
  const asksResult = (branch: PhpNode): boolean => isLoop(branch) || mentions(fieldOf(branch, 'condition'));
  const isDecided = (exit: PhpNode): boolean =>
    branchesAround(exit, node).some((each) => !isLoop(each) && asksResult(each));
  const skips = [...ofDispatch.filter((each) => !asksResult(each)), ...exits.filter((each) => !isDecided(each))];
  const problem = `can skip ${describe({ file, node: dispatch })}. Its message is stored, and is sent all the same.`;
  return skips.length > 0 ? skips.map((each) => toMistake(each, problem)) : ofWork;
}

/** Returns the variables through which a stored message, or the news that there is none, can leave its transaction. */
function listCarriers(code: PhpCode, store: Located, method: Located): readonly string[] {
  const { file, node } = store;
  const runner = findRunner(code, store, method);
  const result = runner?.parent?.type === 'assignment_expression' ? fieldOf(runner.parent, 'left') : undefined;
  const references = sourceOf(file, runner).match(/&\$\w+/g) ?? [];
  return [sourceOf(file, argumentValues(node)[0]), sourceOf(file, result), ...references].flatMap(
    (text) => text.match(/\$(?!this\b)\w+/g) ?? [],
  );
}

/** Whether a method creates the message, and hands it to nothing but `store` and the result of its transaction. */
function isDropped(code: PhpCode, store: Located, method: Located, carriers: readonly string[]): boolean {
  const { file, node } = store;
  const runner = findRunner(code, store, method);
  if (runner !== undefined && !/^(?:expression_statement|assignment_expression)$/.test(runner.parent?.type ?? ''))
    return false;
  const result = runner?.parent?.type === 'assignment_expression' ? fieldOf(runner.parent, 'left') : undefined;
  if (result !== undefined && sourceOf(file, result).includes('->')) return false;
  const mentions = findAll(
    [method.node],
    (each) => each.type === 'variable_name' && carriers.includes(sourceOf(file, each)),
  );
  const isCreation = ({ field, parent }: PhpNode): boolean =>
    field === 'left' && parent !== null && fieldOf(parent, 'right')?.type === 'object_creation_expression';
  const isHandedOut = (each: PhpNode): boolean =>
    runner !== undefined &&
    contains(runner, each) &&
    /^(?:return_statement|anonymous_function_use_clause|by_ref)$/.test(each.parent?.type ?? '');
  const isIdle = (each: PhpNode): boolean =>
    contains(node, each) || isCreation(each) || isHandedOut(each) || (result !== undefined && contains(result, each));
  return mentions.some(isCreation) && mentions.every(isIdle);
}

function isLastCall({ node }: Located, method: Located): boolean {
  const passesOn = (each: PhpNode): boolean =>
    each.start >= node.end && (isCall(each) || (each.type === 'return_statement' && each.children.length > 0));
  return findAll([method.node], passesOn).length === 0;
}

interface Way {
  readonly store: Located;
  readonly method: Located;
  readonly dispatch: PhpNode;
  /** The calls of the method that publish. */
  readonly publishes: readonly PhpNode[];
}

/** Returns the statements that leave the way from a committed `store` to its dispatch. */
function findExits(code: PhpCode, { store, method, dispatch, publishes }: Way): readonly PhpNode[] {
  const { file, node } = store;
  const commit = findTransaction(code, store, method)?.end;
  const leaves = (each: PhpNode): boolean => {
    if (isJump(each)) return contains(jumpTarget(file, each) ?? each, dispatch);
    // In a caller's transaction, an error rolls the row back.
    return each.type === 'return_statement' || (each.type === 'throw_expression' && commit !== undefined);
  };
  // A failed transaction leaves no row, and a failed dispatch deletes the rows after it.
  const followsFailure = (exit: PhpNode): boolean =>
    ancestorsOf(exit)
      .filter(ofType('catch_clause'))
      .some((clause) => [node, ...publishes].some((call) => contains(clause.parent ?? clause, call)));
  return findOwn((enclosingFunction(dispatch) ?? method.node).children, leaves).filter(
    (each) =>
      each.start >= (commit ?? node.end) &&
      each.end <= dispatch.start &&
      !isExclusive(node, each) &&
      !followsFailure(each),
  );
}
