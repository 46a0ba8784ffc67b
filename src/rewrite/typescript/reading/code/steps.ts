/**
 * The data model of a trace, which tracer.ts builds and the rules read.
 *
 * A region's trace is a flat list of steps in execution order: the queries, publishes, outside calls, `await`s and
 * `throw`s of the region and of every project function that it calls. Each step has a frame, and the chain of a frame's
 * parents is the call stack that leads to the step.
 */
import type { OrmFacts } from '../../../../adapters/orm-facts.js';
import { citeCode, formatCode, type CitedCode } from '../../../../core/cited-code.js';
import { oncePerObject, oncePerPair } from '../../../../core/memo.js';
import type { Span } from '../../../../core/place.js';
import { ts } from '../../../../core/typescript.js';
import { isInside, lineOf, statementOf, unwrap, type FunctionNode } from '../../../../editing/ast.js';
import type { Repeated } from '../stacks/repeated-clients.js';
import type { BusRewriter } from '../stacks/seams.js';

/** One call frame on the stack from the region down to a step. */
export interface TraceFrame {
  readonly parent: TraceFrame | null;
  /** The function that runs. For the root, the one that contains the region. */
  readonly fn: FunctionNode;
  /** The call in the parent frame that runs `fn`. Null for the root. */
  readonly site: ts.Expression | null;
  readonly kind: FrameKind;
  /** For a callback: the argument of `site` that stands for `fn`. */
  readonly argument?: ts.Expression | undefined;
  /** `fn` is a callback in `storeAhead`, and `site` registers it. */
  readonly isAhead?: boolean;
  /** Set when `fn` turns out to call itself, so that its steps repeat as in a loop. */
  isRecursive?: boolean;
  /** True if the caller tests the result, so that no run reaches `later` after this `return` of `fn`. */
  readonly rejects?: (exit: ts.ReturnStatement, later: Level) => boolean;
  /** For the root: the statements of the region. */
  readonly statements?: readonly ts.Node[];
  /**
   * For the root: the start of a promise chain, such as `save().then(publish)`, which the transaction's callback
   * returns.
   */
  readonly chain?: ts.Node;
  /** For the root: the region lies inside a transaction of the handler's own. */
  readonly isInTransaction?: boolean;
}

export type FrameKind =
  /** The function that contains the region. */
  | 'root'
  /** A function that is called directly, or a callback that behaves like one. */
  | 'call'
  /** A callback whose promise the call returns: `then`, `map`, an executor of `new Promise`. */
  | 'then'
  | 'map'
  | 'executor'
  /** A callback whose promise is dropped. */
  | 'for-each'
  /** The callback of a promise's `catch` or `finally`, or the second one of `then`. */
  | 'catch'
  /** A callback that a package such as `p-retry` runs again after an error. */
  | 'retry'
  /** A function that runs in a transaction which the code opens. */
  | 'transaction'
  /** The callback of a nested scope. For a scope of one write inside another, it is a `call`. */
  | 'scope'
  /** A listener of an in-process event. */
  | 'listener'
  /** A listener that its emitter awaits. Nest logs its error and continues. */
  | 'awaited-listener';

/** A syntax node in one call frame. The same node is a different level for each call path that reaches it. */
export interface Level {
  readonly frame: TraceFrame;
  readonly node: ts.Node;
}

export interface QueryStep extends Level {
  readonly kind: 'query';
  /** The whole call chain, without `then` or `catch`. */
  readonly node: ts.Expression;
  readonly orm: OrmFacts;
  /** `transaction` begins one. `session` takes a dedicated connection or session, as `pool.connect()` does. */
  readonly action: 'read' | 'write' | 'transaction' | 'session' | 'commit' | 'rollback';
  /** The expression that the chain starts from. */
  readonly root: ts.Expression;
  /**
   * How the query enters the transaction. `needed`: `root` must be wrapped in `enlist`; `present`: it already is.
   * `handle`: it uses a transaction of the region. `session`: it uses a dedicated connection. `pool`: it has no root, and
   * takes part only through `joinPool`.
   */
  readonly enlistment: 'needed' | 'present' | 'handle' | 'session' | 'pool';
  /** True for a query builder that runs only when it is awaited. */
  readonly isLazy: boolean;
  /** True if it was recognised as a query only by its method name. */
  readonly isInferred?: boolean;
  /** For a query of a batch that is named by a variable, which `node` then is: the call that makes it. */
  readonly madeAt?: ts.Expression;
  /** It is PostgreSQL's `LOCK TABLE` or `REFRESH MATERIALIZED VIEW`. */
  readonly locksTable?: boolean;
}

