import { ts } from '../../../core/typescript.js';
import { enclosingFunction, findIn, walk } from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import { calledBy } from '../trace/origins.js';
import { findChain } from '../trace/queries.js';
import { describe, isWrite, levelsOf } from '../trace/trace.js';
import { handlerQuestionId, type PlanState } from './plan-state.js';

/** A cache in memory that is cleared after a write is now cleared before the commit, when others still read the old row. */
export function checkEvictions(state: PlanState): void {
  const { code, steps, verdict } = state;
  const write = steps.find(isWrite);
  const seen = new Set<ts.Node>(steps.filter(({ kind }) => kind === 'external').map(({ node }) => node));
  const found: ts.Node[] = [];
  const search = (root: ts.Node, from: number): void =>
    walk(root, (node) => {
      if (!ts.isCallExpression(node) || node.pos < from || seen.has(node)) return;
      const functions = calledBy(code, node);
      if (functions.length === 0 && dropsSharedEntry(node) && findChain(code, node) === null) found.push(node);
      for (const fn of functions) if (!seen.has(fn) && seen.add(fn).has(fn)) search(fn, 0);
    });
  const levels = write === undefined ? [] : levelsOf(write);
  // Inside a transaction of the code's own, it comes before the commit already.
  for (const { frame, node } of levels.slice(levels.findLastIndex(({ frame }) => frame.kind === 'transaction') + 1))
    for (const root of frame.statements ?? [frame.fn]) search(root, node.end);
  const eviction = found.find(isReadElsewhere);
  if (eviction === undefined) return;
  verdict.ask(
    handlerQuestionId(state, 'cache', eviction),
    `${describe(eviction)} drops an entry from memory after a write. May it do so before the commit?`,
    [
      {
        value: 'before-commit',
        text: 'A request that comes between the two reads the old row. If it puts that back, the entry stays stale until it is dropped again.',
      },
    ],
  );
}

/** `this.known.delete(id)`, or the same on a variable of the module. */
function dropsSharedEntry(call: ts.CallExpression): boolean {
  const name = /^([\w$]+)[\w$#.?]*\.(?:delete|clear)$/.exec(call.expression.getText())?.[1];
  const variable = name === undefined ? null : findVariable(call, name);
  return name === 'this' || (variable !== null && enclosingFunction(variable) === null);
}

/** A cache is looked up by its keys. */
function isReadElsewhere(call: ts.Node): boolean {
  const lookup = call.getText().replace(/\.(?:delete|clear)\([^]*/, '.get');
  const isLookup = (node: ts.Node): boolean => ts.isCallExpression(node) && node.expression.getText() === lookup;
  return findIn(call.getSourceFile(), isLookup) !== undefined;
}
