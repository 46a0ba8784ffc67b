import type { WriteMatcher } from '../../../adapters/adapter.js';
import { promisified } from '../../../adapters/catalog.js';
import type { Receiver } from '../../../core/finding.js';
import type { TransactionRef, WriteEffect } from '../../domain/effects.js';
import { languageOf } from '../../domain/query-languages.js';
import {
  alternatives,
  externalOf,
  NO_TRANSACTION,
  union,
  UNKNOWN,
  within,
  type ExternalValue,
  type Value,
} from '../../domain/values.js';
import { allTexts, argument, textOf } from '../../interpreter/arguments.js';
import { runCallbacks } from '../../interpreter/callbacks.js';
import type { Call } from '../../interpreter/calls.js';
import { handleParameterOf } from '../../interpreter/handle-parameters.js';
import { pushWithAwaitState } from '../../interpreter/push-calls.js';
import { awaitedValue } from '../../interpreter/queries.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { listBuiltStatements } from '../../interpreter/statement-classes.js';
import { collect } from '../../interpreter/steps.js';
import { changeReceiver, joinedTransaction, type Joined } from '../../interpreter/transaction-handles.js';
import { noteUnknownSql } from '../../interpreter/unresolved-calls.js';
import { spanOf } from '../../symbols/keys.js';
import { pushJob } from '../bus/jobs.js';
import { noteClaimed } from '../bus/relays.js';
import { entityValue } from './entities.js';
import { implicitTransactionOf } from './implicit-transactions.js';
import { returnedQueryBuilder } from './queries.js';
import { noteRead } from './reads.js';
import { transactionOfValue } from './request-transactions.js';
import { classifyWrite } from './row-changes.js';
import { readStates } from './states.js';
import { holdsEvent, isNewEvent, storedEvent } from './stored-events.js';

const SELECT = /^\s*(?:select|with)\b/i;
const INSERT = /^\s*insert\b/i;
/** Deletes that return the deleted rows: `DELETE FROM outbox … RETURNING *`, `findOneAndDelete(…)`. */
const DELETE_RETURNING = /\bdelete\s+from\b[^]*\breturning\b/i;
const FOUND_AND_DELETED = /^find(?:One|ById)?And(?:Delete|Remove)$/;

