import { oncePerObject } from '../../../core/memo.js';
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, findIn } from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import { calledBy } from '../trace/origins.js';
import { findChain } from '../trace/queries.js';
import { describe, isWrite, levelsOf } from '../trace/trace.js';
import { handlerQuestionId, type PlanState } from './plan-state.js';
import { assignmentsOf, outlineOf } from '../../../editing/outline.js';

const callsBelow = outlineOf(ts.isCallExpression);

/** A cache in memory that is cleared after a write is now cleared before the commit, when others still read the old row. */
export function checkEvictions(state: PlanState): void {
  const { code, steps, verdict } = state;
  checkRemembered(state);
  const write = steps.find(isWrite);
  const seen = new Set<ts.Node>(steps.filter(({ kind }) => kind === 'external').map(({ node }) => node));
  const found: ts.Node[] = [];
  const visitCall = (node: ts.CallExpression): void => {
    const functions = calledBy(code, node);
    if (functions.length === 0 && dropsSharedEntry(node) && findChain(code, node) === null) found.push(node);
    for (const fn of functions) if (!seen.has(fn) && seen.add(fn).has(fn)) search(fn, 0);
  };
  const search = (root: ts.Node, from: number): void => {
    for (const node of callsBelow(root)) {
      if (ts.isCallExpression(node) && node.pos >= from && !seen.has(node)) {
        if (code.generatedName(node) === 'afterCommit') continue;
        visitCall(node);
      }
      search(node, from);
    }
  };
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

/** In `if (!ids[name]) ids[name] = await insert(name)`, the entry outlasts a rollback of its row. */
function checkRemembered(state: PlanState): void {
  const remembers = (node: ts.BinaryExpression, write: ts.Node): boolean => {
    if (node.end < write.end) return false;
    const target = node.left.getText();
    const name = /^[\w$]*/.exec(target)?.[0] ?? '';
    const variable = findVariable(node, name);
    const isShared = name === 'this' || (variable !== null && enclosingFunction(variable) === null);
    const tests = (each: ts.Node): boolean =>
      ts.isIfStatement(each) &&
      each.pos <= write.pos &&
      each.expression.getText().replace(/^!| [!=]==? (?:null|undefined)$/, '') === target;
    return (
      isShared &&
      (/^(?:\?\?|\|\|)=$/.test(node.operatorToken.getText()) ||
        findIn(enclosingFunction(node) ?? node, tests) !== undefined)
    );
  };
  const [entry] = state.steps
    .filter(isWrite)
    .flatMap(levelsOf)
    .flatMap(({ frame, node }) =>
      (frame.statements ?? [frame.fn]).flatMap(
        (root) => assignmentsOf(root).find((each) => remembers(each, node)) ?? [],
      ),
    );
  if (entry === undefined) return;
  const text =
    'Other requests find the entry before they can see its row. After a rollback the entry stays, so a retry skips the write and goes on with a row that does not exist.';
  state.verdict.ask(
    handlerQuestionId(state, 'cache'),
    `${describe(entry)} remembers a write in memory. May it do so before the commit?`,
    [{ value: 'before-commit', text }],
  );
}

/** `this.known.delete(id)`, or the same on a variable of the module. */
const dropsSharedEntry = oncePerObject((call: ts.CallExpression): boolean => {
  const name = /^([\w$]+)[\w$#.?]*\.(?:delete|clear)$/.exec(call.expression.getText())?.[1];
  const variable = name === undefined ? null : findVariable(call, name);
  return name === 'this' || (variable !== null && enclosingFunction(variable) === null);
});

/** A cache is looked up by its keys. */
const isReadElsewhere = oncePerObject((call: ts.Node): boolean => {
  const lookup = call.getText().replace(/\.(?:delete|clear)\([^]*/, '.get');
  const isLookup = (node: ts.Node): boolean => ts.isCallExpression(node) && node.expression.getText() === lookup;
  return findIn(call.getSourceFile(), isLookup) !== undefined;
});
