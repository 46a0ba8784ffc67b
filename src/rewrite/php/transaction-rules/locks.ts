/**
 * The rule for a lock around a write: `$lock->acquire(); $em->flush(); $lock->release();`. In one transaction, the
 * write would commit only after the release, and the next holder of the lock would not see it. A lock is also released
 * when its object is destroyed, so the second half of this file follows the variable that holds it.
 */
import { fieldOf, sourceOf, type PhpNode } from '../../../frontends/php/syntax.js';
import { findMiddlewareRelease } from '../rules/lock-middleware.js';
import type { ScopePlan } from '../rules/plan-state.js';
import {
  ancestorsOf,
  argumentValues,
  contains,
  describe,
  enclosingFunction,
  findAll,
  isCall,
  nameOf,
  type Located,
} from '../reading/source/nodes.js';
import { isStore } from '../reading/trace/locks.js';
import { followsCommit, isInside, isWrite, rootOf, type Level, type TraceStep } from '../reading/trace/steps.js';
import { traceBody } from '../reading/trace/traces.js';
import { assignedValues } from '../reading/trace/types.js';

const ADVICE =
  'The next process would get the lock and not see the write. Take the lock before the scope and release it after it, for an inbox in a middleware or around a handwritten call.';

/** Refuses a transaction that would commit a write only after the lock that protects it is released. */
export function checkLocks(plan: ScopePlan): void {
  const { steps, verdict } = plan;
  // Many steps are runs of one call.
  const markers = new Map<PhpNode, boolean>();
  const isRelease = (step: TraceStep): boolean =>
    step.kind === 'unlock' ||
    (step.kind === 'external' && markers.getOrInsertComputed(step.node, () => removesMarker(plan, step)));
  const release =
    steps.find((step) => isRelease(step) && followsCommit(steps, step) && !holdsNoWrite(steps, step)) ??
    findMiddlewareRelease(plan);
  if (release !== undefined)
    return verdict.refuse(
      'lock-in-span',
      `${describe(release)} releases a lock after a write, which would no longer be committed by then. ${ADVICE}`,
    );
  const dropped = steps.find((step) => step.kind === 'lock' && endsBeforeCommit(plan, step));
  if (dropped !== undefined)
    verdict.refuse(
      'lock-in-span',
      `The lock of ${describe(dropped)} is released when its variable goes out of scope, which would be before the commit. ${ADVICE}`,
    );
}

function receiverOf({ file, node }: Located): string {
  return sourceOf(file, fieldOf(node, 'object'));
}

/** A value that only says that the key is there. A cache entry has data. */
const FLAG = /^(?:true|\d+|'\w*'|"\w*"|(?:time|getmypid|uniqid)\(\)|\$(?:token|owner))$/i;
const SETS_FLAG = /->set\((?:true|\d+|'\w*'|time\(\))\)/i;

/**
 * Whether a step deletes a cache key that was set as a flag before a write. Such a key is a lock, whatever its name.
 */
function removesMarker({ code, region }: ScopePlan, step: TraceStep): boolean {
  if (!/^(?:del|delete|deleteItem|unlink|decr)$/i.test(nameOf(step.file, step.node)) || !isStore(step)) return false;
  // The steps of the whole function, since the flag may be set before the scope.
  const survey = traceBody(code, { file: region.file, node: region.fn });
  const removal = survey.find(({ node }) => node === step.node);
  const keyOf = ({ file, node }: Located): string => sourceOf(file, argumentValues(node)[0]);
  const sets = (each: TraceStep): boolean => {
    if (each.file !== step.file || receiverOf(each) !== receiverOf(step)) return false;
    const name = nameOf(each.file, each.node);
    if (name === 'save') return SETS_FLAG.test(sourceOf(each.file, each.frame.fn));
    const value = sourceOf(each.file, argumentValues(each.node)[name === 'setex' ? 2 : 1]);
    return keyOf(each) === keyOf(step) && (name === 'incr' || (/^(?:set|setex|add)$/.test(name) && FLAG.test(value)));
  };
  const set = survey.find(sets);
  return set !== undefined && survey.some((each) => isWrite(each) && isBetween(each, set, removal ?? set));
}

function isBetween({ index }: TraceStep, first: TraceStep, last: TraceStep): boolean {
  return first.index < index && index < last.index;
}

/**
 * Whether a function calls a callback. Its steps are listed where it is written, so the function may write at any
 * point.
 */
