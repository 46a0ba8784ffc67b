import type { FunctionRef, ResolvedCall } from '../../../core/finding.js';
import { getOrMake, oncePerObject } from '../../../core/memo.js';
import { shortName } from '../../../ir/php.js';
import { fieldOf, sourceOf, type PhpNode } from '../../../frontends/php/syntax.js';
import type { Verdict } from '../../engine/verdict.js';
import { spanKey, type PhpCode } from './code.js';
import { assignedProperty, mayBeManaged } from './entity-changes.js';
import { isExternal, isQueuedMail, mayBeOfPackage, mayThrow } from './external-calls.js';
import { flagsOf, isSwitchedOff } from './flags.js';
import { dropsLock, isDrop, lockUseOf } from './locks.js';
import { mayLeave } from './routing.js';
import {
  argumentValues,
  bodyOf,
  contains,
  describe,
  findAll,
  isCall,
  isClosure,
  isLoop,
  spanOf,
  nameOf,
  parametersOf,
  type Located,
} from '../source/nodes.js';
import { classAround, findMethod, type PhpProject } from '../source/project.js';
import type { Region } from '../source/region.js';
import { levelsOf, surroundingsOf, type Frame, type Level, type Step, type StepKind } from './steps.js';
import { assignedValues, classOf, parameterOf, withoutEnvelope } from './types.js';

/** More runs of functions than this are not followed. */
const MAXIMUM_FRAMES = 20_000;

const CONTROL: readonly (readonly [RegExp, StepKind])[] = [
  [/^beginTransaction$/i, 'begin'],
  [/^commit$/i, 'commit'],
  [/^rollBack$/i, 'rollback'],
  [/^clear$/, 'clear'],
  [
    /^(?:close|resetManager|isTransactionActive|getTransactionNestingLevel|set(?:TransactionIsolation|AutoCommit|RollbackOnly|NestTransactionsWithSavepoints))$/,
    'connection',
  ],
];
/** The calls that reach the database at once. `persist` and an entity's setters wait for a flush. */
const WRITES = /^(?:execute\w*|exec|query|insert|update|delete|fetch\w+|get\w*Result|dispatch|handle|doHandle)$/;
const READS =
  /^(?:find\w*|fetch\w+|count|matching|refresh|execute(?:Query)?|query|get(?!First)\w*Result|toIterable|iterate)$/;
export const RUNS_TRANSACTION = /^(?:wrapInTransaction|transactional|dualPublish|storeOnly|handleOnce)$/;

/** Returns what happens while a region runs, in order, also in the functions and listeners below it. */
export function traceRegion(code: PhpCode, region: Region, verdict: Verdict): readonly Step[] {
  const tracer = new Tracer(code, verdict);
  const { file, fn, statements } = region;
  tracer.run({
    file,
    fn,
    statements,
    self: classAround({ file, node: fn })?.name ?? null,
    flags: new Map(),
    caller: null,
  });
  return tracer.steps;
}

class Tracer {
  readonly steps: Step[] = [];
  private transactions: readonly Level[] = [];
  private frames = 0;
  /** By function: the situations in which it has been traced, and what it left behind in them. */
  private readonly traced = new Map<PhpNode, Map<string, readonly StepKind[]>>();
  /** What a function left behind in a situation, once it has been traced a second time in it. */
  private readonly repeated = new Set<readonly StepKind[]>();
  private writes = 0;
  /** The last change to an entity, unless a flush has followed it. */
  private unflushed: Step | undefined;

  constructor(
    private readonly code: PhpCode,
    private readonly verdict: Verdict,
  ) {}

  run(frame: Frame): void {
    for (const node of eventsIn(frame.statements)) {
      if (isSwitchedOff(frame, node)) continue;
      const level = { frame, file: frame.file, node };
      if (isCall(node)) this.call(level);
      else if (node.type === 'throw_expression') this.add('throw', level);
      else if (isDrop(node) || assignedProperty(node) !== undefined) this.assign(level);
      else this.add(node.type === 'shell_command_expression' ? 'external' : 'exit', level);
    }
  }

  private add(kind: StepKind, level: Level): void {
    const transactions = [...this.transactions, ...this.callbacksAround(level)];
    this.steps.push({ ...level, kind, index: this.steps.length, transactions });
    if (kind === 'flush' || kind === 'statement') this.writes += 1;
    if (kind === 'flush' || kind === 'change') this.unflushed = kind === 'change' ? this.steps.at(-1) : undefined;
  }

  private assign(level: Level): void {
    const property = assignedProperty(level.node);
    if (property !== undefined && this.isOnEntity({ ...level, node: property })) this.add('change', level);
    else if (isDrop(level.node) && dropsLock(level)) this.add('unlock', level);
  }

