/**
 * The data that the tracer produces, and the questions that rules ask about it: the order of steps, and the loops and
 * catches around them. A trace lists the steps (queries, publishes and other calls) that a region runs. If the region
 * calls `$this->save()`, and that calls `$em->flush()`, the flush is a step with two levels: the call of `save`, which
 * is its root, and the flush itself.
 */
import { oncePerObject } from '../../../../core/memo.js';
import { childrenOfType, fieldOf, sourceOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import { isExclusive, leavesFunction } from '../source/flow.js';
import {
  ancestorsOf,
  contains,
  describe,
  findOwn,
  isLoop,
  ofType,
  type Located,
  type PhpFile,
} from '../source/nodes.js';

/** One run of a function below a region. */
export interface TraceFrame {
  readonly file: PhpFile;
  readonly fn: PhpNode;
  /** The statements that run: of the root, only those of the region. */
  readonly statements: readonly PhpNode[];
  /** The class of `$this`, or a parent of it; null if that is not known. */
  readonly self: string | null;
  /** The parameters that its call has fixed to true or false, with the `$`. */
  readonly flags: ReadonlyMap<string, boolean>;
  /** The call that leads here; null for the region itself. */
  readonly caller: Level | null;
  /** The outermost call that leads here; null for the region itself. */
  readonly root: Level | null;
  /** The number of calls that lead here. */
  readonly depth: number;
}

/** A node of a frame. */
export interface Level extends Located {
  readonly frame: TraceFrame;
}

export type StepKind =
  /** A flush, or the end of a transaction that has written. A failed one is undone as a whole. */
  | 'flush'
  /** A DBAL statement that writes. */
  | 'statement'
  /** A query that only reads. */
  | 'read'
  /** A read of a cache pool. */
  | 'cache-read'
  | 'publish'
  /** A call that may leave the process. */
  | 'external'
  /** Another call outside the project that may throw. */
  | 'library'
  /** A change to an entity, which the next flush writes. */
  | 'change'
  /** A lock that no transaction holds is taken, or released. */
  | 'lock'
  | 'unlock'
  | 'throw'
  | 'exit'
  | 'begin'
  | 'commit'
  | 'rollback'
  /** A call that looks at, configures or closes the connection's transaction. */
  | 'connection'
  /** `$em->clear()`. */
  | 'clear';

/** Something in a region, or below it, that a transaction around the region can change. */
export interface TraceStep extends Level {
  readonly kind: StepKind;
  /** Its place in the order of the steps. */
  readonly index: number;
  /** The calls that opened the code's own transactions around it, outermost first. */
  readonly transactions: readonly Level[];
}

export function isWrite({ kind }: TraceStep): boolean {
  return kind === 'flush' || kind === 'statement';
}

/**
 * Returns a filter for the steps of some kinds. It is memoized per trace, because rules call it for each pair of steps.
 */
export function picking(...kinds: readonly StepKind[]): (steps: readonly TraceStep[]) => readonly TraceStep[] {
  return oncePerObject((steps) => steps.filter(({ kind }) => kinds.includes(kind)));
}

export const writesAmong = picking('flush', 'statement');
export const flushesAmong = picking('flush');
export const publishesAmong = picking('publish');

/** Returns the calls from the region down to a step, and the step itself. */
export const levelsOf: (step: Level) => readonly Level[] = oncePerObject((step) =>
  step.frame.caller === null ? [step] : [...levelsOf(step.frame.caller), step],
);

/** Returns the node of the region itself that leads to a step. */
export function rootOf(step: Level): Level {
  return step.frame.root ?? step;
}

/** Names the call of the region that leads to a step, for a message. */
export function viaText(step: TraceStep): string {
  if (step.frame.caller === null) return '';
  return `, reached through ${describe(rootOf(step))},`;
}

/**
 * Returns a function that finds the nodes of one sort around a step that are in the region or below it, innermost
 * first.
 */
function surroundedBy(test: (node: PhpNode) => boolean): (step: Level) => readonly Level[] {
  const ofNode = oncePerObject((node: PhpNode) => ancestorsOf(node).filter(test));
  const ofFrame = oncePerObject(({ caller }: TraceFrame) => (caller === null ? [] : find(caller)));
  function find({ frame, file, node }: Level): readonly Level[] {
    const own = ofNode(node).filter((each) => frame.statements.some((statement) => contains(statement, each)));
    return own.length === 0 ? ofFrame(frame) : [...own.map((each) => ({ frame, file, node: each })), ...ofFrame(frame)];
  }
  return find;
}

export const loopsAround = oncePerObject(surroundedBy(isLoop));
export const triesAround = surroundedBy(ofType('try_statement'));
const clausesAround = oncePerObject(surroundedBy(ofType('catch_clause', 'finally_clause')));

const outermostLoop = oncePerObject((step: Level) => loopsAround(step).at(-1) ?? null);

/** Whether a step runs inside a node of some frame, directly or through calls. */
export function isInside(step: Level, { frame, node }: Level): boolean {
  if (frame.root !== null && frame.root !== step.frame.root) return false;
  for (let level: Level | null = frame.root === null ? rootOf(step) : step; level !== null; level = level.frame.caller)
    if (level.frame === frame) return contains(node, level.node);
  return false;
}

/** Whether `first` may have run when `second` does. */
export function mayPrecede(first: TraceStep, second: TraceStep): boolean {
  if (first === second) return false;
  if (first.index <= second.index && !areExclusive(first, second)) return true;
  const loop = outermostLoop(first);
  return loop !== null && isInside(second, loop);
}

/** Whether one pass through the code runs at most one of two steps. */
function areExclusive(first: Level, second: Level): boolean {
  const partsInRegion = rootOf(first) !== rootOf(second);
  let own = partsInRegion ? rootOf(first) : first;
  let other = partsInRegion ? rootOf(second) : second;
  // Climb to the frame in which the two call stacks part, and compare their nodes there.
  while (own.frame !== other.frame) {
    if (own.frame.caller !== null && own.frame.depth >= other.frame.depth) own = own.frame.caller;
    else if (other.frame.caller !== null) other = other.frame.caller;
    // They are of different traces.
    else return isExclusive(first.node, second.node);
  }
  return isExclusive(own.node, other.node);
}

/** Returns what commits a step today: the outermost transaction of the code's own, or else the step itself. */
export function unitOf(step: TraceStep): Level {
  return step.transactions[0] ?? step;
}

/** Whether two steps commit together today. */
export function isSameUnit(first: TraceStep, second: TraceStep): boolean {
  const [one, other] = [unitOf(first), unitOf(second)];
  return one.node === other.node && one.frame === other.frame;
}

/** Whether one of these steps is a write that is committed today when another step runs. */
export function followsCommit(
  steps: readonly TraceStep[],
  step: TraceStep,
  counts: (write: TraceStep) => boolean = () => true,
): boolean {
  const [own] = step.transactions;
  const isPending = ({ transactions: [outermost] }: TraceStep): boolean =>
    outermost !== undefined && own?.node === outermost.node && own.frame === outermost.frame;
  return writesAmong(steps).some((write) => !isPending(write) && mayPrecede(write, step) && counts(write));
}

/** Returns the catches around a step that take an error whose class matches, and do not pass it on; innermost first. */
export function swallowersOf(step: Level, types: RegExp): readonly Level[] {
  return triesAround(step).flatMap(({ frame, file, node }) => {
    const body = fieldOf(node, 'body');
    if (body === undefined || !isInside(step, { frame, file, node: body })) return [];
    return childrenOfType(node, 'catch_clause')
      .filter((clause) => caughtTypes({ file, node: clause }).some((type) => types.test(type)) && !rethrows(clause))
      .map((clause) => ({ frame, file, node: clause }));
  });
}

/** The short names of the classes that a `catch` takes. */
export function caughtTypes({ file, node }: Located): readonly string[] {
  return (fieldOf(node, 'type')?.children ?? []).map((type) => sourceOf(file, type).replace(/^.*\\/, ''));
}

/** Whether a `catch` always ends in a `throw`. */
export const rethrows = oncePerObject((clause: PhpNode): boolean => {
  const body = fieldOf(clause, 'body');
  return (
    body !== undefined &&
    leavesFunction(body) &&
    findOwn([body], ({ type }) => type === 'return_statement').length === 0
  );
});

/** Returns the innermost `finally` that a step runs in. */
export function finallyAround(step: Level): Level | undefined {
  return clausesAround(step).find(({ node }) => node.type === 'finally_clause');
}

/** Returns the innermost `catch` that a step runs in. */
export function catchAround(step: Level): Level | undefined {
  return clausesAround(step).find(({ node }) => node.type === 'catch_clause');
}

/**
 * Whether a change only fetches the messages, as in `foreach ($order->releaseEvents() as $e) $bus->dispatch($e);`. Such
 * an entity changes only in memory.
 */
export function feedsPublish(change: TraceStep, publish: Level): boolean {
  const [root, call] = [rootOf(change).node, rootOf(publish).node];
  if (change.frame.caller === null) return false;
  return contains(call, root) || (root.parent?.type === 'foreach_statement' && contains(root.parent, call));
}