function runsCallback({ file, node }: Located): boolean {
  const isDynamic = (each: PhpNode): boolean =>
    isCall(each) && /^(?:[$(]|call_user_func|__invoke$)/.test(nameOf(file, each));
  return findAll([node], isDynamic).length > 0;
}

/** Whether one function takes a lock and releases it, and writes nothing in between. */
function holdsNoWrite(steps: readonly TraceStep[], release: TraceStep): boolean {
  const taken = steps.find(
    (step) =>
      step.kind === 'lock' &&
      step.frame === release.frame &&
      step.index < release.index &&
      receiverOf(step) === receiverOf(release),
  );
  return (
    taken !== undefined &&
    !runsCallback({ file: release.file, node: release.frame.fn }) &&
    !steps.some((step) => isWrite(step) && isBetween(step, taken, release))
  );
}

/** Whether a lock protects a write, and the last reference to it goes before the scope commits. */
function endsBeforeCommit({ steps, region }: ScopePlan, lock: TraceStep): boolean {
  const variable = findHolder(lock, heldValue(lock));
  if (variable === null) return false;
  const fn = enclosingFunction(variable.node);
  if (fn === undefined) return false;
  const owner = { ...variable, node: fn };
  const isOfRegion = fn === region.fn && variable.frame.caller === null;
  const isUsedLater = (node: PhpNode): boolean =>
    node.start >= region.end &&
    node.field !== 'left' &&
    sourceOf(region.file, node) === sourceOf(variable.file, variable.node);
  // A variable that is assigned outside the scope, or used after it, outlives the scope's closure.
  if (isOfRegion && !assignedValues(variable).some((value) => contains(region, value))) return false;
  if (isOfRegion && findAll([fn], isUsedLater).length > 0) return false;
  const isReleased = (write: TraceStep): boolean =>
    steps.some(
      (step) =>
        step.kind === 'unlock' &&
        step.frame === lock.frame &&
        isBetween(step, lock, write) &&
        alwaysReleases(step, lock),
    );
  const isHeld = (write: TraceStep): boolean =>
    (write.index > lock.index && isInside(write, owner) && !isReleased(write)) ||
    (runsCallback(owner) && !isOfRegion && write.index < lock.index && contains(rootOf(lock).node, rootOf(write).node));
  // In a transaction that is opened further out, the lock ends before the commit today, too.
  const [outer] = lock.transactions;
  return (outer === undefined || isInside(outer, owner)) && steps.some((step) => isWrite(step) && isHeld(step));
}

/** Whether a release is in no branch that the lock is not in. */
function alwaysReleases(release: TraceStep, lock: TraceStep): boolean {
  return !ancestorsOf(release.node).some(
    (node) =>
      /^(?:if_statement|switch_statement|catch_clause)$/.test(node.parent?.type ?? '') && !contains(node, lock.node),
  );
}

/** The expression whose value holds the lock: the object, the file handle, or else what the call returns. */
function heldValue({ file, node }: TraceStep): PhpNode {
  const held = node.type === 'function_call_expression' ? argumentValues(node)[0] : fieldOf(node, 'object');
  return held?.type === 'variable_name' && sourceOf(file, held) !== '$this' ? held : node;
}

/** A lock that outlives its variable: a property holds it, or it is created without `autoRelease`. */
const LASTING_LOCK = /^\$this->\w+(?:\[.*\])?$|create(?:Lock|Semaphore)\(.*(?:,|autoRelease:)\s*false\s*\)$/s;

/**
 * Returns the local variable that keeps a value longest, following returns and arguments; null if none ends with a
 * function.
 */
function findHolder(level: Level, value: PhpNode): Level | null {
  const { file, frame } = level;
  const isReturned = (node: PhpNode): boolean => node.parent?.type === 'return_statement';
  const inCaller = (): Level | null => (frame.caller === null ? null : findHolder(frame.caller, frame.caller.node));
  if (value.type !== 'variable_name') {
    if (isReturned(value)) return inCaller();
    const target = value.parent?.type === 'assignment_expression' ? fieldOf(value.parent, 'left') : undefined;
    if (target?.type !== 'variable_name') return null;
    return findHolder(level, target);
  }
  const name = sourceOf(file, value);
  const values = assignedValues({ file, node: value }).map((each) => sourceOf(file, each));
  // Never assigned here, so it may be a parameter.
  if (values.length === 0) {
    const position = (fieldOf(frame.fn, 'parameters')?.children ?? []).findIndex((each) => nameOf(file, each) === name);
    if (frame.caller === null) return null;
    const given = argumentValues(frame.caller.node)[position];
    if (given === undefined) return null;
    return findHolder(frame.caller, given);
  }
  if (values.every((text) => LASTING_LOCK.test(text))) return null;
  const uses = findAll([frame.fn], (node) => node.type === 'variable_name' && sourceOf(file, node) === name);
  const isStoredInProperty = ({ field, parent }: PhpNode): boolean =>
    field === 'right' && /^(?:\$this->|self::|static::)/.test(sourceOf(file, parent ?? undefined));
  if (uses.some(isStoredInProperty)) return null;
  const isHandedBack = (use: PhpNode): boolean =>
    isReturned(use) ||
    (use.field !== 'object' &&
      ancestorsOf(use, frame.fn).some(
        (node) => isReturned(node) && /^(?:object|array)_creation_expression$/.test(node.type),
      ));
  return uses.some(isHandedBack) ? inCaller() : { frame, file, node: value };
}
