/**
 * Drafts a scope around a helper that does anything at all before it makes the last write:
 *
 *     await locks.using(id, () => recount(id));
 *     await holdWrites('saveLoan', () => db.insert(loan));
 *
 * With the option `holdsOnly`, the scope holds only the marked queries. The code before them runs as it would without a
 * scope, so it is not traced.
 */
import type { Finding, Write } from '../../../core/finding.js';
import { isWithin } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import {
  callsIn,
  enclosingFunction,
  isAsync,
  isFunctionNode,
  isInside,
  type FunctionNode,
} from '../../../editing/ast.js';
import { quoted } from '../../../editing/style.js';
import { supports } from '../../../scaffold/api-level.js';
import { canImportOutbox } from '../../../workspace/libraries.js';
import type { HandlerFindings } from '../../engine/codemod.js';
import { fitsInCallback } from '../shared/capture/send-modes.js';
import type { Code } from '../shared/code/code.js';
import { isTooLarge } from '../shared/code/limits.js';
import { methodOf } from '../shared/code/method-name.js';
import { isInSources } from '../shared/code/sources.js';
import { fileOf, isQuery, isUnder, levelsOf, rangeOf, nodeIn, type Level } from '../shared/code/steps.js';
import type { ScopeState } from '../shared/edits/scope-edits.js';
import { losesNarrowing } from '../shared/region/narrowing.js';
import { flowOf } from '../shared/trace/flow.js';
import { indexOf } from '../shared/trace/step-index.js';
import { findOnPath, type WritePath } from '../shared/trace/write-path.js';
import { calleeFunctions } from '../shared/values/origins.js';
import { draftScope, type Draft } from './draft.js';
import { loopsAround, mayPrecede } from './order.js';

export interface Marks {
  readonly name: string;
  /** The awaited expressions that go into `holdWrites`. */
  readonly nodes: readonly ts.Node[];
}

/** Returns a draft that protects the last write of `findings`, with marks as close to the handler as can be. Otherwise null. */
export function draftWithMarks(code: Code, fn: FunctionNode, findings: HandlerFindings): Draft | null {
  const last = findings[0].writes.toSorted(compareWrites).at(-1);
  if (last?.order !== 'committed' || !supports(code.context.workspace, code.context.service, 'storedCalls'))
    return null;
  for (const path of listPaths(code, last)) {
    try {
      const draft = draftFrom(code, fn, findings, path);
      if (draft !== null) return draft;
    } catch (error) {
      if (!isTooLarge(error)) throw error;
    }
  }
  return null;
}

/** True if each gap of a draft stands before its last write, or if a write that nothing awaits could take that one's place. */
export function mayGainByMarks({ state, coverage: { gaps } }: Draft): boolean {
  const writes = indexOf(state.steps).writes.all;
  const standsBefore = (gap: Level, write: Level): boolean =>
    levelsOf(gap).some(({ frame, node }) => node.end <= (nodeIn(write, frame)?.pos ?? -1));
  if (gaps.length > 0) return writes.slice(-1).some((last) => gaps.every((gap) => standsBefore(gap, last)));
  return writes.some((write) => flowOf(write, true).isUnawaited);
}

/** Writes the marks, and returns the scope's option. */
export function writeMarks({ edits, region }: ScopeState, { name, nodes }: Marks): string {
  const quoteFor = (node: ts.Node): string => quoted(edits.set.open(fileOf(node)).style, name);
  for (const node of nodes) edits.wrap(node, 'holdWrites', `${quoteFor(node)}, () => `);
  return `holdsOnly: ${quoteFor(region.fn)}`;
}

/** Orders writes by the first calls in which their paths differ. */
function compareWrites(one: Write, other: Write): number {
  const places = [...other.path, other];
  const distances = [...one.path, one].map(({ span }, at) => span.end - (places[at]?.span.end ?? 0));
  return distances.find((each) => each !== 0) ?? 0;
}

/** Returns a path for each helper on the way to a write, outermost first. */
function listPaths(code: Code, write: Write): readonly WritePath[] {
  const calls = [...write.path, write].flatMap(({ span }) => code.callAt(span) ?? []);
  const paths: WritePath[] = [];
  for (const [at, call] of calls.entries()) {
    const [helper, other] = calleeFunctions(code, call).filter(isFunctionNode);
    const next = calls[at + 1];
    if (helper === undefined || other !== undefined || next === undefined || !isInside(next, helper)) break;
    const awaited = findAwaited(next, helper);
    if (awaited !== undefined) paths.push([...calls.slice(0, at + 1), awaited]);
  }
  return paths;
}