/** Records a call that an adapter lists as a write or a read, and returns the call's value. */
export function pushWrite(
  state: InterpreterState,
  frame: Frame,
  matcher: WriteMatcher,
  orm: string,
  receiver: ExternalValue,
  call: Call,
): Value {
  // An aggregation only reads, unless its pipeline has a writing stage such as `$merge`.
  if (matcher.effect === 'read' || (matcher.stages !== undefined && !hasStage(call, matcher.stages))) {
    frame.reads = true;
    if (matcher.stages !== undefined && stagesOf(call).some(({ kind }) => kind !== 'object'))
      noteUnknownSql(frame, call);
    const joined = transactionOfCall(state, matcher, receiver, call);
    const found = foundValue(state, frame, { matcher, receiver, call, transaction: joined.transaction }) ?? UNKNOWN;
    noteRead(state, frame, { receiver, call, joined });
    runCompletionCallback(state, frame, receiver, call, found);
    return found;
  }
  if (matcher.isTag === true && !call.fact.tagged) return UNKNOWN;
  const texts = matcher.sql === undefined ? null : sqlOf(matcher.sql, receiver, call);
  const statements = texts?.length === 0 ? listBuiltStatements(state) : (texts ?? []);
  const language = languageOf(matcher);
  const sql = statements.find((statement) => language.changes(statement)) ?? null;
  // Record the tables whose rows are claimed, as a relay does with `FOR UPDATE SKIP LOCKED`.
  for (const statement of statements) noteClaimed(state, statement, language.targetOf(statement));
  if (matcher.sql !== undefined) {
    // SQL may enqueue a job: `SELECT graphile_worker.add_job(…)`.
    const jobSql = statements.find((statement) => state.catalog.jobIn(statement) !== undefined);
    const job = jobSql === undefined ? undefined : state.catalog.jobIn(jobSql);
    if (
      sql === null &&
      (statements.length === 0 ||
        statements.some((statement) => statement !== jobSql && language.hasUnknownEffects(statement)))
    )
      noteUnknownSql(frame, call);
    if (jobSql !== undefined && job !== undefined)
      pushJob(frame, job, {
        sql: jobSql,
        call,
        joins: transactionOfCall(state, matcher, receiver, call).transaction,
      });
    if (sql === null) {
      frame.reads = true;
      // Other SQL may be a fragment of a statement.
      if (statements.some((statement) => SELECT.test(statement)))
        noteRead(state, frame, { receiver, call, joined: transactionOfCall(state, matcher, receiver, call) });
      runCompletionCallback(state, frame, receiver, call, UNKNOWN);
      return rowsValue(matcher, statements[0] === undefined ? null : language.targetOf(statements[0]));
    }
  }
  const targetArg = matcher.target === undefined ? UNKNOWN : argument(call, matcher.target);
  // `{ TableName: 'orders' }` names a table, `delete('17')` a row.
  const isNamed = targetArg.kind === 'string' && typeof matcher.target === 'object' && targetArg.value !== '';
  const target = isNamed ? targetArg.value : targetOf(state, targetArg);
  const carried = refineReceiver(state, receiver, call);
  const base: WriteEffect = {
    kind: 'write',
    span: spanOf(frame.file, call.fact),
    line: call.fact.line,
    awaited: call.fact.awaited || matcher.isSync === true,
    isSync: matcher.isSync === true,
    orm,
    database: state.catalog.databaseOf(orm),
    operation: call.method as string,
    target: (sql === null ? null : language.targetOf(sql)) ?? carried.target ?? target,
    receiver: receiverOf(frame, receiver, call),
    ...transactionOfCall(state, matcher, carried, call),
    isPerhaps: !statements.every((statement) => language.changes(statement)),
  };
  const isInsert =
    sql === null
      ? base.target !== null && (receiver.isNew === true || isNewEvent(base.target, call.args))
      : INSERT.test(sql);
  if (receiver.isNew === true)
    changeReceiver(frame, call, (row) => (row.kind === 'external' ? { ...row, isNew: false } : row));
  // `isHandedIn`: an unknown caller supplies the transaction. Record through which parameter.
  const handed =
    base.isHandedIn && typeof matcher.joins === 'string'
      ? { handleParameter: handleParameterOf(state, frame, { call, option: matcher.joins }) }
      : {};
  const detailed = {
    ...base,
    ...handed,
    hasImplicitTransaction: implicitTransactionOf(matcher, call),
    ...(isInsert ? { isInsert } : {}),
    ...((sql === null ? FOUND_AND_DELETED.test(base.operation) : DELETE_RETURNING.test(sql)) ? { takesOut: true } : {}),
    ...classifyWrite(call, sql),
    ...readStates(call.args, sql),
    ...(call.args.some((arg) => arg.kind === 'object' && arg.fields.has('upsert')) ? { mayInsert: true } : {}),
  };
  const event = storedEvent(state, frame, { write: detailed, receiver: carried, call, sql });
  const write: WriteEffect = event === undefined ? detailed : { ...detailed, event };
  const written = writtenValue(state, frame, { matcher, receiver: carried, call, write });
  const callbackEffects = collect(frame, () =>
    runCompletionCallback(state, frame, carried, call, written, failureOf(write)),
  );
  pushWithAwaitState(
    frame,
    call.fact,
    callbackEffects.length === 0
      ? write
      : { kind: 'chain', first: [write], fulfilled: callbackEffects, rejected: null },
  );
  return written;
}

/** Whether the aggregation pipeline in the first argument contains one of `stages`. */
function hasStage(call: Call, stages: readonly string[]): boolean {
  return stagesOf(call).some((item) => item.kind === 'object' && stages.some((stage) => item.fields.has(stage)));
}

function stagesOf({ args: [list] }: Call): readonly Value[] {
  return list === undefined
    ? []
    : alternatives(list).flatMap((each) => (each.kind === 'array' ? each.items.flatMap(alternatives) : [each]));
}

