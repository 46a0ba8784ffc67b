/**
 * Chooses the region: the consecutive statements that move into the callback of a scope.
 *
 *     const order = await orders.save(input);   // ┐ the region, which becomes
 *     await queue.add('placed', order);         // ┘ await withOutbox(options, async () => { … })
 *
 * It starts as the smallest run of statements that contains the anchors. It then grows until it can move without
 * breaking anything, such as an early exit, a connection that is released later, or a type narrowing.
 */
import { transactionsOf, type Finding, type ResolvedCall, type Write } from '../../../../core/finding.js';
import { oncePerObject, oncePerPair } from '../../../../core/memo.js';
import { isWithin, type Span } from '../../../../core/place.js';
import { ts } from '../../../../core/typescript.js';
import {
  enclosingFunction,
  findIn,
  findNode,
  isAsync,
  isFunctionNode,
  isInTry,
  isInside,
  isStatementList,
  statementIndex,
  walk,
  type FunctionNode,
  type StatementList,
} from '../../../../editing/ast.js';
import { assignedNames, findVariable, identifiersIn, isReference } from '../../../../editing/scope.js';
import { findChain, isInvocation } from '../code/chains.js';
import { oncePerView, type Code } from '../code/code.js';
import { fileOf, rangeOf } from '../code/steps.js';
import { isTail, useOf } from '../code/uses.js';
import { sessionOf } from '../queries/queries.js';
import { alwaysExits, findExits, returnsPromise, targetOf, type Exit } from '../values/exits.js';
import { findNarrowings, isNarrowable, keepsItsType } from './narrowing.js';
import type { CallbackWork } from './sync-region.js';

/** The code that becomes a scope's callback: statements, or the expression that is an arrow function's body. */
export interface Region {
  readonly fn: FunctionNode;
  readonly statements: readonly ts.Node[];
  /** True if the region can exit early. Unless it has `exits`, the function returns the region's result. */
  readonly isReturned: boolean;
  /** True if the region lies inside a transaction that the handler opens, which then stores the events too. */
  readonly isInTransaction?: boolean;
}

export interface StatementRegion extends Region {
  readonly list: StatementList;
  readonly statements: readonly [ts.Statement, ...ts.Statement[]];
  /**
   * The `return`, `break` and `continue` statements that must be repeated after the scope, because other code follows
   * it.
   */
  readonly exits?: readonly Exit[];
  /** The `return` statements whose value may be a promise that they do not await. */
  readonly promises?: readonly Exit[];
  /** In a function that is not async: the part of a chain of promises that moves into the callback. */
  readonly chain?: ts.Expression;
  /** In a function that reports to a callback parameter: the code that moves, up to each call of that parameter. */
  readonly callbacks?: CallbackWork;
}

/**
 * Returns the smallest region around some nodes of a function that can move into a callback. Null if no block holds them
 * all.
 */
export function findRegion(code: Code, handler: FunctionNode, nodes: readonly ts.Node[]): StatementRegion | null {
  const small = growRegion(code, handler, nodes, () => []);
  if (small?.isReturned !== true) return small;
  // The region can exit early. Prefer extending it to the end of its block, so that the function can just
  // `return withOutbox(…)`.
  const whole = growRegion(code, handler, nodes, ({ list }) => lastStatementsOf(list)) ?? small;
  if (!isAsync(whole.fn) || (endsFunction(whole) && !prefersSmallRegion(small, whole))) return whole;
  return { ...small, exits: findExits(small.fn, small.statements) };
}

/** Returns the last statement that runs, as a list. Functions that are declared below it stay where they are. */
function lastStatementsOf({ statements }: StatementList): readonly ts.Statement[] {
  return statements.filter((each) => !ts.isFunctionDeclaration(each)).slice(-1);
}

