import type { Expression, Step } from '../../ir/facts.js';
import { allSteps, boundNames } from '../../ir/visit.js';
import type { SendingFunction } from './send-failures.js';
import { contains, dottedName, isExpression, lastName, type SyntaxNode, type SyntaxTree } from './syntax-tree.js';

/** Returns whether an error handler can pass the failure on, itself or through a function that it calls. */
export function rethrows(handler: readonly Step[], { tree, unit, units, fact }: SendingFunction): boolean {
  const parameters = fact.parameters.flatMap(({ binding }) => boundNames(binding));
  return tree.descendants(handler).some((node) => {
    if (node.kind !== 'call') return node.kind === 'throw';
    if (/^(?:reject|exit|rollback\w*)$|throw/i.test(lastName(node)) || parameters.includes(dottedName(node)))
      return true;
    const { callee, effects } = unit.calls.find(({ span }) => span.start === node.start && span.end === node.end) ?? {};
    // A retry or a send to a dead-letter queue fails in its turn.
    if (effects?.publish === true) return true;
    return (
      callee?.kind === 'project' &&
      callee.functions.some(({ span }) =>
        allSteps(units.at(span)?.fact.body ?? []).some(({ kind }) => kind === 'throw'),
      )
    );
  });
}

/** Returns whether the function can throw between a `try` and the mark, as it does after the last round of a retry loop. */
export function throwsAfter(step: Step, { tree, fact, mark }: SendingFunction): boolean {
  const start = Math.max(
    ...tree
      .descendants([step])
      .filter(isExpression)
      .map(({ end }) => end),
  );
  const between = { start, end: mark?.start ?? fact.end };
  return tree
    .descendants(fact.body)
    .some((node) => node.kind === 'throw' && node.value !== null && contains(between, node.value));
}

/** Returns whether the steps record the outcome in a variable or object on which the mark can depend. */
export function isRecorded(steps: readonly Step[], { tree, fact, mark }: SendingFunction): boolean {
  const written = tree.descendants(steps).flatMap((node): readonly string[] => {
    if (node.kind === 'assign') return rootName(node.target);
    const isCollected = node.kind === 'call' && /^(?:push|add|set|delete|splice|mark\w*)$/.test(lastName(node));
    return isCollected && node.callee.kind === 'member' ? rootName(node.callee.object) : [];
  });
  if (mark === null) return fact.parameters.some(({ binding }) => boundNames(binding).some((n) => written.includes(n)));
  const names = tree.derivedNames(fact.body, written);
  const conditions = tree.descendants(fact.body).flatMap((node) => (node.kind === 'if' ? [node.test] : []));
  return [mark, ...conditions].some((node) => tree.mentions(node, names));
}

/** Returns whether a value is only an argument of a logger. */
export function isLogged(node: SyntaxNode, tree: SyntaxTree): boolean {
  return tree
    .ancestors(node)
    .some((each) => each.kind === 'call' && /(?:^|\.)(?:console|log|logger)(?:\.|$)/.test(dottedName(each)));
}

function rootName(e: Expression): readonly string[] {
  if (e.kind === 'member' || e.kind === 'index') return rootName(e.object);
  return e.kind === 'name' ? [e.name] : [];
}