export interface PublishStep extends Level {
  readonly kind: 'publish';
  /** The broker client's `call`, or the `captureCall` wrapper that an earlier rewrite put around it (`isCaptured`). */
  readonly node: ts.CallExpression;
  readonly call: ts.CallExpression;
  readonly client: ts.Expression;
  readonly method: string;
  readonly bus: BusRewriter;
  readonly isCaptured: boolean;
  /** How the relay can replay this call from the outbox. Missing for a package that no adapter knows. */
  readonly repeated?: Repeated;
}

/** A call that reaches outside the process, or of which that cannot be ruled out. */
export interface ExternalStep extends Level {
  readonly kind: 'external';
  readonly node: ts.Expression;
  /**
   * `broker` connects or disconnects. `queue` removes messages. `answer` acknowledges a message or answers a request.
   * `loader` has a package run queries of the project, on a connection of their own. `background` starts queries that
   * nothing waits for.
   */
  readonly role: 'broker' | 'queue' | 'answer' | 'loader' | 'background' | 'timer' | 'other';
  /** For a call of the project's own function: the external calls that it makes. */
  readonly parts?: readonly ts.Expression[];
  /** The steps of those calls, each in its own frame. */
  readonly merged?: readonly ExternalStep[];
  /** For a read that counts as an outside call: that read. */
  readonly read?: QueryStep;
  /** True if that read would miss the uncommitted writes of concurrent requests. */
  readonly isBlind?: boolean;
  /** For a step that a scope of one write adds to the trace: whether a held write commits there. */
  readonly wait?: 'certain' | 'possible' | 'none';
  /** For such a step: it releases a lock. */
  readonly isRelease?: boolean;
  /** It is a helper of the project that was too large to trace. */
  readonly isUntraced?: boolean;
  /** It is a broker's request, whose reply the code waits for. */
  readonly isRequest?: boolean;
}

/** A `throw` or an `await`, recorded for its position among the other steps. */
export interface ControlStep extends Level {
  readonly kind: 'throw' | 'await';
}

/** Something that the region does, in the order in which it runs. */
export type TraceStep = QueryStep | PublishStep | ExternalStep | ControlStep;

export function isQuery(step: TraceStep): step is QueryStep {
  return step.kind === 'query';
}

export function isWrite(step: TraceStep): step is QueryStep {
  return step.kind === 'query' && step.action === 'write';
}

export function isPublish(step: TraceStep): step is PublishStep {
  return step.kind === 'publish';
}

export function isStoredCall(step: TraceStep): boolean {
  return isPublish(step) && step.repeated?.at === 'function';
}

/** Returns the step and the calls that lead to it, innermost first. */
export function levelsOf(step: Level): readonly Level[] {
  const levels = [step];
  for (let { frame } = step; frame.parent !== null && frame.site !== null; frame = frame.parent)
    levels.push({ frame: frame.parent, node: frame.site });
  return levels;
}

/** Returns the call that runs a step's function, or null in the root frame. */
export function callerOf({ frame: { parent, site } }: Level): Level | null {
  return parent === null || site === null ? null : { frame: parent, node: site };
}

/** Returns the nodes around a level's node, innermost first, up to its function or the region. */
export function ancestorsOf({ frame: { fn, statements }, node }: Level): readonly ts.Node[] {
  if (statements === undefined) return ancestorsInFunction(fn, node);
  return ancestorsInRegion(statements).getOrInsertComputed(node, () => listAncestors(fn, node, statements));
}

const ancestorsInFunction = oncePerPair((fn: ts.Node, node: ts.Node) => listAncestors(fn, node, []));
const ancestorsInRegion = oncePerObject((_: readonly ts.Node[]) => new Map<ts.Node, readonly ts.Node[]>());

function listAncestors(fn: ts.Node, node: ts.Node, regionStatements: readonly ts.Node[]): readonly ts.Node[] {
  const ancestors: ts.Node[] = [];
  for (let each = node; each !== fn && !regionStatements.includes(each) && each.parent !== fn; each = each.parent)
    ancestors.push(each.parent);
  return ancestors;
}