/** Like `findRegion`, but inside the transaction that holds all writes and publishes. Returns null if there is none. */
export function findRegionInTransaction(
  code: Code,
  handler: FunctionNode,
  findings: readonly Finding[],
): StatementRegion | null {
  const isInsideTransaction = ({ kind, writes }: Finding): boolean =>
    kind === 'phantom-event' && !writes.flatMap(transactionsOf).includes(null);
  // A phantom event is sent before its transaction commits. `isJoined`: the service's pool is passed to `joinPool`.
  if (!code.isJoined || !findings.every(isInsideTransaction)) return null;
  const bodyRange = rangeOf(handler.body ?? handler);
  const anchors = findings
    .flatMap(({ publish, writes }) => [publish, ...writes])
    .flatMap((effect) => {
      const calls = [...effect.path, effect].map(({ span }) => span).filter((span) => isWithin(span, bodyRange));
      // The first of them may be the call that is passed the transaction's callback.
      const innermost = calls.findLast((span) => isWithin(span, calls[0] ?? bodyRange));
      if (innermost === undefined) return [];
      return findNode(handler.getSourceFile(), innermost) ?? [];
    });
  // `true` is `isInTransaction`: the handler's connection is taken and released outside the region.
  const region = growRegion(code, handler, anchors, () => [], true);
  if (region === null || !isAsync(region.fn)) return null;
  if (!region.isReturned || endsFunction(region)) return region;
  return { ...region, exits: findExits(region.fn, region.statements) };
}

/**
 * Like `findRegion`, for a callback that may be skipped and then has no result. The region grows to cover the code that its
 * exits skip.
 */
export function findClosedRegion(code: Code, handler: FunctionNode, nodes: readonly ts.Node[]): StatementRegion | null {
  return growRegion(code, handler, nodes, (region) => {
    const { fn, list, statements } = region;
    const targets = findExits(fn, statements).flatMap((exit) => (ts.isReturnStatement(exit) ? [] : targetOf(exit)));
    if (targets.length > 0) return targets;
    if (statements.at(-1) !== list.statements.at(-1)) return list.statements.slice(-1);
    if (endsFunction(region)) return [];
    return [list];
  });
}

/** True if nothing of the function runs after the region, so that it can return the callback's result. */
export function endsFunction({ fn, statements }: StatementRegion): boolean {
  const last = statements.at(-1) ?? statements[0];
  return findExits(fn, statements).every(ts.isReturnStatement) && (alwaysExits(last) || isTail(last, fn));
}

/**
 * True if extending `small` to the block's end would hold the transaction across another `await`, or await a returned
 * promise in a `try`.
 */
function prefersSmallRegion(small: StatementRegion, { fn, statements, promises = [] }: StatementRegion): boolean {
  if (isInTry(statements[0]) && promises.some((exit) => !covers(small, exit))) return true;
  const waits = (node: ts.Node): boolean =>
    ts.isAwaitExpression(node) && enclosingFunction(node) === fn && !covers(small, node);
  return small.promises?.length === 0 && !hasNext(fn) && statements.some((each) => findIn(each, waits) !== undefined);
}

/** Whether a function passes errors to `next`, as a middleware does. */
export function hasNext({ parameters }: FunctionNode): boolean {
  return parameters.some(({ name }) => name.getText() === 'next');
}

/**
 * Grows a region around `nodes` to a fixed point. `withExits` returns the extra nodes needed if the region can exit early.
 */
function growRegion(
  code: Code,
  handler: FunctionNode,
  nodes: readonly ts.Node[],
  withExits: (region: StatementRegion) => readonly ts.Node[],
  isInTransaction = false,
): StatementRegion | null {
  const anchors = new Set(nodes);
  for (;;) {
    const found = regionAround(code, [...anchors], handler);
    if (found === null) return null;
    const region = { ...found, isInTransaction };
    const missing = [
      ...(region.isReturned ? withExits(region) : []),
      ...requiredWith(code, region),
      ...nodes.flatMap((node) => laterAwaitsOf(node, region)),
    ].filter((node) => !covers(region, node) && !anchors.has(node));
    if (missing.length === 0) return region;
    for (const node of missing) anchors.add(node);
  }
}

