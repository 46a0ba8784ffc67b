/**
 * Reads a `postFlush` listener that only works off what it has collected during the flush:
 *
 *     public function postPersist(Boat $boat): void { $this->launched[] = $boat; }
 *     public function postFlush(): void { foreach ($this->launched as $boat) { … } }
 *
 * The code in that loop runs only after a flush that writes a boat.
 */
import { classNameOf } from '../../../../frontends/php/names.js';
import { fieldOf, sourceOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import {
  ancestorsOf,
  argumentValues,
  bodyOf,
  contains,
  findAll,
  isMethodCall,
  isName,
  nameOf,
  ownPropertyName,
  parameterNames,
  parametersOf,
  unwrap,
  type Located,
} from '../source/nodes.js';
import { classAround, declaredClass, propertiesOf, traitsOf, type PhpClass } from '../source/project.js';
import { methodAround } from './call-graph.js';
import type { PhpCode } from './code.js';
import { isEntity } from './entities.js';
import { EARLIER_EVENTS, flushListeners } from './flush-listeners.js';
import { listContents, parameterOf } from './types.js';

/** The entities that a listener collects, as classes or interfaces. */
export interface Collected {
  readonly types: readonly string[];
  /** It takes only those that are inserted. */
  readonly isOfInserts: boolean;
}

const MAX_HELPER_DEPTH = 3;
const NOTHING = /^(?:\[\s*\]|false|null)$/i;
const EVENT_ENTITY = /->(?:getObject|getEntity|getScheduledEntity\w+)\(\)$/;

/** Returns what has to be written for a node of a listener to run. Null if it may run after any flush. */
export function findCollected(code: PhpCode, place: Located): Collected | null {
  const owner = classAround(place);
  // A trait can fill a private property.
  if (owner === null || owner.node.type !== 'class_declaration' || traitsOf(owner).length > 0) return null;
  for (const { name, node } of propertiesOf(owner)) {
    const startsEmpty = /\bprivate\b[^=]*=\s*(?:\[\s*\]|false|null)\s*;$/i.test(sourceOf(owner.file, node));
    if (!startsEmpty || !needsContent(place, name)) continue;
    const collected = join(listFillings(owner, name).map((filling) => readFilling(code, filling, 0)));
    if (collected !== null) return collected;
  }
  return null;
}

function join(all: readonly (Collected | null)[]): Collected | null {
  if (all.length === 0 || !all.every((each) => each !== null)) return null;
  return { types: all.flatMap(({ types }) => types), isOfInserts: all.every(({ isOfInserts }) => isOfInserts) };
}

/** Whether a node runs only if a property is not empty. */
function needsContent({ file, node }: Located, property: string): boolean {
  const isContent = (written: PhpNode | undefined): boolean => {
    if (written === undefined) return false;
    const value = unwrap(written);
    if (ownPropertyName(file, value) === property) return true;
    if (value.type === 'assignment_expression') return isContent(fieldOf(value, 'right'));
    if (value.type === 'function_call_expression')
      return (
        /^(?:count|array_(?:shift|pop|unique|values|keys|splice))$/.test(nameOf(file, value)) &&
        isContent(argumentValues(value)[0])
      );
    return value.type === 'variable_name' && isCopy({ file, node: value }, property);
  };
  /** Returns what a condition gives while the property is empty, or null if that is unknown. */
  const testEmpty = (written: PhpNode | undefined): boolean | null => {
    if (written === undefined) return null;
    const test = unwrap(written);
    if (isContent(test)) return false;
    if (nameOf(file, test) === 'empty') return isContent(argumentValues(test)[0]) || null;
    const operator = fieldOf(test, 'operator')?.type;
    const sides = [fieldOf(test, 'left') ?? fieldOf(test, 'argument'), fieldOf(test, 'right')];
    if (operator === '!') return negate(testEmpty(sides[0]));
    if (operator === '&&') return sides.some((each) => testEmpty(each) === false) ? false : null;
    if (operator === '||') return sides.some((each) => testEmpty(each) === true) || null;
    const other = sides.find((each) => !isContent(each));
    if (!sides.some(isContent) || !/^(?:\[\s*\]|0|null)$/i.test(sourceOf(file, other))) return null;
    return { '===': true, '!==': false, '>': false }[operator ?? ''] ?? null;
  };
  const isInLoopOver = ancestorsOf(node).some(
    ({ type, children: [list] }) =>
      type === 'foreach_statement' && list !== undefined && !contains(list, node) && isContent(list),
  );
  return isInLoopOver || listConditions({ file, node }).some(({ test, holds }) => testEmpty(test) === !holds);
}

function negate(value: boolean | null): boolean | null {
  return value === null ? null : !value;
}

/** True for `$boats` after `$boats = $this->boats;` or `[$boats, $this->boats] = [$this->boats, []];`, if nothing else changes it. */
function isCopy({ file, node }: Located, property: string): boolean {
  const [source, other] = listContents({ file, node });
  if (source === undefined || other !== undefined || parameterOf({ file, node }) !== undefined) return false;
  const name = sourceOf(file, node).replace('$', '\\$');
  const own = String.raw`\$this->${property}`;
  const copy = new RegExp(String.raw`^(?:${name}=${own}|\[${name},${own}\]=\[${own},\[\]\])$`);
  const isPushed = new RegExp(String.raw`\barray_(?:push|unshift)\(${name}\b`).test(file.text);
  return !isPushed && copy.test(sourceOf(file, source.parent ?? source).replace(/\s/g, ''));
}

/** A condition, and the value that it has on the way to a node. */
interface Condition {
  readonly test: PhpNode | undefined;
  readonly holds: boolean;
}

/** Returns those of the branches and loops around a node, and of each earlier `if` that leaves. */
function listConditions({ node }: Located): readonly Condition[] {
  const leaves = (statement: PhpNode): boolean =>
    statement.type === 'if_statement' && /^(?:return|continue)_statement$/.test(bodyOf(statement).at(-1)?.type ?? '');
  return [node, ...ancestorsOf(node)].flatMap((each): readonly Condition[] => {
    const { parent, field, start } = each;
    if (parent === null) return [];
    if (field === 'body' && /^(?:if_statement|else_if_clause|while_statement)$/.test(parent.type))
      return [{ test: fieldOf(parent, 'condition'), holds: true }];
    const earlier = parent.type === 'compound_statement' ? parent.children.filter(({ end }) => end <= start) : [];
    return earlier.filter(leaves).map((statement) => ({ test: fieldOf(statement, 'condition'), holds: false }));
  });
}

/** Returns the uses of a property that may add to it. */
function listFillings({ file, node: owner }: PhpClass, property: string): readonly Located[] {
  const mayFill = (use: PhpNode): boolean => {
    let target = use;
    while (target.parent?.type === 'subscript_expression' && target.parent.children[0] === target)
      target = target.parent;
    const { parent, field } = target;
    if (parent === null) return false;
    if (parent.type === 'assignment_expression' && field === 'left')
      return target !== use || !NOTHING.test(sourceOf(file, fieldOf(parent, 'right')));
    if (parent.type === 'list_literal') return !/,\s*\[\s*\]\s*\]$/.test(sourceOf(file, parent.parent ?? parent));
    if (parent.type === 'argument') {
      const call = parent.parent?.parent ?? parent;
      return (
        isMethodCall(call) || !/^(?:count|empty|isset|in_array|array_(?!push|unshift)\w+)$/.test(nameOf(file, call))
      );
    }
    return field === 'left' ? parent.type !== 'binary_expression' : /^(?:by_ref|reference_\w+)$/.test(parent.type);
  };
  const uses = findAll([owner], (each) => each.type === 'member_access_expression' && nameOf(file, each) === property);
  return uses.filter(mayFill).map((node) => ({ file, node }));
}