/** Returns the rows read or written, bound to their transaction, or the query that the call builds. Null if it returns no rows. */
function foundValue(
  state: InterpreterState,
  frame: Frame,
  {
    matcher,
    receiver,
    call,
    transaction,
  }: { matcher: WriteMatcher; receiver: ExternalValue; call: Call; transaction: TransactionRef },
): Value | null {
  const method = promisified(call.method as string);
  const isCounted = matcher.counted?.includes(method) === true;
  const isMany = isCounted || matcher.many?.includes(method) === true;
  if (!isMany && matcher.one?.includes(method) !== true) return null;
  const one = within(
    entityValue(state, frame, receiver, matcher.effect === 'read' ? call.args[0] : undefined),
    transaction,
  );
  const [firstArg] = call.args;
  const target =
    receiver.target ??
    (firstArg?.kind === 'class' || firstArg?.kind === 'symbol' ? nameOfTarget(state, firstArg) : null);
  const rows = matcher.effect === 'read' ? union(externalOf('database:Row', { target, isUncertain: true }), one) : one;
  const isList = isMany || (matcher.effect === 'write' && call.args[0]?.kind === 'array'); // `create([…])`
  const found: Value = isList ? { kind: 'array', items: [rows] } : one;
  if (isCounted) return rowsValue(matcher, target, rows);
  const query = returnedQueryBuilder(state, receiver, call);
  return query === null ? found : { ...query, transaction, row: found };
}

/** Returns the transaction passed to a call, or else the receiver's. */
function transactionOfCall(
  state: InterpreterState,
  { joins }: WriteMatcher,
  receiver: ExternalValue,
  call: Call,
): Joined {
  const joined = joins === undefined ? null : joinedTransaction(call, typeof joins === 'string' ? joins : null);
  return joined ?? { transaction: transactionOfValue(state, receiver), isHandedIn: receiver.isUncertain };
}

/** Returns every SQL string that a call may run. */
function sqlOf(where: NonNullable<WriteMatcher['sql']>, receiver: ExternalValue, call: Call): readonly string[] {
  if (where === 'receiver') return receiver.sql ?? [];
  return allTexts(call, Array.isArray(where) ? where : [where]);
}

/** Returns the abstract value of a query's result: rows of a table, in the driver's shape. */
function rowsValue(
  { rows }: WriteMatcher,
  table: string | null,
  row: Value = externalOf('database:Row', { target: table, isUncertain: true }),
): Value {
  if (rows === undefined) return UNKNOWN;
  const list: Value = { kind: 'array', items: [row] };
  // The result is the list of rows (`itself`), `[rows, fields]` (`first`), or an object such as `{ rows }`.
  if (rows === 'itself') return list;
  return rows === 'first'
    ? { kind: 'array', items: [list, UNKNOWN] }
    : { kind: 'object', fields: new Map([[rows.property, list]]), id: `rows:${table ?? ''}` };
}

/** Returns the `error` argument of a write's callback. Where it is truthy, the write failed. */
export function failureOf(write: WriteEffect): Value {
  return { kind: 'written', write, of: UNKNOWN, isError: true };
}

/** Runs a call's completion callback, `(error, result) => …`. */
function runCompletionCallback(
  state: InterpreterState,
  frame: Frame,
  receiver: ExternalValue,
  call: Call,
  result: Value,
  error: Value = UNKNOWN,
): void {
  if (state.catalog.type(`${receiver.module}:${receiver.type}`)?.callbacks?.includes(call.method as string) === true)
    runCallbacks(state, frame, call, [error, awaitedValue(state, result)]);
}

function receiverOf(frame: Frame, receiver: ExternalValue, call: Call): Receiver | null {
  return call.receiver === null
    ? null
    : { span: spanOf(frame.file, call.receiver), module: receiver.module, type: receiver.type };
}

function targetOf(state: InterpreterState, value: Value): string | null {
  const first = value.kind === 'array' ? (value.items[0] ?? UNKNOWN) : value;
  if (first.kind === 'union')
    return first.of.map((each) => targetOf(state, each)).find((name) => name !== null) ?? null;
  if (first.kind === 'class' || first.kind === 'instance') return state.program.classFact(first.ref).name;
  return first.kind === 'external' ? first.target : null;
}

