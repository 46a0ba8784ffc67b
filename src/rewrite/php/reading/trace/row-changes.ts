/**
 * Works out from the source text which rows the flushes and statements of a trace insert or lock. The concurrency rules
 * compare these to find deadlocks: `UPDATE … WHERE id = $from` and then `… id = $to` lock two rows of one table. A key
 * is the source text of what selects a row, such as `$from`.
 */
import { oncePerObject } from '../../../../core/memo.js';
import { classNameOf } from '../../../../frontends/php/names.js';
import { fieldOf, sourceOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import { shortName } from '../../../../ir/php.js';
import { findReadTables, findWrite, isUpsert, lockingOf, type SqlWrite } from '../../../../sql/statements.js';
import { toTableKey } from '../../../engine/shared-transaction.js';
import {
  ancestorsOf,
  argumentValues,
  contains,
  findAll,
  isLoop,
  isMethodCall,
  isName,
  nameOf,
  ownPropertyName,
  parameterNames,
} from '../source/nodes.js';
import { classAround, type PhpClass } from '../source/project.js';
import type { PhpCode } from './code.js';
import { isEntity } from './entities.js';
import { assignedProperty } from './entity-changes.js';
import { mayPrecede, type Level, type TraceStep } from './steps.js';
import { assignedValues, classOf, lastAssignedValue } from './types.js';

export interface RowChange {
  /** The statement, or the change to an entity. */
  readonly source: Level;
  /** The statement or flush that writes it. */
  readonly step: TraceStep;
  /** `update` stands for anything that locks existing rows, also a delete or a locking read. */
  readonly kind: 'insert' | 'update';
  readonly table: string;
  /** The expressions that choose its rows, in terms of the handler's variables. */
  readonly keys: () => readonly string[];
  /** The properties or columns that an update sets. Empty for a delete, and if they are unknown. */
  readonly columns?: readonly string[];
  readonly entity: PhpClass | null;
  /** The statement with its SQL, or the entity's file. */
  readonly text: string;
}

/** Stands in a key for a variable that each round of a loop changes. */
export const VARYING = '$*';

/**
 * Returns the row changes of some steps, in the order in which they are written.
 * `pending`: the changes to entities that wait for a flush when the steps begin.
 */
export function findRowChanges(
  code: PhpCode,
  steps: readonly TraceStep[],
  pending: readonly TraceStep[],
): readonly RowChange[] {
  const flushes = steps.filter(({ kind }) => kind === 'flush');
  const flushOf = (change: TraceStep): TraceStep | undefined =>
    flushes.find((flush) => flush.index > change.index && mayPrecede(change, flush)) ??
    flushes.find((flush) => mayPrecede(change, flush));
  return [
    ...pending.map((change) => readEntityChange(code, change, flushes[0])),
    ...steps.filter(({ kind }) => kind === 'change').map((step) => readEntityChange(code, step, flushOf(step))),
    ...steps.filter(({ kind }) => kind === 'statement').map(readStatement),
    ...steps.filter(isLockingRead).map(readLock),
  ]
    .filter((change) => change !== null)
    .toSorted((a, b) => a.step.index - b.step.index);
}

/**
 * Returns the row change that the flush `step` makes of a change to an entity. Returns null if it is never flushed,
 * locks or inserts nothing, or is not of a known entity.
 */
function readEntityChange(code: PhpCode, change: TraceStep, step: TraceStep | undefined): RowChange | null {
  const property = assignedProperty(change.node);
  const isPersist = property === undefined && nameOf(change.file, change.node) === 'persist';
  const node = changedObjectOf(change);
  if (step === undefined || node === undefined) return null;
  const origins = originsOf({ frame: change.frame, file: change.file, node });
  const origin = origins.at(-1) ?? change;
  // Few rules get as far as comparing keys.
  let expanded: string | undefined;
  const key = (): string => (expanded ??= expand(origin));
  const isNew = CREATION.test(origin.node.type);
  const isLoaded = (): boolean => !isNew && (key().includes(VARYING) || /->(?:find|get|load)\w*\(/.test(key()));
  // `persist` of a loaded entity writes nothing.
  if (isPersist && isLoaded()) return null;
  // Nobody else sees a new row.
  if (!isPersist && (isNew || lastAssignedValue(origin)?.type === 'object_creation_expression')) return null;
  let entity: PhpClass | null = null;
  for (const each of origins) entity ??= findEntity(code, typeOf(code, each));
  entity ??= findEntity(code, /(?<![\w\\])([\w\\]+)::(?:class|\w+\()/.exec(key())?.[1] ?? null);
  if (entity === null) return null;
  const { text } = entity.file;
  const table = tableOf(entity);
  const source = origins.findLast((each) => sourceOf(each.file, each.node) === '$this')?.frame.caller ?? change;
  const columns = property === undefined ? [] : [sourceOf(change.file, fieldOf(property, 'name'))];
  return { source, step, kind: isPersist ? 'insert' : 'update', table, keys: () => [key()], columns, entity, text };
}

function changedObjectOf({ file, node }: Level): PhpNode | undefined {
  const property = assignedProperty(node);
  const isOnManager = property === undefined && /^(?:persist|remove)$/.test(nameOf(file, node));
  return isOnManager ? argumentValues(node)[0] : fieldOf(property ?? node, 'object');
}

/** Returns the class of the entity that a step changes, if a declaration, a `new` or a `find` shows it. */
export function findChangedEntity(code: PhpCode, change: TraceStep): string | null {
  const node = changedObjectOf(change);
  if (node === undefined) return null;
  // A collection belongs to the entity that has it.
  const holder = ownPropertyName(change.file, node) === null ? [] : (fieldOf(node, 'object') ?? []);
  const isOnCollection =
    isMethodCall(change.node) && /^(?:add|removeElement|clear|set)$/.test(nameOf(change.file, change.node));
  for (const origin of [node, isOnCollection ? holder : []]
    .flat()
    .flatMap((each) => originsOf({ ...change, node: each }))) {
    const entity = code.project.findClass(typeOf(code, origin) ?? findLoadedClass(origin) ?? '');
    if (entity !== null && isEntity(code, entity)) return entity.name;
  }
  return null;
}

/** Returns `Boat` for `$em->find(Boat::class, $id)` and `$em->getRepository(Boat::class)->findOneBy(…)`. */
function findLoadedClass({ file, node }: Level): string | null {
  if (!isMethodCall(node) || !/^(?:find|findOneBy|getReference)$/.test(nameOf(file, node))) return null;
  const receiver = fieldOf(node, 'object');
  const [given] = argumentValues(
    receiver !== undefined && nameOf(file, receiver) === 'getRepository' ? receiver : node,
  );
  const [name] = given?.type === 'class_constant_access_expression' ? given.children : [];
  return name !== undefined && isName(name) ? classNameOf(file, name) : null;
}

const CREATION = /^(?:object_creation|scoped_call)_expression$/;

/** Whether a property belongs to an object that the handler has made. */
export function isOfNewObject({ frame, file, node }: Level): boolean {
  return CREATION.test(originsOf({ frame, file, node: fieldOf(node, 'object') ?? node }).at(-1)?.node.type ?? '');
}

const tableOf = oncePerObject(({ file, name }: PhpClass) =>
  normalize(/\bTable\(\s*(?:name\s*[:=]\s*)?['"]([^'"]+)/.exec(file.text)?.[1] ?? name),
);

function typeOf({ project }: PhpCode, { file, node }: Level): string | null {
  if (sourceOf(file, node) === '$this') return classAround({ file, node })?.name ?? null;
  return classOf(project, { file, node });
}

function findEntity(code: PhpCode, name: string | null): PhpClass | null {
  if (name === null) return null;
  const exact = code.project.findClass(name);
  const candidates = exact === null ? code.project.classesNamed(shortName(name)) : [exact];
  const isMapped = (each: PhpClass): boolean => isEntity(code, each);
  return candidates.find(isMapped) ?? code.project.descendants(name).find(isMapped) ?? null;
}

const WRITE_CALL = /->(insert|update|delete)\(\s*['"]?([\w."`\\:]+)/i;

/** Returns the first write in a piece of source, be it SQL or a call of DBAL. */
function firstWriteIn(text: string): Omit<SqlWrite, 'index'> | null {
  const [sql, call] = [findWrite(text), WRITE_CALL.exec(text)];
  if (call === null || (sql !== null && sql.index < call.index)) return sql;
  const [, method = '', table = ''] = call;
  return { kind: /^insert/i.test(method) && !isUpsert(text) ? 'insert' : 'update', table };
}

/** Returns the row change of an SQL statement, or null if its text shows no write. */
function readStatement(step: TraceStep): RowChange | null {
  const { file, frame } = step;
  const constant = (whole: string, name: string): string =>
    new RegExp(`\\bconst\\s+(?:string\\s+)?${name}\\s*=\\s*([^;]+)`).exec(file.text)?.[1] ?? whole;
  // A builder or a prepared statement may get its SQL in an earlier statement of the function.
  const text = [expand(step), sourceOf(file, frame.fn)]
    .map((each) => each.replace(/\b(?:self|static)::([A-Z_]+)\b/g, constant))
    .find((each) => firstWriteIn(each) !== null);
  const write = firstWriteIn(text ?? '');
  if (text === undefined || write === null) return null;
  const { kind, table } = write;
  const keys = criteriaOf(step, text).map((node) => expand({ ...step, node }));
  return {
    source: step,
    step,
    kind,
    table: normalize(table),
    keys: () => keys.filter((key) => key.includes('$')),
    columns: /\bSET\b(.*?)\bWHERE\b/is.exec(text)?.[1]?.match(/\w+(?=\W?\s*=)/g) ?? [],
    entity: null,
    text,
  };
}

export function isLockingRead({ kind, file, node }: TraceStep): boolean {
  const text = kind === 'read' ? sourceOf(file, node) : '';
  return lockingOf(text) === 'waits' || /\bPESSIMISTIC_WRITE\b/i.test(text);
}

/** A read that locks its rows holds them as an update does. */
function readLock(step: TraceStep): RowChange {
  const text = sourceOf(step.file, step.node);
  const table = findReadTables(text)[0] ?? /(\w+)::class/i.exec(text)?.[1] ?? '';
  const keys = criteriaOf(step, text)
    .map((node) => expand({ ...step, node }))
    .filter((key) => key.includes('$'));
  return { source: step, step, kind: 'update', table: normalize(table), keys: () => keys, entity: null, text };
}

/** Of `executeStatement('UPDATE … SET a = ? WHERE id = ?', [$a, $id])`, returns `$id`. In doubt, the whole call. */
function criteriaOf({ file, node }: Level, text: string): readonly PhpNode[] {
  const method = nameOf(file, node);
  const list = argumentValues(node)[method === 'update' ? 2 : 1];
  if (list?.type !== 'array_creation_expression') return [list ?? node];
  const at = /^(?:update|delete)$/.test(method) ? -1 : text.search(/\bWHERE\b/i);
  // Each `?` before the WHERE takes a value that is no criterion. `?->` and `??` are PHP's operators.
  const skipped =
    text
      .slice(0, Math.max(at, 0))
      .replace(/\?->|\?\?/g, '')
      .split('?').length - 1;
  return list.children.slice(skipped).flatMap(({ children: [name, value] }) => {
    const isCriterion =
      at < 0 || value === undefined || text.includes(`:${sourceOf(file, name).replace(/\W/g, '')}`, at);
    if (!isCriterion) return [];
    return value ?? name ?? [];
  });
}

function normalize(name: string): string {
  return toTableKey(
    name
      .replace(/::class$/, '')
      .match(/\w+/g)
      ?.at(-1) ?? '',
  );
}

const MAXIMUM_DEPTH = 6;

/**
 * Returns an expression and what it stands for: a variable's only value, a parameter's argument, the object of `$this`.
 */
function originsOf(level: Level, depth = 0): readonly Level[] {
  const { file, node, frame } = level;
  if (node.type !== 'variable_name' || depth > MAXIMUM_DEPTH) return [level];
  const name = sourceOf(file, node);
  const [value, second] = assignedValues(level);
  if (value !== undefined && second === undefined && !contains(value, node))
    return [level, ...originsOf({ ...level, node: value }, depth + 1)];
  const { caller } = frame;
  if (caller === null) return [level];
  const position = parameterNames({ file, node: frame.fn }).indexOf(name);
  const given = name === '$this' ? fieldOf(caller.node, 'object') : argumentValues(caller.node)[position];
  return given === undefined ? [level] : [level, ...originsOf({ ...caller, node: given }, depth + 1)];
}

/** Returns the text of an expression with each variable replaced by its origin. */
export function expand(level: Level, depth = 0): string {
  const origin = originsOf(level).at(-1) ?? level;
  const { file, node } = origin;
  if (node.type === 'variable_name') return isLoopVariable(origin) ? VARYING : sourceOf(file, node);
  if (depth > 2) return sourceOf(file, node);
  return variablesIn(node).reduceRight(
    (text, each) =>
      text.slice(0, each.start - node.start) +
      expand({ ...origin, node: each }, depth + 1) +
      text.slice(each.end - node.start),
    sourceOf(file, node),
  );
}

const variablesIn = oncePerObject((node: PhpNode) => findAll([node], ({ type }) => type === 'variable_name'));

function isLoopVariable({ file, node, frame }: Level): boolean {
  const loops = ancestorsOf(node, frame.fn).filter(isLoop);
  if (loops.length === 0) return false;
  const name = `\\${sourceOf(file, node)}\\b`;
  const changes = new RegExp(`\\bas\\s[^)]*${name}|(?:\\+\\+|--)${name}|${name}\\s*(?:\\+\\+|--|[-+]?=(?![=>]))`);
  return loops.some((each) => changes.test(sourceOf(file, each)));
}