/** Returns what a flush has to write for a node to run, if that is in a listener of Doctrine or in its private helper. */
function readFilling(code: PhpCode, place: Located, depth: number): Collected | null {
  const method = methodAround(place);
  if (method === undefined) return null;
  const events = listEvents(code, method, depth);
  if (events.length === 0) return null;
  const isOfInserts = events.every((event) => event.endsWith('Persist'));
  const tested = listConditions(place)
    .map(({ test, holds }) => listTested(place, test, holds))
    .find((types) => types.length > 0);
  if (tested !== undefined) return { types: tested, isOfInserts };
  const calls = listOwnCalls(method);
  if (calls !== null) return join(calls.map((call) => readFilling(code, call, depth + 1)));
  // Doctrine gives only an entity listener the entity itself. It runs `preFlush` for each managed one.
  const [first] = parametersOf(method.node);
  const type = first === undefined ? null : code.project.findClass(declaredClass({ ...method, node: first }) ?? '');
  return type !== null && isEntity(code, type) ? { types: [type.name], isOfInserts } : null;
}

/** Returns the events at which a method runs. None if other code may call it, or if it may run without a write. */
function listEvents(code: PhpCode, method: Located, depth: number): readonly string[] {
  const calls = listOwnCalls(method);
  if (calls !== null) {
    const callers = depth < MAX_HELPER_DEPTH ? calls.flatMap((call) => methodAround(call) ?? []) : [];
    const events = callers.map((caller) => listEvents(code, caller, depth + 1));
    return events.some((each) => each.length === 0) ? [] : events.flat();
  }
  const name = nameOf(method.file, method.node);
  const isRegistered = (event: string): boolean =>
    new RegExp(String.raw`Listener\([^)]*\b${event}\b[^)]*['"]${name}['"]`).test(method.file.text);
  const events = EARLIER_EVENTS.filter(
    (event) =>
      name === event || isRegistered(event) || flushListeners(code, event).some(({ node }) => node === method.node),
  );
  return events.includes('preFlush') ? [] : events;
}

