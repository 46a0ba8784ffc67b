/** Records reads, which matter only inside the transaction of an outbox event. A project without one gets no nodes for them. */
import type { Expression, Range } from '../../../ir/facts.js';
import type { ExternalValue, Value } from '../../domain/values.js';
import { isCalledAnywhere } from '../../interpreter/call-sites.js';
import type { Call } from '../../interpreter/calls.js';
import { isQuery } from '../../interpreter/queries.js';
import { lineAt, type Frame, type InterpreterState } from '../../interpreter/state.js';
import { joinedTransaction, type Joined } from '../../interpreter/transaction-handles.js';
import { spanOf } from '../../symbols/keys.js';
import { returnedQueryBuilder } from './queries.js';
import { transactionOfValue } from './request-transactions.js';

/** The option in which a read gets its transaction, for the adapters that name it only for writes. */
const OPTIONS: Readonly<Partial<Record<string, string>>> = { sequelize: 'transaction', mongodb: 'session' };

interface Read {
  readonly receiver: ExternalValue;
  readonly call: Call;
  readonly joined: Joined;
}

export function noteRead(state: InterpreterState, frame: Frame, { receiver, call, joined }: Read): void {
  if (!usesOutboxEvents(state)) return;
  const option = OPTIONS[receiver.module];
  if (option !== undefined) pushRead(state, frame, call.fact, joinedTransaction(call, option) ?? joined);
  // A query that nothing awaits may be part of another one.
  else if (call.fact.awaited && returnedQueryBuilder(state, receiver, call) === null)
    pushRead(state, frame, call.fact, joined);
}

/** A query builder runs when it is awaited, and any call of its chain may pass a transaction. */
export function noteAwaitedQuery(state: InterpreterState, frame: Frame, operand: Expression, value: Value): null {
  if (isQuery(state, value) && OPTIONS[value.module] === undefined && usesOutboxEvents(state))
    pushRead(state, frame, operand, { transaction: transactionOfValue(state, value), isHandedIn: value.isUncertain });
  return null;
}

/** Skips a read whose transaction is not known. */
function pushRead(state: InterpreterState, frame: Frame, at: Range, { transaction, isHandedIn }: Joined): void {
  const line = lineAt(state, frame.file, at.start);
  if (!isHandedIn) frame.nodes.push({ kind: 'read', span: spanOf(frame.file, at), line, transaction });
}

function usesOutboxEvents(state: InterpreterState): boolean {
  return isCalledAnywhere(state, 'outboxEvent()') || isCalledAnywhere(state, '.outboxEvent');
}
