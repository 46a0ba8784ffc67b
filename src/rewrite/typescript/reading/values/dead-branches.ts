/**
 * Finds the branches of a helper that the arguments of one call rule out. The tracer skips them for that call, so that
 * code which cannot run causes no question or refusal:
 *
 *     function save(order, notify) { if (notify) mailer.send(order); }
 *     save(order, false);
 *
 *     const atomically = (work, trx) => (trx ? work(trx) : db.transaction(work));
 *     db.transaction((trx) => atomically(work, trx));
 */
import { oncePerObject } from '../../../../core/memo.js';
import { ts } from '../../../../core/typescript.js';
import { isFunctionNode } from '../../../../editing/ast.js';
import { oncePerView, type Code } from '../code/code.js';
import type { TraceFrame } from '../code/steps.js';
import { alwaysExits } from './exits.js';
import { listGuards } from './guards.js';
import { evaluate, isNeverKnown, isTruthy } from './known-values.js';

/** The value that a `switch` tests, and the labels by which a run can enter one of its cases. */
interface Cases {
  readonly test: ts.Expression;
  readonly labels: readonly ts.Expression[];
  /** Set if `default` leads there too: the labels that lead elsewhere. */
  readonly otherLabels?: readonly ts.Expression[];
}

/**
 * True if `node` cannot run in this frame, as `send()` in `if (notify) send()` when the caller passes `false` for
 * `notify`.
 */
export function isRuledOut(code: Code, node: ts.Node, frame: TraceFrame): boolean {
  if (frame.parent === null) return false;
  const { guards, cases } = listDecidable(code, node);
  const isMissed = ({ test, labels, otherLabels }: Cases): boolean => {
    const tested = evaluate(code, test, frame);
    const matches = (each: ts.Expression): boolean | null => {
      const label = evaluate(code, each, frame);
      return tested?.kind === 'constant' && label?.kind === 'constant' ? label.value === tested.value : null;
    };
    return labels.every((each) => matches(each) === false) && (otherLabels?.some((each) => matches(each)) ?? true);
  };
  return guards.some(({ test, holds }) => isTruthy(evaluate(code, test, frame)) === !holds) || cases.some(isMissed);
}

/** Returns the conditions around a node that the arguments of some call may decide. */
const listDecidable = oncePerView((code, node: ts.Node) => ({
  guards: listGuards(node).filter(({ test }) => !isNeverKnown(code, test)),
  cases: listCases(node).filter(({ test }) => !isNeverKnown(code, test)),
}));

/** Returns the cases around a node, within its function. */
const listCases: (node: ts.Node) => readonly Cases[] = oncePerObject((node: ts.Node) =>
  isFunctionNode(node) || ts.isSourceFile(node) ? [] : [...readCase(node), ...listCases(node.parent)],
);

function readCase(node: ts.Node): readonly Cases[] {
  if (!ts.isCaseOrDefaultClause(node)) return [];
  // A `case` is also entered through the cases above it that fall through.
  const upToHere = node.parent.clauses.filter(({ pos }) => pos <= node.pos);
  const stopsFallThrough = ({ statements }: ts.CaseOrDefaultClause): boolean =>
    statements.some((each) => ts.isBreakStatement(each) || alwaysExits(each));
  const entries = upToHere.slice(upToHere.slice(0, -1).findLastIndex(stopsFallThrough) + 1);
  const toLabels = (clauses: readonly ts.CaseOrDefaultClause[]): readonly ts.Expression[] =>
    clauses.filter(ts.isCaseClause).map(({ expression }) => expression);
  const cases = { test: node.parent.parent.expression, labels: toLabels(entries) };
  if (entries.every(ts.isCaseClause)) return [cases];
  return [{ ...cases, otherLabels: toLabels(node.parent.clauses.filter((each) => !entries.includes(each))) }];
}