/** Returns where the promise of a call, or a list with it, is awaited after it has been kept in a variable. */
function laterAwaitsOf(anchor: ts.Node, { fn }: StatementRegion): readonly ts.Node[] {
  const call = ts.findAncestor(anchor, (each) => ts.isCallExpression(each) && enclosingFunction(each) === fn);
  const use = call === undefined ? null : useOf(call);
  if (use?.kind === 'awaited' || (use?.kind === 'returned' && use.isStarted)) return [use.node];
  return [];
}

/** True if a node lies in one of the region's statements. */
export function covers({ statements }: Region, node: ts.Node): boolean {
  return statements.some((statement) => isInside(node, statement));
}

/**
 * Returns the nodes that the region must cover: the handler's calls that lead to a write or a publish, or open a write's
 * transaction.
 */
export function anchorsOf(handler: FunctionNode, findings: readonly Finding[]): readonly ts.Node[] {
  return findings.flatMap(({ publish, writes }) => [
    ...[publish, ...writes].flatMap((effect) => findEntry(handler, effect) ?? []),
    ...writes.flatMap(({ transaction }) => {
      if (!transaction) return [];
      return findInBody(handler, transaction.span) ?? [];
    }),
  ]);
}

/** Returns the first call on the way to a write or a publish that the handler's body makes. */
const findEntry = oncePerPair((handler: FunctionNode, effect: Write | Finding['publish']): ts.Node | null => {
  const body = rangeOfBody(handler);
  const entry = [...effect.path, effect].find(({ span }) => isWithin(span, body));
  if (entry === undefined) return null;
  return findInBody(handler, entry.span);
});

/**
 * Returns the node at a place in the handler's body. Null for a place outside it, such as a decorator that opens the
 * transaction.
 */
function findInBody(handler: FunctionNode, span: Span): ts.Node | null {
  if (!isWithin(span, rangeOfBody(handler))) return null;
  return knownNodes(handler).getOrInsertComputed(`${span.start}:${span.end}`, () =>
    findNode(handler.getSourceFile(), span),
  );
}

const knownNodes = oncePerObject((_handler: FunctionNode) => new Map<string, ts.Node | null>());

const rangeOfBody = oncePerObject((handler: FunctionNode): Span => rangeOf(handler.body ?? handler));

/**
 * For an anchor in a named closure, `const announce = () => …`, returns the one place that is passed it:
 * `.tap(announce)`. Otherwise the anchor.
 */
export function findPassingOf(handler: FunctionNode, anchor: ts.Node, others: readonly ts.Node[]): ts.Node {
  const closure = ts.findAncestor(anchor, (node) => isFunctionNode(node) && enclosingFunction(node) === handler);
  if (closure === undefined || others.every((each) => isInside(each, closure))) return anchor;
  const declaration = ts.isFunctionDeclaration(closure) ? closure : closure.parent;
  if (!ts.isFunctionDeclaration(declaration) && !ts.isVariableDeclaration(declaration)) return anchor;
  const [only, secondUse] = identifiersIn(handler).filter(
    (node) => node.text === declaration.name?.getText() && node !== declaration.name && isReference(node),
  );
  if (only === undefined || secondUse !== undefined || !ts.isCallExpression(only.parent)) return anchor;
  return only.parent.expression === only ? anchor : only;
}

/** The calls in the handler by which a unit of work begins the writes' transactions, as in `await work.begin()`. */
export function openersOf(code: Code, handler: FunctionNode, findings: readonly Finding[]): readonly ts.Node[] {
  const { analysis } = code.context;
  const opensTransaction = ({ callee, effects }: ResolvedCall, opening: Span, depth = 0): boolean =>
    callee.kind === 'project' &&
    effects.transaction &&
    depth < MAX_OPENER_DEPTH &&
    callee.functions.some(
      ({ span }) =>
        isWithin(opening, span) || analysis.callsIn(span).some((call) => opensTransaction(call, opening, depth + 1)),
    );
  return findings
    .flatMap(({ writes }) => writes)
    .flatMap(({ transaction, path, span }) => {
      if (transaction?.style !== 'query-runner') return [];
      const [latest] = analysis
        .callsIn(rangeOf(handler))
        .filter((call) => call.span.start <= (path[0]?.span ?? span).start && opensTransaction(call, transaction.span))
        .sort((a, b) => b.span.start - a.span.start);
      if (latest === undefined) return [];
      return code.callAt(latest.span) ?? [];
    });
}