  /** What a constructor sets, also through other methods, belongs to a new object. */
  private isOnEntity(level: Level): boolean {
    const object = fieldOf(level.node, 'object');
    if (object === undefined || !mayBeManaged(this.code, { file: level.file, node: object })) return false;
    const { caller, file, fn } = level.frame;
    if (!isOnThis(level) || caller === null) return true;
    return (
      nameOf(file, fn) !== '__construct' && (fieldOf(caller.node, 'object') === undefined || this.isOnEntity(caller))
    );
  }

  /** The calls in this frame that run the closure around a node in a transaction. */
  private callbacksAround({ frame, file, node }: Level): readonly Level[] {
    const calls: Level[] = [];
    for (let each = node.parent; each !== null && each !== frame.fn; each = each.parent) {
      const call = isClosure(each) ? each.parent?.parent?.parent : null;
      if (call == null || !isCall(call) || !frame.statements.some((statement) => contains(statement, call))) continue;
      // What such a scope has written may stand before its end, as it would without the scope.
      if (/\bkeep:\s*true\b|->commitSoFar\(/.test(sourceOf(file, call)) && nameOf(file, call) !== 'handleOnce')
        continue;
      if (RUNS_TRANSACTION.test(nameOf(file, call)) || this.code.resolved({ file, node: call })?.effects.transaction)
        calls.unshift({ frame, file, node: call });
    }
    return calls;
  }

  private call(level: Level): void {
    const resolved = this.code.resolved(level);
    const use = lockUseOf(this.code, level, resolved);
    if (use === 'lock') this.add(use, level);
    this.follow(level, resolved);
    if (use === 'unlock') this.add(use, level);
  }

  private follow(level: Level, resolved: ResolvedCall | undefined): void {
    const { code } = this;
    const name = nameOf(level.file, level.node);
    const functions = resolved?.callee.kind === 'project' ? resolved.callee.functions : [];
    if (level.node.type === 'function_call_expression' && /^(?:exit|die|dd)$/i.test(name))
      return this.add('exit', level);
    if (RUNS_TRANSACTION.test(name) && functions.every(({ file }) => code.isGenerated(file))) return this.flush(level);
    if (name === 'commitSoFar' && functions.length === 0) return;
    if (functions.length > 0 && mayBeOfPackage(code, level)) this.add('external', level);
    if (functions.length > 0) return this.enterAll(functions, level, []);
    if (resolved?.deliveries !== undefined || code.isPublish(level)) return this.dispatch(level, resolved);
    if (name === 'flush' && isOfDoctrine(level, resolved)) return this.flush(level);
    if (resolved?.effects.write === true && WRITES.test(name) && !isOfOtherStore(resolved))
      return this.add(/^(?:dispatch|handle|doHandle)$/.test(name) ? 'flush' : 'statement', level);
    const control = isOfDoctrine(level, resolved) ? CONTROL.find(([names]) => names.test(name))?.[1] : undefined;
    if (control !== undefined) return this.control(control, level);
    if (READS.test(name) && (isOfDoctrine(level, resolved) || isOfRepository(resolved))) this.add('read', level);
    if (isQueuedMail(code, level, resolved)) this.add('mail', level);
    else if (isExternal(code, level, resolved)) this.add('external', level);
    else if (this.changesEntity(level, resolved)) this.add('change', level);
    else if (mayThrow(level, resolved)) this.add('library', level);
  }

  private changesEntity(level: Level, resolved: ResolvedCall | undefined): boolean {
    const name = nameOf(level.file, level.node);
    if (/^(?:persist|remove)$/.test(name) && isOfDoctrine(level, resolved)) return true;
    // A call that was not resolved, one on a collection, or a state machine's.
    if (resolved?.callee.kind === 'external' && resolved.callee.module.includes('\\Workflow\\'))
      return name === 'apply';
    const isOpen = resolved?.callee.kind !== 'external' || resolved.callee.module.includes('Collection');
    return isOpen && /^(?:set|add|remove|mark)(?:[A-Z]|$)/.test(name) && fieldOf(level.node, 'object') !== undefined;
  }

  private control(kind: StepKind, level: Level): void {
    this.add(kind, level);
    if (kind === 'begin') this.transactions = [...this.transactions, level];
    if (kind === 'commit') this.transactions = this.transactions.slice(0, -1);
  }

  /** `postFlush` listeners run after a plain flush has committed, and before a scope does. */
  private flush(level: Level): void {
    this.add('flush', level);
    const isInListener = levelsOf(level).some(({ frame }) => nameOf(frame.file, frame.fn) === 'postFlush');
    if (!isInListener) for (const listener of flushListeners(this.code, 'postFlush')) this.enter(listener, level, []);
  }

  private dispatch(level: Level, resolved: ResolvedCall | undefined): void {
    const listeners = this.listenersOf(level, resolved);
    const isMessenger = resolved?.callee.kind === 'external' && resolved.callee.module.includes('\\Messenger\\');
    const opens = isMessenger && resolved.effects.transaction && listeners.length > 0;
    const { writes, unflushed } = this;
    this.enterAll(listeners, level, opens ? [level] : []);
    if (opens && (resolved.effects.write || this.writes > writes || this.unflushed !== unflushed)) this.flush(level);
    if (!this.code.isPublish(level)) return;
    // A bus of the project also carries messages that are handled at once.
    const type = isMessenger ? messageClass(this.code, level, 0) : null;
    if (type === null || mayLeave(this.code, type)) this.add('publish', level);
  }

  /** The analysis lists what a bus of the project delivers for any caller. This caller's message narrows that. */
  private listenersOf(level: Level, resolved: ResolvedCall | undefined): readonly FunctionRef[] {
    const deliveries = resolved?.deliveries ?? [];
    if (new Set(deliveries.map(({ destination }) => destination)).size <= 1 && !this.code.isPublish(level))
      return deliveries.flatMap(({ listeners }) => listeners);
    const { project } = this.code;
    const type = messageClass(this.code, level, 0);
    const isKnown = type !== null && project.findClass(type) !== null && argumentValues(level.node).length === 1;
    if (!isKnown) return deliveries.flatMap(({ listeners }) => listeners);
    const names = [...project.lineage(type), ...project.descendants(type).map(({ name }) => name)].map(shortName);
    return deliveries
      .filter(({ destination }) => destination === null || names.includes(shortName(destination)))
      .flatMap(({ listeners }) => listeners);
  }

  private enterAll(functions: readonly FunctionRef[], caller: Level, opened: readonly Level[]): void {
    const { code } = this;
    const callees = functions.flatMap(({ span }) =>
      code.isGenerated(span.file) ? [] : (code.project.functionAt(span) ?? []),
    );
    for (const callee of new Map(possibleCallees(code, caller, callees).map((each) => [each.node, each])).values())
      // A closure is traced where it is written.
      if (!isClosure(callee.node) || !isHandedDown(callee, caller)) this.enter(callee, caller, opened);
  }

  private enter({ file, node: fn }: Located, caller: Level, opened: readonly Level[]): void {
    if (levelsOf(caller).some(({ frame }) => frame.fn === fn)) return;
    const around = [...this.callbacksAround(caller), ...opened];
    const situations = getOrMake(this.traced, fn, () => new Map<string, readonly StepKind[]>());
    const self = isOnThis(caller) ? caller.frame.self : (classAround({ file, node: fn })?.name ?? null);
    const flags = flagsOf({ file, node: fn }, caller, caller.frame.flags);
    const situation = `${self ?? ''} ${[...flags].join()} ${this.situationOf(caller, [...this.transactions, ...around])}`;
    const left = situations.get(situation);
    // A second run shows what it does to another row. A third shows nothing new, but later steps still follow a write.
    if (left !== undefined && this.repeated.has(left)) return left.forEach((kind) => this.add(kind, caller));
    if (left === undefined && (this.frames += 1) > MAXIMUM_FRAMES)
      return this.verdict.refuse(
        'span-too-large',
        `Too much code runs below ${describe(levelsOf(caller)[0] ?? caller)} to check all of it. Move what is not part of the write out of the way.`,
      );
    const { writes, unflushed } = this;
    this.transactions = [...this.transactions, ...around];
    this.run({ file, fn, statements: bodyOf(fn), self, flags, caller });
    this.transactions = this.transactions.filter((each) => !around.includes(each));
    const hasChanged = this.unflushed !== undefined && this.unflushed !== unflushed;
    const kinds = [...(this.writes > writes ? (['flush'] as const) : []), ...(hasChanged ? (['change'] as const) : [])];
    situations.set(situation, kinds);
    if (left !== undefined) this.repeated.add(kinds);
  }

  /** What the rules can tell apart about a call. Listeners that fire each other are reached in too many ways to follow each. */
  private situationOf(caller: Level, [transaction]: readonly Level[]): string {
    const around = surroundingsOf(caller);
    const guard = around.find(({ node }) => /^(?:try_statement|catch_clause|finally_clause)$/.test(node.type));
    const [root] = levelsOf(caller);
    return [
      root?.node.start,
      root?.node.end,
      this.writes > 0,
      around.some(({ node }) => isLoop(node)),
      ...[guard, transaction].map((level) => (level === undefined ? '' : spanKey(spanOf(level)))),
      messageClass(this.code, caller, 0),
    ].join(' ');
  }
}

/** The calls, throws, exits and assignments to properties of some statements, in the order in which they complete. */
const eventsIn = oncePerObject((statements: readonly PhpNode[]): readonly PhpNode[] => {
  const isEvent = (node: PhpNode): boolean =>
    isCall(node) ||
    isDrop(node) ||
    assignedProperty(node) !== undefined ||
    /^(?:throw_expression|exit_statement|shell_command_expression)$/.test(node.type) ||
    (node.type === 'name' && node.parent?.type === 'expression_statement');
  return findAll(statements, isEvent, ({ type }) => type === 'declaration_list').toSorted(
    (a, b) => a.end - b.end || b.start - a.start,
  );
});

function isOnThis({ file, node }: Located): boolean {
  return /^(?:\$this|self|static|parent)$/.test(sourceOf(file, fieldOf(node, 'object') ?? fieldOf(node, 'scope')));
}

/** A base class's call of an abstract method resolves to every subclass. Only relatives of this frame's class can run. */
function possibleCallees({ project }: PhpCode, caller: Level, callees: readonly Located[]): readonly Located[] {
  const { self } = caller.frame;
  if (callees.length <= 1 || self === null || !isOnThis(caller)) return callees;
  const relatives = [self, ...project.descendants(self).map(({ name }) => name)].flatMap(project.lineage);
  const related = callees.filter((callee) => {
    const owner = classAround(callee);
    return owner?.node.type !== 'class_declaration' || relatives.includes(owner.name);
  });
  return related.length > 0 ? related : callees;
}

function isHandedDown(closure: Located, caller: Level): boolean {
  const callee = fieldOf(caller.node, 'function');
  const isParameter = callee !== undefined && parameterOf({ file: caller.file, node: callee }) !== undefined;
  return (
    (isParameter && caller.frame.caller !== null) ||
    levelsOf(caller).some(
      ({ frame }) => frame.file === closure.file && frame.statements.some((each) => contains(each, closure.node)),
    )
  );
}

function isOfDoctrine({ file, node }: Located, resolved: ResolvedCall | undefined): boolean {
  if (resolved?.callee.kind === 'external' && resolved.callee.module.includes('\\'))
    return /^(?:Doctrine\\(?:ORM\\(?!Persistent)|DBAL\\(?!Result)|Persistence\\)|Symfony\\Bridge\\Doctrine\\)/.test(
      resolved.callee.module,
    );
  return /(?:\b_?em|manager|conn(?:ection)?|\bdb)(?:\(\))?$/i.test(sourceOf(file, fieldOf(node, 'object')));
}

function isOfRepository(resolved: ResolvedCall | undefined): boolean {
  return resolved?.callee.kind === 'external' && resolved.callee.module.endsWith('\\ServiceEntityRepository');
}

function isOfOtherStore({ callee }: ResolvedCall): boolean {
  return callee.kind === 'external' && /^(?:Doctrine\\ODM\\|PDO|mysqli)/.test(callee.module);
}

/** Returns the class of a call's argument, following a parameter up to the callers in this trace. */
export function messageClass(code: PhpCode, { frame, file, node: call }: Level, index: number): string | null {
  const argument = argumentValues(call)[index];
  if (argument === undefined) return null;
  const classes = new Set(
    sourcesOf({ file, node: argument }, 0).map((node) => {
      const position = parametersOf(frame.fn).findIndex((each) => nameOf(file, each) === sourceOf(file, node));
      const isHandedOn = position !== -1 && frame.caller !== null && assignedValues({ file, node }).length === 0;
      return (isHandedOn ? messageClass(code, frame.caller, position) : null) ?? classOf(code.project, { file, node });
    }),
  );
  return classes.size === 1 ? ([...classes][0] ?? null) : null;
}

/** The expressions that a value may come from, through local variables, conditions and envelopes. */
function sourcesOf({ file, node: written }: Located, depth: number): readonly PhpNode[] {
  const node = withoutEnvelope({ file, node: written });
  const isLocal = node.type === 'variable_name' && parameterOf({ file, node }) === undefined;
  const arms = node.type === 'conditional_expression' ? node.children.slice(-2) : [];
  const inner = isLocal ? assignedValues({ file, node }) : arms;
  return inner.length === 0 || depth > 3 ? [node] : inner.flatMap((each) => sourcesOf({ file, node: each }, depth + 1));
}

const listenersByEvent = oncePerObject((_: PhpProject) => new Map<string, readonly Located[]>());

/** Returns the project's listeners of a Doctrine event that every flush fires. */
export function flushListeners(code: PhpCode, event: 'preFlush' | 'onFlush' | 'postFlush'): readonly Located[] {
  const known = listenersByEvent(code.project);
  const listeners =
    known.get(event) ??
    code.project
      .sourcesMentioning(`function ${event}(`)
      .filter(({ path }) => !code.isGenerated(path))
      .flatMap((file) =>
        findAll([file.root], ({ type }) => type === 'class_declaration').flatMap((owner) => {
          const node = findMethod({ file, node: owner }, event);
          return node === undefined ? [] : { file, node };
        }),
      );
  known.set(event, listeners);
  return listeners;
}
