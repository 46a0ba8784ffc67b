/**
 * Plans the answer `publish-first`, which moves a publish up past the calls of its gap:
 *   $em->flush(); $bus->dispatch(…); $cache->delete(…);
 * The publish goes before the first statement with such a call, so that it passes as little as it can. Publishes keep
 * their order. The scope is then planned on the moved code (see ../../engine/publish-first.ts).
 */
import { fieldOf, sourceOf, type PhpNode } from '../../../frontends/php/syntax.js';
import { moveLinesUp, type PlacedStatement } from '../../engine/moved-lines.js';
import { CANNOT_MOVE, type PublishMove } from '../../engine/questions/protection.js';
import type { ScopePlan } from '../rules/plan-state.js';
import { branchesOf, isBlock, isJump, jumpTarget, statementsOf } from '../reading/source/flow.js';
import { closest, contains, describe, findOwn, isLoop, type Located } from '../reading/source/nodes.js';
import { outsideEffectOf } from '../reading/trace/outside-effects.js';
import { rootOf, type TraceStep } from '../reading/trace/steps.js';
import { findSharedValue } from './dependence.js';
import type { MessageProtection } from './protection.js';

interface Move {
  readonly publish: PhpNode;
  /** The statement that it goes before. */
  readonly target: PhpNode;
}

/** Returns the move that closes all gaps of a handler, or a sentence that says why there is none. */
export function planPublishFirst(plan: ScopePlan, messages: readonly MessageProtection[]): PublishMove | string {
  const { file } = plan.region;
  const found = messages.filter(({ protection }) => protection === 'gap').map((each) => findMove(each, messages));
  const all = found.filter((each) => typeof each !== 'string');
  if (all.length === 0 || all.length < found.length)
    return found.find((each) => typeof each === 'string') ?? CANNOT_MOVE.noCall;
  const moves = all.filter((move) => all.find(({ publish }) => publish === move.publish) === move);
  const [objection] = moves.flatMap((move) => findObjection(plan, move, moves) ?? []);
  if (objection !== undefined) return objection;
  const toPlaced = (node: PhpNode): PlacedStatement => {
    const previous = listSiblings(node).findLast(({ end }) => end <= node.start);
    return { previousEnd: previous?.end ?? (node.parent?.start ?? 0) + 1, start: node.start, end: node.end };
  };
  const edits = [...Map.groupBy(moves, ({ target }) => target)].map(([target, own]) => {
    const publishes = own.map(({ publish }) => publish).toSorted((one, other) => one.start - other.start);
    return moveLinesUp(file.path, file.text, toPlaced(target), publishes.map(toPlaced));
  });
  if (!edits.every((each) => each !== null)) return CANNOT_MOVE.sharedLine;
  const changesCache = (node: PhpNode): boolean =>
    /cache|invalidate|evict/i.test(sourceOf(file, node)) ||
    listSteps(plan, node).some((step) => outsideEffectOf(plan.code, step) === 'cache-clear');
  return {
    edits: edits.flat(),
    publishes: moves.map(({ publish }) => describe({ file, node: publish })),
    targets: [...new Set(moves.map(({ target }) => describe({ file, node: target })))],
    passesCacheChange: moves.some((move) => listPassed(move, moves).some(changesCache)),
  };
}

function findMove({ pairing, places }: MessageProtection, messages: readonly MessageProtection[]): Move | string {
  // A send is in the way only because it cannot wait across one of the calls.
  const calls = places.filter((step) => !messages.some((each) => each.pairing.publish === step));
  const [first] = calls.toSorted((one, other) => one.index - other.index);
  if (first === undefined) return CANNOT_MOVE.noCall;
  const [call, publish] = [rootOf(first).node, rootOf(pairing.publish).node];
  const block = closest(publish, (node) => isBlock(node) && contains(node, call));
  const [target, statement] = [call, publish].map((node) => closest(node, ({ parent }) => parent === block));
  if (target === undefined || statement === undefined || target.start >= statement.start)
    return CANNOT_MOVE.apart(describe(first));
  const inner = calls.find((step) => contains(statement, rootOf(step).node));
  return inner === undefined ? { publish: statement, target } : CANNOT_MOVE.apart(describe(inner));
}

function listSiblings({ parent }: PhpNode): readonly PhpNode[] {
  return parent === null ? [] : statementsOf(parent).filter(({ type }) => type !== 'comment');
}

/** Returns the statements that a publish overtakes. */
function listPassed({ publish, target }: Move, moves: readonly Move[]): readonly PhpNode[] {
  return listSiblings(publish).filter(
    (each) => each.start >= target.start && each.end <= publish.start && !moves.some((move) => move.publish === each),
  );
}

function listSteps({ steps }: ScopePlan, node: PhpNode): readonly TraceStep[] {
  return steps.filter((step) => contains(node, rootOf(step).node));
}

function findObjection(plan: ScopePlan, move: Move, moves: readonly Move[]): string | null {
  const { file } = plan.region;
  const publish = { file, node: move.publish };
  const has = (node: PhpNode, kinds: RegExp): boolean => listSteps(plan, node).some(({ kind }) => kinds.test(kind));
  const isAlone =
    onlyPublishes(publish, (node) => has(node, /^publish$/)) &&
    !has(move.publish, /^(?:flush|statement|change|cache-read|begin|commit|rollback|clear)$/);
  if (!isAlone) return CANNOT_MOVE.notAlone(describe(publish));
  for (const node of listPassed(move, moves)) {
    const statement = { file, node };
    if (has(node, /^(?:flush|statement|publish|begin|commit|rollback|clear)$/))
      return CANNOT_MOVE.passesWork(describe(statement));
    const leaves = (each: PhpNode): boolean =>
      /^(?:return_statement|throw_expression|exit_statement|goto_statement|yield_expression)$/.test(each.type) ||
      (isJump(each) && !contains(node, jumpTarget(file, each) ?? file.root));
    // A call that is in the gap may fail. Any other one that throws is a check.
    const isCheck = has(node, /^(?:throw|exit)$/) && !has(node, /^external$/);
    if (isCheck || findOwn([node], leaves).length > 0) return CANNOT_MOVE.passesExit(describe(statement));
    const value = findSharedValue(plan.code, statement, publish);
    if (value !== null) return CANNOT_MOVE.depends(describe(statement), value);
  }
  return null;
}

/** True for a publish, and for an `if`, a loop or a `try` with nothing in it but publishes and log lines. */
function onlyPublishes({ file, node }: Located, publishes: (node: PhpNode) => boolean): boolean {
  const all = (nodes: readonly (PhpNode | undefined)[]): boolean =>
    nodes.every((each) => each !== undefined && onlyPublishes({ file, node: each }, publishes));
  if (isBlock(node)) return all(statementsOf(node));
  if (node.type === 'if_statement') return all(branchesOf(node).bodies);
  if (isLoop(node) || /^(?:catch|finally)_clause$/.test(node.type)) return all([fieldOf(node, 'body')]);
  if (node.type === 'try_statement') return all(node.children);
  if (node.type !== 'expression_statement') return node.type === 'comment';
  return publishes(node) || /^\$(?:this->)?\w*log\w*\??->\w+\(/i.test(sourceOf(file, node));
}