const MAX_OPENER_DEPTH = 4;

/** Returns the statements from the first anchor to the last, in the innermost block that holds them all, or null. */
function regionAround(code: Code, anchors: readonly ts.Node[], handler: FunctionNode): StatementRegion | null {
  const holdsAll = (node: ts.Node): node is StatementList =>
    isStatementList(node) && anchors.every((anchor) => anchor !== node && isInside(anchor, node));
  const list = anchors[0] === undefined ? undefined : ts.findAncestor(anchors[0], holdsAll);
  const fn = list === undefined ? null : enclosingFunction(list);
  if (list === undefined || fn === null || !isInside(list, handler)) return null;
  const indexes = anchors.map((anchor) => statementIndex(list, anchor));
  const [first, ...rest] = list.statements.slice(Math.min(...indexes), Math.max(...indexes) + 1);
  if (first === undefined) return null;
  const exits = findExits(fn, [first, ...rest]);
  const promises = exits.filter((exit) => returnsPromise(code, exit));
  return { fn, list, statements: [first, ...rest], isReturned: exits.length > 0, promises };
}

/** Returns the nodes that have to be in the callback together with a region. */
function requiredWith(code: Code, region: StatementRegion): readonly ts.Node[] {
  const { fn, list, statements } = region;
  const required: ts.Node[] = [];
  const loop = ts.findAncestor(list, (node) => (node === fn ? 'quit' : ts.isIterationStatement(node, false)));
  // A counter declared before the loop need not move into the region. Moving it would put all iterations into one
  // transaction.
  const isCounter = (node: ts.Node): boolean => loop !== undefined && !isInside(node, loop) && !isNarrowable(node);
  const isTyped = /\.[cm]?tsx?$/.test(fileOf(fn));
  const reassigned = assignedNames(fn);
  for (const name of statements.flatMap(identifiersIn)) {
    const declaration = findVariable(name, name.text);
    if (declaration === null || enclosingFunction(declaration) !== fn || ts.isParameter(declaration)) continue;
    if (holdsSession(code, declaration)) {
      // A connection is taken and released inside the scope, unless the scope lies in the handler's own transaction.
      if (region.isInTransaction === true) continue;
      required.push(declaration, ...identifiersIn(fn).filter(({ text }) => text === name.text));
      continue;
    }
    // A type that was narrowed by an assignment ends at a callback.
    const mayLoseNarrowing = isTyped && reassigned.has(name.text) && ts.isVariableStatement(declaration.parent.parent);
    if (mayLoseNarrowing && !isCounter(declaration) && !keepsItsType(code, declaration)) required.push(declaration);
  }
  return isTyped ? [...required, ...findNarrowings(code, region)] : required;
}

/**
 * True if a variable holds a session: a dedicated connection or transaction object, as in
 * `const client = await pool.connect()`.
 */
export function holdsSession(code: Code, declaration: ts.Node): boolean {
  if (sessionOf(code, declaration) !== null) return true;
  const name = ts.isVariableDeclaration(declaration) ? declaration.name.getText() : null;
  return name !== null && sessionNamesIn(code, enclosingFunction(declaration) ?? declaration).has(name);
}

const sessionNamesIn = oncePerView((code, root: ts.Node): ReadonlySet<string> => {
  const names = new Set<string>();
  walk(root, (node) => {
    const chain = isInvocation(node) ? findChain(code, node) : null;
    if (chain?.orm.sessions?.test(chain.links[0].type ?? '') === true) names.add(chain.receiver.getText());
  });
  return names;
});