/** Returns the calls of a private method, or null for any other. */
function listOwnCalls({ file, node }: Located): readonly Located[] | null {
  const isPrivate = node.children.some(
    (each) => each.type === 'visibility_modifier' && sourceOf(file, each) === 'private',
  );
  if (!isPrivate) return null;
  const isItsCall = (each: PhpNode): boolean => isMethodCall(each) && nameOf(file, each) === nameOf(file, node);
  return findAll([node.parent ?? node], isItsCall).map((call) => ({ file, node: call }));
}

/** Returns the classes of which the event's entity has one, if a condition has this value. None if it does not tell. */
function listTested({ file }: Located, written: PhpNode | undefined, holds: boolean): readonly string[] {
  if (written === undefined) return [];
  const node = unwrap(written);
  const operator = fieldOf(node, 'operator')?.type;
  const [left, right] = [fieldOf(node, 'left') ?? fieldOf(node, 'argument'), fieldOf(node, 'right')];
  if (operator === '!') return listTested({ file, node }, left, !holds);
  if (operator === 'instanceof') {
    const isOfEntity = left !== undefined && isEventEntity({ file, node: left }, 0);
    return holds && isOfEntity && right !== undefined && isName(right) ? [classNameOf(file, right)] : [];
  }
  if (operator !== '&&' && operator !== '||') return [];
  const sides = [left, right].map((side) => listTested({ file, node }, side, holds));
  const areBothKnown = (operator === '&&') === holds;
  if (areBothKnown) return sides.find((types) => types.length > 0) ?? [];
  return sides.every((types) => types.length > 0) ? sides.flat() : [];
}

/** True for the entity that is written, and false for one that it only refers to. */
function isEventEntity({ file, node: written }: Located, depth: number): boolean {
  const node = unwrap(written);
  const isOne = (each: PhpNode | undefined): boolean =>
    each !== undefined && depth < 2 * MAX_HELPER_DEPTH && isEventEntity({ file, node: each }, depth + 1);
  if (node.type === 'assignment_expression') return isOne(fieldOf(node, 'right'));
  if (node.type === 'array_creation_expression' || nameOf(file, node) === 'array_merge')
    return (
      findAll([node], isMethodCall, isMethodCall).every(isOne) && !/[[(,]\s*\$\w+\s*[,)\]]/.test(sourceOf(file, node))
    );
  if (node.type !== 'variable_name') return EVENT_ENTITY.test(sourceOf(file, node));
  const sources = listContents({ file, node });
  if (parameterOf({ file, node }) === undefined) return sources.length > 0 && sources.every(isOne);
  const method = methodAround({ file, node });
  const at = method === undefined ? -1 : parameterNames(method).indexOf(sourceOf(file, node));
  if (method === undefined || at < 0 || sources.length > 0) return false;
  return listOwnCalls(method)?.every((call) => isOne(argumentValues(call.node)[at])) ?? at === 0;
}
