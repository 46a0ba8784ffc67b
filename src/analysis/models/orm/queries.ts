import type { WriteEffect } from '../../domain/effects.js';
import { externalOf, UNKNOWN, type ExternalValue, type Value } from '../../domain/values.js';
import type { Call } from '../../interpreter/calls.js';
import { yieldValue } from '../../interpreter/members.js';
import { pushWithAwaitState } from '../../interpreter/push-calls.js';
import { isQuery, type WrittenQuery } from '../../interpreter/queries.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import {
  markWriteSynchronous,
  joinedTransaction,
  removePreparedWrite,
  moveWriteToTransaction,
} from '../../interpreter/transaction-handles.js';
import { spanOf } from '../../symbols/keys.js';
import { changesRow } from '../bus/relays.js';

/** Returns the query builder that a call starts or adds a write to, or null if the call returns no builder. */
export function returnedQueryBuilder(
  state: InterpreterState,
  receiver: ExternalValue,
  call: Call,
): ExternalValue | null {
  const yields = state.catalog.type(`${receiver.module}:${receiver.type}`)?.members[`${call.method ?? ''}()`];
  const value = yields === undefined ? receiver : yieldValue(yields, receiver, call.args);
  return isQuery(state, value) ? value : null;
}

/** Evaluates a later call in a write's chain, `insert(…).transacting(trx)`. Returns the same query, in the transaction that the call passes, if any. */
export function continueQuery(state: InterpreterState, frame: Frame, query: WrittenQuery, call: Call): Value {
  const shape = state.catalog.type(`${query.of.module}:${query.of.type}`);
  if (shape?.printedBy?.includes(call.method ?? '') === true) return printWrite(frame, query.write, call);
  // `runs` lists the methods that execute the query synchronously, so that it needs no `await`.
  const runsNow = shape?.runs?.includes(call.method ?? '') === true;
  // `.prepare()` removes the write from the frame. Each later call on the prepared statement adds it at that call.
  if (shape?.preparedBy === call.method)
    return { ...query, write: removePreparedWrite(frame, query.write), isPrepared: true };
  if (query.isPrepared === true) {
    const here = { span: spanOf(frame.file, call.fact), line: call.fact.line, awaited: call.fact.awaited };
    const write = {
      ...query.write,
      ...here,
      operation: call.method as string,
      isInsert: !changesRow(query.write),
      event: query.write.event && { ...query.write.event, ...here, publisher: frame.home },
    };
    pushWithAwaitState(frame, call.fact, write);
    return {
      kind: 'written',
      write: runsNow && !write.awaited ? markWriteSynchronous(frame, write) : write,
      of: query.of,
    };
  }
  if (!query.write.awaited && runsNow) return { ...query, write: markWriteSynchronous(frame, query.write) };
  const joins = shape?.joins?.includes(call.method ?? '') === true;
  const joined = joins ? joinedTransaction(call, null) : null;
  return joined === null
    ? query
    : {
        kind: 'written',
        write: moveWriteToTransaction(frame, query.write, joined.transaction),
        of: { ...query.of, transaction: joined.transaction },
      };
}

/** Returns the SQL of a write, for a driver to run. A query in a variable may still be run itself, so its write stays. */
function printWrite(frame: Frame, write: WriteEffect, call: Call): Value {
  const { span, operation, target } = write;
  if (span.file === frame.file && span.start >= call.fact.start && span.end <= call.fact.end)
    removePreparedWrite(frame, write);
  const table = target ?? '${}';
  if (write.isInsert === true || /^(?:in|up)sert$/.test(operation)) return toSql(`insert into ${table} \${}`, call);
  return toSql(/^(?:del|truncate)/.test(operation) ? `delete from ${table} \${}` : `update ${table} set \${}`, call);
}

/** Returns the SQL of a builder that has no write. Knex's `raw` has its own text, which is not known here. */
export function printRead({ type, target }: ExternalValue, call: Call): Value {
  return type.endsWith('Raw') ? UNKNOWN : toSql(`select * from ${target ?? 'rows'}`, call);
}

/** `toSQL()` returns an object, whose `toNative()` has the same fields. */
function toSql(text: string, { method }: Call): Value {
  const sql: Value = { kind: 'template', text };
  return method === 'toSQL' ? externalOf('knex:Knex.Sql', { extra: new Map([['sql', sql]]) }) : sql;
}
