/**
 * Widens a scope to its whole method where that is as safe, so that it becomes a decorator and indents nothing.
 *
 * The wider scope is planned like any other, and has to give each message the same protection. The code that it gains
 * must not publish, write after the narrow scope, catch its errors, or query in parallel.
 */
import { ts } from '../../../core/typescript.js';
import { type FunctionNode, callsIn, isInside } from '../../../editing/ast.js';
import { effectsOf } from '../reading/calls/outside-effects.js';
import type { Code } from '../reading/code/code.js';
import { type Level, type TraceStep, isPublish, isQuery, levelsOf, fileOf } from '../reading/code/steps.js';
import { useOf } from '../reading/code/uses.js';
import { canTakeDecorator, isWholeBody } from '../writing/edits/decorate.js';
import { covers } from '../reading/region/region.js';
import { flowOf } from '../reading/trace/flow.js';
import { mayWriteUnseen } from './commits.js';
import { type Draft, draftMethod, getBudget } from './draft.js';
import { type Part, isOnOneDatabase, toPart, withoutWrites } from './regions.js';

/** A further `commitSoFar()` or two are still less to read than an indented body. */
const MAX_FURTHER_COMMITS = 2;

/** Returns the one part that covers the method, or else `parts`. */
export function widenToMethod(code: Code, fn: FunctionNode, parts: readonly Part[]): readonly Part[] {
  const [part, other] = parts;
  if (part === undefined || other !== undefined || !mayWiden(code, fn, part.draft)) return parts;
  const { draft: narrow, findings } = part;
  const holdsWrites = narrow.state.findings.some(({ writes }) => writes.length > 0);
  const draft = draftMethod(code, fn, holdsWrites ? findings : withoutWrites(findings));
  if (draft === null || !isAsSafe(draft, narrow)) return parts;
  const whole = toPart(findings, draft, holdsWrites ? 'all' : 'none', part.obstacle);
  if (String([...whole.protections.values()]) !== String([...part.protections.values()])) return parts;
  return [{ ...part, draft, protections: whole.protections }];
}

function mayWiden(code: Code, fn: FunctionNode, { region }: Draft): boolean {
  if (!('list' in region) || getBudget(code, fn).isSpent) return false;
  if (region.fn === fn ? isWholeBody(region) : region.isInTransaction !== true) return false;
  if (ts.findAncestor(region.list, ts.isTryStatement) !== undefined) return false;
  const staysOutside = (call: ts.CallExpression): boolean => {
    if (isInside(region.list, call)) return false;
    const effects = code.resolved(call)?.effects;
    return effects?.publish === true || (effects?.write === true && call.pos >= region.statements[0].end);
  };
  return (
    canTakeDecorator(code, fn, 'DualPublish') &&
    !callsIn(fn).some((call) => !covers(region, call) && staysOutside(call))
  );
}

function isAsSafe(whole: Draft, narrow: Draft): boolean {
  const { steps } = whole.state;
  const gained = steps.filter(
    (step) =>
      !levelsOf(step).some(({ node }) => fileOf(node) === fileOf(narrow.region.fn) && covers(narrow.region, node)),
  );
  return (
    whole.obstacle === null &&
    !whole.isInOuterTransaction &&
    summarize(whole) === summarize(narrow) &&
    whole.commits.points.length <= narrow.commits.points.length + MAX_FURTHER_COMMITS &&
    !gained.some((step) => needsNoScope(whole.state.code, step)) &&
    isOnOneDatabase(whole)
  );
}

/** Lists what must not change: all that was not understood, was moved, or depends on held output. */
function summarize({ sends, commits, unclear, traced, lateCalls, harmlessIds, notice, doubt }: Draft): string {
  const lists = [commits.stuck, commits.exposed, unclear, traced.reasons, traced.questions, lateCalls, harmlessIds];
  return JSON.stringify([
    lists.map(({ length }) => length),
    sends.map(({ isInTransaction, isPhantom }) => [isInTransaction, isPhantom]),
    [notice === null, doubt === null],
  ]);
}

/** True for a step that a scope would slow down or change. Its queries take turns on one connection. */
function needsNoScope(code: Code, step: TraceStep): boolean {
  if (step.kind === 'external')
    return step.role !== 'other' || (mayWriteUnseen(code, step) && effectsOf(code, step).includes('unknown'));
  if (!isQuery(step)) return isPublish(step);
  return step.action === 'session' || flowOf(step, true).isUnawaited || levelsOf(step).some(mayRunInParallel);
}

function mayRunInParallel({ frame, node }: Level): boolean {
  if (!['root', 'call', 'then', 'transaction'].includes(frame.kind)) return true;
  const use = useOf(node);
  const list = ts.findAncestor(node, (each) => (each === use.node ? 'quit' : ts.isArrayLiteralExpression(each)));
  return list !== undefined || !isInside(node, use.node);
}