/** Returns the expression around a node for which `fn` waits. */
function findAwaited(node: ts.Node, fn: FunctionNode): ts.Node | undefined {
  const isWaitedFor = (each: ts.Node): boolean =>
    !ts.isSourceFile(each) &&
    (ts.isAwaitExpression(each.parent) || ts.isReturnStatement(each.parent)) &&
    enclosingFunction(each) === fn;
  return isAsync(fn) ? ts.findAncestor(node, isWaitedFor) : undefined;
}

function draftFrom(code: Code, fn: FunctionNode, [first, ...rest]: HandlerFindings, path: WritePath): Draft | null {
  const narrow = (finding: Finding): Finding => ({
    ...finding,
    writes: finding.writes.filter((write) => !isBefore(path, write)),
  });
  const draft = draftScope(code, fn, [narrow(first), ...rest.map(narrow)], { from: path });
  if (draft?.obstacle !== null || draft.isInOuterTransaction || draft.sends.length === 0) return null;
  if (!draft.coverage.hasLastWrites || draft.coverage.protection === 'gap') return null;
  const marks = planMarks(draft, path);
  return marks !== null && draft.untraced.length > 0 && staysOutOfScope(code, draft.untraced, path)
    ? { ...draft, marks }
    : null;
}

function isBefore(path: WritePath, write: Write): boolean {
  const places = [...write.path, write];
  for (const [at, node] of path.entries()) {
    const span = places[at]?.span;
    if (span !== undefined && !isWithin(span, rangeOf(node))) return span.end <= node.getStart();
  }
  return false;
}

/** Marks each query up to the last publish, since one on another connection would commit the write. Null if one cannot be. */
function planMarks({ state: { code, steps }, sends }: Draft, path: WritePath): Marks | null {
  const { workspace, service } = code.context;
  const canMark = (place: Level): boolean =>
    fitsInCallback(place) &&
    !losesNarrowing(code, place.node) &&
    canImportOutbox(workspace, service, fileOf(place.node)) &&
    // In the next round, the untraced code would run while the write is held.
    loopsAround(place).length === 0 &&
    !sends.some(({ step }) => isUnder(step, place));
  const nodes = new Set<ts.Node>();
  for (const query of steps.filter(isQuery)) {
    if (!sends.some(({ step }) => mayPrecede(steps, query, step))) continue;
    const level = levelsOf(query).find(({ frame }) => findOnPath(path, frame) !== undefined) ?? query;
    const node = findAwaited(level.node, level.frame.fn);
    if (node === undefined || !canMark({ frame: level.frame, node })) return null;
    nodes.add(node);
  }
  const name = path.map((node) => readMark(code, node)).at(-1) ?? chooseName(code, path);
  const missing = [...nodes].filter((node) => readMark(code, node) !== name);
  return missing.every((node) => readMark(code, node) === null) ? { name, nodes: missing } : null;
}

/** Returns the name of a mark that the rewrite of another caller has left. */
function readMark(code: Code, node: ts.Node): string | null {
  const [name] = ts.isCallExpression(node) && code.generatedName(node) === 'holdWrites' ? node.arguments : [];
  return name !== undefined && ts.isStringLiteralLike(name) ? name.text : null;
}

/** Returns the helper's name, with a number if other marks have that. */
function chooseName(code: Code, path: WritePath): string {
  const call = path.slice(0, -1).findLast(ts.isCallExpression);
  const base = (call === undefined ? '' : methodOf(call).replace(/\W/g, '')) || 'write';
  for (let count = 1; ; count += 1) {
    const name = count === 1 ? base : `${base}${count}`;
    if (!isInSources(code, new RegExp(String.raw`holdWrites\(\s*.${name}\b`))) return name;
  }
}

/** True if the untraced code publishes nothing, and calls no helper of the path. */
function staysOutOfScope(code: Code, untraced: readonly ts.Node[], path: WritePath): boolean {
  const reached = new Set(untraced);
  // The loop also visits the functions that it adds.
  for (const node of reached)
    for (const call of callsIn(node)) {
      if (code.resolved(call)?.effects.publish === true) return false;
      for (const callee of calleeFunctions(code, call)) reached.add(callee);
    }
  return !path.some((node) => reached.has(enclosingFunction(node) ?? node));
}