/** Returns a write's result: the entity for `save(order)`, or for a builder the query, which runs when awaited. */
function writtenValue(
  state: InterpreterState,
  frame: Frame,
  {
    matcher,
    receiver,
    call,
    write,
  }: { matcher: WriteMatcher; receiver: ExternalValue; call: Call; write: WriteEffect },
): Value {
  const found = foundValue(state, frame, { matcher, receiver, call, transaction: write.transaction });
  if (found !== null) return { kind: 'written', write, of: found };
  const query = returnedQueryBuilder(state, receiver, call);
  if (query !== null) return { kind: 'written', write, of: query };
  // A chainable method returns its receiver: `transaction.query(…).query(…).commit()`.
  if (state.catalog.type(`${receiver.module}:${receiver.type}`)?.members[`${call.method as string}()`] === 'this')
    return { kind: 'written', write, of: receiver };
  const last = call.args.at(-1) ?? UNKNOWN;
  return {
    kind: 'written',
    write,
    of: call.method === 'save' && (last.kind === 'instance' || last.kind === 'array') ? last : UNKNOWN,
  };
}

/** Returns the entity or table that an argument names, or null. */
export function nameOfTarget(state: InterpreterState, value: Value | undefined): string | null {
  if (value?.kind === 'class') return state.program.classFact(value.ref).name;
  if (value?.kind === 'symbol') return value.name;
  if (value?.kind === 'external') return value.target;
  return value?.kind === 'string' ? value.value : null;
}

/** Uses the identifier as the table's name if its value is unknown, as when the schema is in another package. */
function nameOfUnknown({
  fact: {
    args: [written],
  },
  args: [value],
}: Call): string | null {
  return written?.kind === 'name' && value?.kind === 'unknown' ? written.name : null;
}

/** Returns the receiver, updated with the entity or table and the transaction that the call specifies. */
export function refineReceiver(state: InterpreterState, receiver: ExternalValue, call: Call): ExternalValue {
  const shape = state.catalog.type(`${receiver.module}:${receiver.type}`);
  const method = call.method as string;
  const paths = shape?.targetAt?.[method];
  const named =
    paths !== undefined
      ? textOf(call, paths)
      : shape?.targetOf?.includes(method) === true
        ? (nameOfTarget(state, call.args[0]) ?? nameOfUnknown(call))
        : null;
  const target = named ?? receiver.target;
  const joined = shape?.joins?.includes(method) === true ? joinedTransaction(call, null) : null;
  const hasEvent = target !== null && (receiver.hasEvent === true || holdsEvent(state, target, call.args));
  return {
    ...receiver,
    target,
    ...(hasEvent ? { hasEvent } : {}),
    ...(joined === null ? {} : { transaction: joined.transaction, isUncertain: joined.isHandedIn }),
  };
}

/** Why an unknown call counts as a write: names in its package or, with `isPerhaps`, only the call itself. */
interface Guess {
  readonly orm: string;
  readonly isPerhaps: boolean;
  readonly hasRepository?: boolean;
  readonly target?: string | null;
}

/** Records a call as a write, because outboxify.json lists it under `writers` or, with `guess`, a heuristic says so. */
export function pushWrapperWrite(frame: Frame, name: string, call: Call, guess?: Guess): void {
  const joined = guess === undefined ? null : (joinedTransaction(call, 'transaction') ?? joinedTransaction(call, null));
  frame.nodes.push({
    kind: 'write',
    span: spanOf(frame.file, call.fact),
    line: call.fact.line,
    awaited: call.fact.awaited,
    orm: guess?.orm ?? 'configured',
    operation: name,
    target: guess === undefined ? null : (guess.target ?? tableByName(call)),
    receiver: null,
    transaction: joined?.transaction ?? NO_TRANSACTION,
    isHandedIn: joined?.isHandedIn ?? false,
    isGuess: guess?.isPerhaps === false,
    isPerhaps: guess?.isPerhaps === true,
    ...(guess?.hasRepository === true && { hasRepository: true }),
  });
}

/** Guesses the table from the syntax: `db.hold.update(…)`, `db.update(holds)` or `db.from('holds').where(…).update(…)`. */
function tableByName({ receiver, fact }: Call): string | null {
  for (let part = receiver; part?.kind === 'call' && part.callee.kind === 'member'; part = part.callee.object) {
    const [table] = part.args;
    if (table?.kind === 'string' && /^(?:from|into|table|collection|model)$/.test(part.callee.name)) return table.value;
  }
  const [first] = fact.args;
  if (first?.kind === 'name') return first.name;
  return receiver?.kind === 'member' ? receiver.name : null;
}
