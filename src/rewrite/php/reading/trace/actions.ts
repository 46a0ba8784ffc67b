/**
 * Classifies each call, throw and assignment of a function for the tracer: `$em->flush()` is a flush,
 * `$http->request(…)` is an external call, and `$this->save()` is a call to follow. Such a node with its effects is an
 * action. It is the same in every trace, so it is worked out once, and the tracer turns it into steps. A scope of one write is
 * called on `$outbox->scope(…)`.
 */
import { findBundleWrite, QUERY_SETTER } from '../../../../adapters/symfony-bundles.js';
import type { ResolvedCall } from '../../../../core/finding.js';
import { fieldOf, sourceOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import { opensOneWriteScope } from '../../../../ir/php.js';
import { mayGuess } from '../../../engine/guesses.js';
import {
  ancestorsOf,
  contains,
  findAll,
  isCall,
  isClosure,
  isLoop,
  nameOf,
  ofType,
  type Located,
} from '../source/nodes.js';
import { oncePerService, type PhpCode } from './code.js';
import { findCountedEntities, findLoadedEntities, mayLoadCollection } from './collections.js';
import { assignedProperty } from './entity-changes.js';
import {
  isExternal,
  isOnRequestBag,
  isOnValue,
  isQueuedMail,
  mayBeOfPackage,
  mayThrow,
  receiverClass,
  isUnknownCall,
} from './external-calls.js';
import { dropsLock, isDrop, lockUseOf } from './locks.js';
import { outsideEffectOf } from './outside-effects.js';
import type { TraceFrame, StepKind } from './steps.js';

/**
 * The kind of a step, or an instruction to the tracer: follow a `call`, a `dispatch` or a `mail`, check whether an assignment
 * changes an entity or drops a lock, add a flush and follow its listeners, or check whether a collection's `load` matters.
 */
export type Effect =
  StepKind | 'call' | 'dispatch' | 'mail' | 'assign' | 'assign-or-unlock' | 'flush-and-listeners' | 'load';

/** A node that adds steps to a trace, with what surrounds it among the statements that run. */
export interface Action {
  readonly node: PhpNode;
  readonly effects: readonly Effect[];
  /** The calls that run a closure around it in a transaction, outermost first. */
  readonly runners: readonly PhpNode[];
  /** The innermost `try`, `catch` or `finally`. */
  readonly guard: PhpNode | undefined;
  readonly isInLoop: boolean;
}

/** Doctrine's methods that control a transaction or the entity manager, with their kinds of step. */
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

const actions = oncePerService(() => new WeakMap<readonly PhpNode[], readonly Action[]>());

/** Returns the actions of some statements, in the order in which they complete. */
export function actionsIn(
  code: PhpCode,
  { file, fn, statements }: Pick<TraceFrame, 'file' | 'fn' | 'statements'>,
): readonly Action[] {
  const runs = (node: PhpNode): boolean => statements.some((statement) => contains(statement, node));
  const toAction = (node: PhpNode): Action | [] => {
    const effects = effectsOf(code, { file, node });
    if (effects.length === 0) return [];
    const around = ancestorsOf(node, fn).filter(runs);
    const runners = around
      .filter(isClosure)
      .flatMap((closure) => closure.parent?.parent?.parent ?? [])
      .filter((call) => isCall(call) && runs(call) && runsTransaction(code, { file, node: call }))
      .reverse();
    return { node, effects, runners, guard: around.find(isGuard), isInLoop: around.some(isLoop) };
  };
  return actions(code).getOrInsertComputed(statements, () =>
    findAll(statements, mayBeAction, ({ type }) => type === 'declaration_list')
      .toSorted((a, b) => a.end - b.end || b.start - a.start)
      .flatMap(toAction),
  );
}

const isGuard = ofType('try_statement', 'catch_clause', 'finally_clause');
const isThrowOrExit = ofType('throw_expression', 'exit_statement');

/** Whether a node may add a step. A drop is `unset($x)` or `$x = null`, and a bare name may be `die;`. */
function mayBeAction(node: PhpNode): boolean {
  return (
    isCall(node) ||
    isDrop(node) ||
    assignedProperty(node) !== undefined ||
    isThrowOrExit(node) ||
    mayLoadCollection(node) ||
    node.type === 'shell_command_expression' ||
    (node.type === 'name' && node.parent?.type === 'expression_statement')
  );
}

/** Whether a call is `dualPublish`, `storeOnly` or `transactional` of a scope of one write. */
export function isOneWriteScope({ file, node }: Located): boolean {
  const object = fieldOf(node, 'object');
  return (
    object !== undefined &&
    isCall(object) &&
    opensOneWriteScope(nameOf(file, object)) &&
    RUNS_TRANSACTION.test(nameOf(file, node))
  );
}

/** Whether a call runs its closure in one transaction, which commits or rolls back as a whole. */
function runsTransaction(code: PhpCode, call: Located): boolean {
  if (isOneWriteScope(call)) return false;
  const name = nameOf(call.file, call.node);
  // What such a scope has written may stand before its end, as it would without the scope.
  const mayCommitPart = /\bkeep:\s*true\b|->commitSoFar\(/.test(sourceOf(call.file, call.node));
  if (mayCommitPart && name !== 'handleOnce') return false;
  return RUNS_TRANSACTION.test(name) || code.resolved(call)?.effects.transaction === true;
}

function effectsOf(code: PhpCode, place: Located): readonly Effect[] {
  const { node } = place;
  if (node.type === 'throw_expression') return ['throw'];
  if (isDrop(node) && dropsLock(place)) return ['assign-or-unlock'];
  if (isDrop(node) || assignedProperty(node) !== undefined) return ['assign'];
  if (mayLoadCollection(node)) return findLoadedEntities(code, place).length > 0 ? ['load'] : [];
  if (!isCall(node)) return [node.type === 'shell_command_expression' ? 'external' : 'exit'];
  const resolved = code.resolved(place);
  const use = lockUseOf(code, place, resolved);
  const effects = effectsOfCall(code, place, resolved);
  if (use === null) return effects;
  return use === 'lock' ? [use, ...effects] : [...effects, use];
}

/** Classifies a call. The first test that matches decides, and an empty list means that no rule cares about it. */
function effectsOfCall(code: PhpCode, call: Located, resolved: ResolvedCall | undefined): readonly Effect[] {
  const name = nameOf(call.file, call.node);
  const functions = resolved?.callee.kind === 'project' ? resolved.callee.functions : [];
  if (call.node.type === 'function_call_expression' && /^(?:exit|die|dd)$/i.test(name)) return ['exit'];
  const isOnOutbox = (): boolean => /outbox/i.test(receiverClass(code, call, resolved) ?? '');
  if (isOneWriteScope(call) || (opensOneWriteScope(name) && isOnOutbox())) return [];
  if (RUNS_TRANSACTION.test(name) && functions.every(({ file }) => code.isGenerated(file)))
    return ['flush-and-listeners'];
  if (functions.length > 0) return mayBeOfPackage(code, call) ? ['external', 'call'] : ['call'];
  if (name === 'commitSoFar') return [];
  if (name === 'skipDuplicates' && /inbox/i.test(receiverClass(code, call, resolved) ?? '')) return [];
  if (name === 'afterCommit' && isOnOutbox()) return [];
  if (isQueuedMail(code, call, resolved)) return ['mail'];
  // The mailer of a bundle may do anything before it queues its mail, and a route to `sync://` sends it at once.
  if (code.isMail(call)) return ['external', 'mail'];
  if (resolved?.deliveries !== undefined || code.isPublish(call)) return ['dispatch'];
  if (findCountedEntities(code, call).length > 0) return ['read'];
  const ofBundle = effectsOfBundle(call, resolved);
  if (ofBundle !== null) return ofBundle;
  const isDoctrine = isOfDoctrine(code, call, resolved);
  if (name === 'flush' && isDoctrine) return ['flush-and-listeners'];
  const writesAtOnce = resolved?.effects.write === true && WRITES.test(name) && !isOfOtherStore(resolved);
  if (writesAtOnce) return [/^(?:dispatch|handle|doHandle)$/.test(name) ? 'flush' : 'statement'];
  // The analysis has not read code that no handler reaches, such as a middleware.
  if (resolved === undefined && isDoctrine && /^(?:insert|update|delete|executeStatement)$/.test(name))
    return ['statement'];
  const control = isDoctrine ? CONTROL.find(([names]) => names.test(name))?.[1] : undefined;
  if (control !== undefined) return [control];
  const read: readonly Effect[] = READS.test(name) && (isDoctrine || isOfRepository(resolved)) ? ['read'] : [];
  if (isExternal(code, call, resolved)) return [...read, 'external'];
  if (outsideEffectOf(code, call) === 'cache-read') return ['cache-read'];
  if (changesEntity(code, call, resolved) && !isOnValue(code, call) && !isOnRequestBag(code, call)) {
    const isUnknown = !isDoctrine && !mayGuess(code.context, 'computing-call') && isUnknownCall(code, call);
    return isUnknown ? ['change', 'library'] : [...read, 'change'];
  }
  return mayThrow(code, call, resolved) ? [...read, 'library'] : read;
}

/**
 * Returns the effects of a known bundle's write, or null for any other call. The hooks that a bundle runs after its
 * flush may do anything.
 */
function effectsOfBundle({ file, node }: Located, resolved: ResolvedCall | undefined): readonly Effect[] | null {
  // Of the services that are called like a function, only a bundle's are known to write.
  const invokesService = node.type === 'function_call_expression' && sourceOf(file, node).startsWith('($this->');
  if (invokesService && resolved?.effects.write === true) return ['change', 'flush-and-listeners'];
  if (resolved?.callee.kind !== 'external') return null;
  const write = findBundleWrite(resolved.callee.module, nameOf(file, node));
  if (write === undefined) return null;
  if (!resolved.effects.write) return ['change'];
  return write.runsHooks === true ? ['change', 'flush-and-listeners', 'external'] : ['change', 'flush-and-listeners'];
}

function changesEntity(code: PhpCode, call: Located, resolved: ResolvedCall | undefined): boolean {
  const name = nameOf(call.file, call.node);
  if (/^(?:persist|remove)$/.test(name) && isOfDoctrine(code, call, resolved)) return true;
  if (QUERY_SETTER.test(name)) return false;
  // A setter counts unless it is a package's. Of those, only a state machine and a collection change an entity.
  if (resolved?.callee.kind === 'external' && resolved.callee.module.includes('\\Workflow\\')) return name === 'apply';
  const mayBeOnEntity = resolved?.callee.kind !== 'external' || resolved.callee.module.includes('Collection');
  return (
    mayBeOnEntity && /^(?:set|add|remove|mark)(?:[A-Z]|$)/.test(name) && fieldOf(call.node, 'object') !== undefined
  );
}

/**
 * Whether a call is on Doctrine: by its resolved class, or else by a receiver's name such as `$em` or `$connection`.
 */
function isOfDoctrine(code: PhpCode, { file, node }: Located, resolved: ResolvedCall | undefined): boolean {
  if (resolved?.callee.kind === 'external' && resolved.callee.module.includes('\\'))
    return /^(?:Doctrine\\(?:ORM\\(?!Persistent)|DBAL\\(?!Result)|Persistence\\)|Symfony\\Bridge\\Doctrine\\)/.test(
      resolved.callee.module,
    );
  return (
    /(?:\b_?em|manager|conn(?:ection)?|\bdb)(?:\(\))?$/i.test(sourceOf(file, fieldOf(node, 'object'))) &&
    mayGuess(code.context, 'database-name')
  );
}

function isOfRepository(resolved: ResolvedCall | undefined): boolean {
  return resolved?.callee.kind === 'external' && resolved.callee.module.endsWith('\\ServiceEntityRepository');
}

function isOfOtherStore({ callee }: ResolvedCall): boolean {
  return callee.kind === 'external' && /^(?:Doctrine\\ODM\\|PDO|mysqli)/.test(callee.module);
}
