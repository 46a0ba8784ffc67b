import { changesRow } from './relays.js';
import { pushAwaited } from '../run/push-calls.js';
import type { Call } from '../run/calls.js';
import { doneAtOnce, joinedTransaction, notDone, rejoin } from './joins.js';
import { spanOf, type Frame, type Machine } from '../run/machine.js';
import { yieldValue } from '../values/members.js';
import { instanceOf } from '../values/instances.js';
import { externalOf, union, UNKNOWN, within, type ExternalValue, type Value } from '../values/values.js';

type WrittenQuery = Extract<Value, { kind: 'written' }> & { readonly of: ExternalValue };

function isQuery(machine: Machine, value: Value): value is ExternalValue {
  return value.kind === 'external' && machine.catalog.type(`${value.module}:${value.type}`)?.isQuery === true;
}

/** The query that a call yields which adds a write to one, or starts one; null: the call does not build. */
export function queryAfter(machine: Machine, receiver: ExternalValue, call: Call): ExternalValue | null {
  const yields = machine.catalog.type(`${receiver.module}:${receiver.type}`)?.members[`${call.method ?? ''}()`];
  const value = yields === undefined ? receiver : yieldValue(yields, receiver, call.args);
  return isQuery(machine, value) ? value : null;
}

/** Whether the value is a query with a write in it that is still being built. */
export function isWrittenQuery(machine: Machine, value: Value): value is WrittenQuery {
  return value.kind === 'written' && isQuery(machine, value.of);
}

/** What a call on a query with a write in it yields: the same query, in the transaction that the call names. */
export function continueQuery(machine: Machine, frame: Frame, query: WrittenQuery, call: Call): Value {
  const shape = machine.catalog.type(`${query.of.module}:${query.of.type}`);
  const isAtOnce = shape?.runs?.includes(call.method ?? '') === true;
  if (shape?.preparedBy === call.method) return { ...query, write: notDone(frame, query.write), isPrepared: true };
  if (query.isPrepared === true) {
    const here = { span: spanOf(frame.file, call.fact), line: call.fact.line, awaited: call.fact.awaited };
    const write = {
      ...query.write,
      ...here,
      operation: call.method as string,
      isInsert: !changesRow(query.write),
      event: query.write.event && { ...query.write.event, ...here, publisher: frame.home },
    };
    pushAwaited(frame, call.fact, write);
    return { kind: 'written', write: isAtOnce && !write.awaited ? doneAtOnce(frame, write) : write, of: query.of };
  }
  if (!query.write.awaited && isAtOnce) return { ...query, write: doneAtOnce(frame, query.write) };
  const joins = shape?.joins?.includes(call.method ?? '') === true;
  const joined = joins ? joinedTransaction(call, null) : null;
  return joined === null
    ? query
    : {
        kind: 'written',
        write: rejoin(frame, query.write, joined.transaction),
        of: { ...query.of, transaction: joined.transaction },
      };
}

/** What waiting for a value yields: of a query its rows. */
export function awaitedValue(machine: Machine, value: Value): Value {
  if (value.kind === 'array' && value.items.some((item) => isWrittenQuery(machine, item) || isQuery(machine, item)))
    return { kind: 'array', items: value.items.map((item) => awaitedValue(machine, item)) };
  if (value.kind === 'union') return union(...value.of.map((each) => awaitedValue(machine, each)));
  if (isWrittenQuery(machine, value) && value.of.row !== undefined)
    return { ...value, of: within(value.of.row, value.of.transaction) };
  if (isWrittenQuery(machine, value))
    return { ...value, of: value.of.entity === undefined ? UNKNOWN : instanceOf(value.of.entity) };
  if (!isQuery(machine, value)) return value;
  if (value.row !== undefined) return within(value.row, value.transaction);
  const row = externalOf('database:Row', { target: value.target, isUncertain: true });
  return value.entity === undefined
    ? { kind: 'array', items: [row] }
    : union(instanceOf(value.entity), { kind: 'array', items: [union(row, instanceOf(value.entity))] });
}

/** Whether a call runs a query and is given a callback for its end: `query.exec((error, order) => …)`. */
export function isDone(machine: Machine, value: Value, method: string | null): boolean {
  const query = value.kind === 'written' ? value.of : value;
  return (
    method !== null &&
    isQuery(machine, query) &&
    machine.catalog.type(`${query.module}:${query.type}`)?.callbacks?.includes(method) === true
  );
}
