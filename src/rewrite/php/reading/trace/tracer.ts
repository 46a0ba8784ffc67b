/**
 * The tracer walks a region and every function that it calls, and lists their writes, publishes and other steps. An
 * action is a call, throw or assignment; its `guard` is the innermost `try`, `catch` or `finally`, and its `runners`
 * are the calls, such as `wrapInTransaction`, that run it in a transaction.
 */
import type { Finding } from '../../../../core/finding.js';
import { fieldOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import { refuse } from '../../../engine/refusal.js';
import { ancestorsOf, bodyOf, describe, nameOf, type Located } from '../source/nodes.js';
import { classAround } from '../source/project.js';
import { actionsIn, type Action, type Effect } from './actions.js';
import { calleesOf, isHandedDown, isOnThis, listenersOf, locateAll, mailListeners } from './callees.js';
import type { PhpCode } from './code.js';
import { findLoadedEntities } from './collections.js';
import { assignedProperty, mayBeManaged } from './entity-changes.js';
import { flagsOf, isSwitchedOff } from './flags.js';
import { flushListeners } from './flush-listeners.js';
import { listLoadListeners } from './load-listeners.js';
import { messageClass } from './message-class.js';
import { keyOf } from './reads.js';
import { handlesInTransaction, isOnFlushingBus, mayLeave } from './routing.js';
import { findRowChanges, isOfNewObject } from './row-changes.js';
import { feedsPublish, levelsOf, rootOf, type TraceFrame, type Level, type TraceStep, type StepKind } from './steps.js';

/** A trace enters at most this many functions, counting each once for each situation. */
const MAXIMUM_FRAMES = 20_000;
/** A trace has at most this many steps. Some rules compare them in pairs. */
const MAXIMUM_STEPS = 50_000;
/** The traces of one plan visit at most this many actions together. */
export const MAXIMUM_COST = 2_000_000;

export interface Trace {
  readonly steps: readonly TraceStep[];
  /** The number of actions that were visited. */
  readonly cost: number;
}

/** Returns what happens while some statements run, in order, also in the functions and listeners below them. */
export function trace(code: PhpCode, { file, fn, statements }: Pick<TraceFrame, 'file' | 'fn' | 'statements'>): Trace {
  const tracer = new Tracer(code);
  const self = classAround({ file, node: fn })?.name ?? null;
  tracer.run({ file, fn, statements, self, flags: new Map(), caller: null, root: null, depth: 0 }, null);
  return { steps: tracer.steps, cost: tracer.cost };
}

/** No rule may judge a trace that was cut short, so this ends the plan. */
export function refuseAsTooLarge(place: Located): never {
  refuse(
    'span-too-large',
    `Too much code runs below ${describe(place)} to check all of it. Move what is not part of the write out of the way.`,
  );
}

/** An action as one frame runs it. Its guard and its loop may be a caller's. */
interface Site extends Omit<Action, 'node' | 'effects'> {
  readonly level: Level;
}

/**
 * The calling context of a function, reduced to what the rules can tell apart. A function is traced at most twice in
 * each, because listeners that fire each other are reached in too many ways to follow all.
 */
interface Situation {
  readonly self: string | null;
  readonly flags: string;
  readonly hasWritten: boolean;
  readonly isInLoop: boolean;
  readonly guard: PhpNode | undefined;
  readonly transaction: PhpNode | undefined;
  readonly message: string | null;
}

/** How often a function has been traced in a situation, and what it left behind the last time. */
interface Runs {
  readonly situation: Situation;
  count: number;
  /** The steps that stand for a further run: a `flush` if it wrote, and a `change` if it left one unflushed. */
  left: readonly StepKind[];
}

function isSame(a: Situation, b: Situation): boolean {
  return (
    a.message === b.message &&
    a.guard === b.guard &&
    a.isInLoop === b.isInLoop &&
    a.hasWritten === b.hasWritten &&
    a.transaction === b.transaction &&
    a.self === b.self &&
    a.flags === b.flags
  );
}

class Tracer {
  readonly steps: TraceStep[] = [];
  cost = 0;
  /** The calls that opened the transactions which are open now, outermost first. */
  private transactions: readonly Level[] = [];
  private frames = 0;
  /** By function: its runs below the current action of the region. */
  private readonly traced = new Map<PhpNode, Runs[]>();
  /** The functions that are running. A recursive call is not followed. */
  private readonly stack: PhpNode[] = [];
  private writes = 0;
  /** The last change to an entity, unless a flush has followed it. */
  private unflushed: TraceStep | undefined;
  /** The tables that the first `writes` have changed. */
  private written: { readonly writes: number; readonly keys: readonly string[] } | undefined;

  constructor(private readonly code: PhpCode) {}

  run(frame: TraceFrame, outer: Site | null): void {
    this.stack.push(frame.fn);
    for (const { node, effects, runners, guard, isInLoop } of actionsIn(this.code, frame)) {
      if (isSwitchedOff(frame, node)) continue;
      // `outer` is null in the region itself. Each of its actions is traced in full, whatever earlier ones have
      // entered.
      if (outer === null) this.traced.clear();
      const level = { frame, file: frame.file, node };
      if ((this.cost += 1) > MAXIMUM_COST || this.steps.length > MAXIMUM_STEPS) refuseAsTooLarge(rootOf(level));
      const site = { level, runners, guard: guard ?? outer?.guard, isInLoop: isInLoop || outer?.isInLoop === true };
      for (const effect of effects) this.apply(effect, site);
    }
    this.stack.pop();
  }

  private apply(effect: Effect, site: Site): void {
    const { level } = site;
    if (effect === 'call') return this.enterAll(calleesOf(this.code, level), site, []);
    if (effect === 'dispatch') return this.dispatch(site);
    if (effect === 'mail') return this.mail(site);
    if (effect === 'flush-and-listeners') return this.flush(site);
    if (effect === 'assign' || effect === 'assign-or-unlock') return this.assign(site, effect !== 'assign');
    if (effect === 'load') return this.load(site);
    this.add(effect, site);
    if (effect === 'read' && this.writes > 0) this.runLoadListeners(site);
    if (effect === 'begin') this.transactions = [...this.transactions, level];
    const ends = effect === 'commit' || (effect === 'rollback' && this.isBesideBegin(level));
    if (ends) this.transactions = this.transactions.slice(0, -1);
  }

  /**
   * Whether a rollback is in the same block as its `beginTransaction`. One in another block is an early exit, and the
   * transaction goes on after that block.
   */
  private isBesideBegin({ frame, node }: Level): boolean {
    const begin = this.transactions.at(-1);
    return begin?.frame === frame && begin.node.parent?.parent === node.parent?.parent;
  }

  private add(kind: StepKind, site: Site): void {
    const { frame, file, node } = site.level;
    const transactions = site.runners.length === 0 ? this.transactions : [...this.transactions, ...runnersOf(site)];
    this.steps.push({ frame, file, node, kind, index: this.steps.length, transactions });
    if (kind === 'flush' || kind === 'statement') this.writes += 1;
    if (kind === 'flush') this.unflushed = undefined;
    if (kind === 'change') this.unflushed = this.steps.at(-1);
  }

  /**
   * A collection may have been loaded before. So it counts as a read only in a condition, or where it has rows of a
   * table that was written.
   */
  private load(site: Site): void {
    if (this.writes === 0 || isOfNewObject(site.level)) return;
    const loaded = findLoadedEntities(this.code, site.level).map(keyOf);
    if (loaded.length > 0 && levelsOf(site.level).some(isInCondition)) return this.add('read', site);
    if (this.written?.writes !== this.writes) {
      const changes = findRowChanges(this.code, this.steps, []);
      this.written = { writes: this.writes, keys: changes.map(({ entity, table }) => keyOf(entity?.name ?? table)) };
    }
    if (this.written.keys.some((key) => loaded.includes(key))) this.add('read', site);
  }

  private assign(site: Site, dropsLock: boolean): void {
    const { frame, file, node } = site.level;
    const property = assignedProperty(node);
    if (property !== undefined && this.isOnEntity({ frame, file, node: property })) this.add('change', site);
    else if (dropsLock) this.add('unlock', site);
  }

  /**
   * Whether an assignment or a call changes a managed entity. What a constructor sets, also through other methods,
   * belongs to a new object.
   */
  private isOnEntity(level: Level): boolean {
    const object = fieldOf(level.node, 'object');
    if (object === undefined || !mayBeManaged(this.code, { file: level.file, node: object })) return false;
    const { caller, file, fn } = level.frame;
    if (!isOnThis(level) || caller === null) return true;
    return (
      nameOf(file, fn) !== '__construct' && (fieldOf(caller.node, 'object') === undefined || this.isOnEntity(caller))
    );
  }

  /**
   * Adds a flush, and traces the `postFlush` listeners. They run after a plain flush has committed, and before a scope
   * does.
   */
  private flush(site: Site): void {
    this.add('flush', site);
    const listeners = flushListeners(this.code, 'postFlush');
    const isListener = ({ frame }: Level): boolean => listeners.some(({ node }) => node === frame.fn);
    if (listeners.length > 0 && !levelsOf(site.level).some(isListener)) this.enterAll(listeners, site, []);
  }

  /** Adds the outside calls of the listeners of the last read. What they set on the loaded entity is no change to save. */
  private runLoadListeners(site: Site): void {
    const { unflushed, writes, steps } = this;
    const read = steps.at(-1);
    if (read === undefined) return;
    this.enterAll(listLoadListeners(this.code, read), site, []);
    for (const step of steps.splice(read.index + 1))
      if (step.kind === 'external') steps.push({ ...step, index: steps.length });
    this.unflushed = unflushed;
    this.writes = writes;
  }

  /** Traces the listeners that a dispatch runs at once, and adds a publish if its message may go to a broker. */
  private dispatch(site: Site): void {
    const { level } = site;
    const resolved = this.code.resolved(level);
    const listeners = listenersOf(this.code, level, resolved);
    const isMessenger = resolved?.callee.kind === 'external' && resolved.callee.module.includes('\\Messenger\\');
    const opens = isMessenger && handlesInTransaction(resolved) && listeners.length > 0;
    const { writes, unflushed } = this;
    this.enterAll(locateAll(this.code, level, listeners), site, opens ? [level] : []);
    const hasChanged = this.writes > writes || this.unflushed !== unflushed;
    if (opens && (resolved.effects.write || hasChanged)) this.flush(site);
    if (!this.code.isPublish(level)) return;
    // A bus of the project also carries messages that are handled at once.
    const type = isMessenger ? messageClass(this.code, level, 0) : null;
    if (type !== null && !mayLeave(this.code, type)) return;
    this.publish(site);
  }

  /** The Mailer runs the listeners of `MessageEvent` before it dispatches the mail. */
  private mail(site: Site): void {
    this.enterAll(mailListeners(this.code.project), site, []);
    this.publish(site);
  }

  private publish(site: Site): void {
    this.add('publish', site);
    if (this.flushesAfterSend(site.level)) this.flush(site);
  }

  /** Whether `doctrine_transaction` has a change to write. A message for `doctrine://` commits with that anyway. */
  private flushesAfterSend(dispatch: Level): boolean {
    const findings = this.code
      .findingsAt(dispatch)
      .filter((each) => isOnFlushingBus(this.code, each) && each.publish.transport !== 'same-database');
    if (findings.length === 0) return false;
    if (this.unflushed !== undefined && !feedsPublish(this.unflushed, dispatch)) return true;
    // The scan may have seen a change that the tracer has not.
    return this.writes === 0 && findings.some(announcesEarlierChange);
  }

  private enterAll(callees: readonly Located[], site: Site, opened: readonly Level[]): void {
    for (const callee of callees)
      if (!this.stack.includes(callee.node) && !isHandedDown(callee, site.level)) this.enter(callee, site, opened);
  }

  /** Traces a callee. `opened` are the transactions that the call itself opens around it. */
  private enter(callee: Located, site: Site, opened: readonly Level[]): void {
    const { file, node: fn } = callee;
    const { level: caller } = site;
    const statements = bodyOf(fn);
    if (actionsIn(this.code, { file, fn, statements }).length === 0) return;
    const around = site.runners.length === 0 ? opened : [...runnersOf(site), ...opened];
    const self = isOnThis(caller) ? caller.frame.self : (classAround(callee)?.name ?? null);
    const flags = flagsOf(callee, caller, caller.frame.flags);
    const runs = this.runsOf(fn, {
      self,
      flags: flags.size === 0 ? '' : [...flags].join(),
      hasWritten: this.writes > 0,
      isInLoop: site.isInLoop,
      guard: site.guard,
      transaction: (this.transactions[0] ?? around[0])?.node,
      message: messageClass(this.code, caller, 0),
    });
    // A second run shows what it does to another row. A third shows nothing new, but later steps still follow a write.
    if (runs.count === 2) return runs.left.forEach((kind) => this.add(kind, site));
    if (runs.count === 0 && (this.frames += 1) > MAXIMUM_FRAMES) refuseAsTooLarge(rootOf(caller));
    const { writes, unflushed } = this;
    if (around.length > 0) this.transactions = [...this.transactions, ...around];
    this.run({ file, fn, statements, self, flags, caller, root: rootOf(caller), depth: this.stack.length }, site);
    if (around.length > 0) this.transactions = this.transactions.filter((each) => !around.includes(each));
    const left: StepKind[] = this.writes > writes ? ['flush'] : [];
    if (this.unflushed !== undefined && this.unflushed !== unflushed) left.push('change');
    runs.left = left;
    runs.count += 1;
  }

  private runsOf(fn: PhpNode, situation: Situation): Runs {
    const all = this.traced.getOrInsertComputed(fn, (): Runs[] => []);
    let runs = all.find((each) => isSame(each.situation, situation));
    if (runs === undefined) all.push((runs = { situation, count: 0, left: [] }));
    return runs;
  }
}

function isInCondition({ node, frame }: Level): boolean {
  return [node, ...ancestorsOf(node, frame.fn)].some(({ field }) => field === 'condition');
}

/** Whether a change stands before the publish, and is written only after it. */
function announcesEarlierChange({ publish, writes }: Finding): boolean {
  const { start } = (publish.path[0] ?? publish).span;
  return writes.some(
    (each) => each.order === 'after' && each.receiver !== null && (each.path[0] ?? each).span.start < start,
  );
}

function runnersOf({ level: { frame, file }, runners }: Site): readonly Level[] {
  return runners.map((node) => ({ frame, file, node }));
}