/** Returns the node of a frame that is the step, or that leads to it. Null if the step runs elsewhere. */
export function nodeIn(step: Level, frame: TraceFrame): ts.Node | null {
  if (step.frame === frame) return step.node;
  for (let each = step.frame; each.parent !== null; each = each.parent) if (each.parent === frame) return each.site;
  return null;
}

/** Builds a search that returns the outermost non-null result of `find` on a step's call stack, memoized per frame. */
function outermost<Found>(find: (level: Level) => Found | null): (step: Level) => Found | null {
  const above = oncePerObject(({ parent, site }: TraceFrame): Found | null =>
    parent === null || site === null ? null : search({ frame: parent, node: site }),
  );
  const search = (step: Level): Found | null => above(step.frame) ?? find(step);
  return search;
}

/** Whether a step runs inside a node of a frame, directly or through calls. */
export function isUnder(step: Level, { frame, node }: Level): boolean {
  const nodeInFrame = nodeIn(step, frame);
  return nodeInFrame !== null && isInside(nodeInFrame, node);
}

/** Whether a step runs in a frame, directly or through calls. */
export function isInFrame(step: Level, frame: TraceFrame): boolean {
  return nodeIn(step, frame) !== null;
}

/** Whether a `throw` follows a node in its block. */
export function isBeforeThrow({ node, frame }: Level): boolean {
  const place = statementOf(node);
  if (place === null) return false;
  const isInRegion = frame.statements === undefined || frame.statements.some((top) => top.pos <= place.list.pos);
  return isInRegion && place.list.statements.some((each) => each.pos >= node.end && ts.isThrowStatement(each));
}

/** Whether a step runs only after a failure, or in a `finally`. */
export function isInFailurePath(step: Level): boolean {
  return findFailurePath(step) !== null;
}

const findFailurePath = outermost((level) =>
  level.frame.kind === 'catch' || hasFailureBlock(ancestorsOf(level)) ? level : null,
);

const hasFailureBlock = oncePerObject((nodes: readonly ts.Node[]) =>
  nodes.some((node) => ts.isCatchClause(node) || (ts.isTryStatement(node.parent) && node.parent.finallyBlock === node)),
);

/** Whether one loop repeats both steps. */
export function sharesLoop(one: Level, other: Level): boolean {
  const loop = findOutermostLoop(one);
  if (loop === null) return false;
  const repeatsWholeFunction = loop.node === loop.frame.fn;
  return repeatsWholeFunction ? isInFrame(other, loop.frame) : isUnder(other, loop);
}

/**
 * Returns the outermost loop, or repeatedly run function, on a step's call stack, or null. Only for a finished trace,
 * because `isRecursive` is set late.
 */
const findOutermostLoop = oncePerObject(
  outermost((level): Level | null => {
    const { frame } = level;
    const isRepeated = ['map', 'for-each', 'retry'].includes(frame.kind) || frame.isRecursive === true;
    const node = isRepeated ? frame.fn : ancestorsOf(level).findLast((each) => ts.isIterationStatement(each, false));
    if (node === undefined) return null;
    return { frame, node };
  }),
);

/** Returns the receiver of a publish as written, including wrappers added by earlier rewrites. */
export function receiverOf({ call, client }: PublishStep): ts.Expression {
  const callee = unwrap(call.expression);
  return ts.isPropertyAccessExpression(callee) ? callee.expression : client;
}

export function fileOf(node: ts.Node): string {
  return node.getSourceFile().fileName;
}

export const rangeOf = oncePerObject((node: ts.Node): Span => ({
  file: fileOf(node),
  start: node.getStart(),
  end: node.getEnd(),
}));

/** Formats a node for a message: its text on one line, with file and line number. */
export const describe = oncePerObject((node: ts.Node): string => formatCode(cite(node)));

/** Cites code as the user wrote it, without the `capture` of an earlier rewrite. */
export const cite = oncePerObject((node: ts.Node): CitedCode => {
  const source = node
    .getText()
    .replace(/\s+/g, ' ')
    .replaceAll(' .', '.')
    .replace(CAPTURED_CLIENT, '$1')
    .replace(CAPTURED_FUNCTION, '$1');
  return citeCode(source, fileOf(node), lineOf(node));
});

const CAPTURED_CLIENT = /\bcapture\( ?\w+Bus, ((?:[^(),]|\([^()]*\))+?),? ?\)/g;
const CAPTURED_FUNCTION = /\bcapture\( ?(?:storedCall|callBus)\([^()]*\), ([\w$]+),? ?\)(?=[(<])/g;
