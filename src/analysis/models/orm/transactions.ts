import type { ExternalName, TransactionMatcher } from '../../../adapters/adapter.js';
import type { Node, Transaction, TransactionRef } from '../../domain/effects.js';
import { changesRows, transactionControl, writesFirst } from '../../../sql/statements.js';
import {
  alternatives,
  externalOf,
  OF_THE_LANGUAGE,
  UNKNOWN,
  type ExternalValue,
  type FunctionValue,
  type Value,
} from '../../domain/values.js';
import { allTexts, textOf } from '../../interpreter/arguments.js';
import { isCalledAnywhere } from '../../interpreter/call-sites.js';
import { runInPlace } from '../../interpreter/callbacks.js';
import type { Call } from '../../interpreter/calls.js';
import { externalBase } from '../../interpreter/class-hierarchy.js';
import { handOver } from '../../interpreter/closures.js';
import { pushWithAwaitState } from '../../interpreter/push-calls.js';
import { transactionAt, type Frame, type InterpreterState } from '../../interpreter/state.js';
import { collect } from '../../interpreter/steps.js';
import { joinedTransaction } from '../../interpreter/transaction-handles.js';
import { spanOf } from '../../symbols/keys.js';
import { noteBatch } from './batches.js';
import { withPropagation } from './propagation.js';
import { transactionOfValue } from './request-transactions.js';
import { flushedAtCommit, withFinalFlush } from './unit-of-work.js';
import { pushWrite } from './writes.js';

/** Evaluates a call that opens, commits or rolls back a transaction, or runs a callback inside it or after its commit. */
export function callTransaction(
  state: InterpreterState,
  frame: Frame,
  matcher: TransactionMatcher,
  receiver: ExternalValue,
  call: Call,
): Value {
  const span = spanOf(frame.file, call.fact);
  const functions = call.args.flatMap(alternatives).filter((arg): arg is FunctionValue => arg.kind === 'function');
  // In `executionPromise.then(notify, ignore)`, the second callback runs only if there was no commit.
  const callback = matcher.style === 'after-commit' ? functions[0] : functions.at(-1);
  // `call.batch` holds the effects of evaluating the arguments. Without a callback, they run inside the transaction: `$transaction([…])`.
  if (call.batch !== undefined && callback !== undefined) frame.nodes.push(...call.batch);
  const run = (values: readonly Value[]): Value =>
    callback === undefined ? UNKNOWN : runInPlace(state, frame, callback, call, values);
  // `db.transaction(fn)` returns a function that runs `fn` in a transaction.
  if (matcher.style === 'wrapper')
    return callback === undefined
      ? UNKNOWN
      : { ...callback, within: transactionAt(state, { style: 'ambient', span, function: frame.home.name }, null) };
  if (matcher.style === 'after-commit') {
    if (matcher.event !== undefined && textOf(call, [0]) !== matcher.event) {
      handOver(state, call.args); // a listener for another event, such as a rollback, is its own entry point
      return receiver;
    }
    const body = collect(frame, () => run([]));
    frame.nodes.push({ kind: 'deferred', body, transaction: receiver.transaction });
    return UNKNOWN;
  }
  // `runner.commitTransaction()`, or `client.query('COMMIT')`.
  if (matcher.style === 'imperative' || matcher.style === 'statement') {
    const kind = controlOf(matcher, call) ?? 'rollback';
    // The fallback for a receiver without a transaction. The empty span marks one whose origin is unknown.
    const fallback = transactionAt(
      state,
      { style: 'query-runner', span: { file: frame.file, start: 0, end: 0 }, function: frame.home.name },
      null,
    );
    const current = transactionOfValue(state, receiver);
    if (kind === 'commit' && matcher.style === 'imperative')
      frame.nodes.push(
        ...flushedAtCommit(frame.nodes, call, matcher, { span, line: call.fact.line, transaction: current }),
      );
    const control: Node = {
      kind,
      transaction: 'transaction' in current ? current.transaction : fallback,
      span,
      line: call.fact.line,
    };
    const texts = matcher.style === 'statement' ? allTexts(call, matcher.sql) : [];
    const writes = texts.some(changesRows) ? writesOf(state, frame, receiver, call) : [];
    frame.nodes.push(...(texts.some(writesFirst) ? [...writes, control] : [control, ...writes]));
    run([]);
    return OF_THE_LANGUAGE; // an unknown value whose methods have no effects
  }
  if (matcher.style === 'decorator') return UNKNOWN;
  if (matcher.style === 'session') return runInSession(state, frame, receiver, call, () => run([receiver]));
  if (matcher.style === 'callback' && matcher.opens === true && callback === undefined)
    return openHandle(state, frame, matcher.handle, receiver, call);
  // The remaining styles run a callback in a transaction: passed as a handle (`callback`), or ambient (in the async context).
  const outer = enclosingTransaction(matcher, receiver, call);
  const site = {
    style: matcher.style === 'callback' ? ('callback' as const) : ('ambient' as const),
    span,
    function: frame.home.name,
  };
  const transaction = outer ?? transactionAt(state, site, null);
  const ref: TransactionRef = matcher.style === 'callback' ? { kind: 'handle', transaction } : { kind: 'ambient' };
  let value: Value = UNKNOWN;
  const readsBefore = frame.reads;
  frame.reads = false;
  const work = collect(frame, () => {
    if (callback === undefined) frame.nodes.push(...(call.batch ?? []));
    const models = matcher.style === 'callback' && matcher.bindsModels === true ? bindModels(state, call, ref) : [];
    value = run(matcher.handle === undefined ? [] : [...models, externalOf(matcher.handle, { transaction: ref })]);
  });
  const body = withFinalFlush(work, frame.reads, matcher, { span, line: call.fact.line });
  frame.reads ||= readsBefore;
  const isBatch = callback === undefined && call.batch !== undefined;
  if (outer !== null)
    frame.nodes.push(...body); // a savepoint commits nothing by itself
  else if (matcher.style === 'callback')
    pushWithAwaitState(frame, call.fact, {
      kind: 'scope',
      transaction,
      ambient: isBatch || isAmbient(state, matcher) ? 'all' : 'no',
      body: isBatch ? noteBatch(frame, call.args[0] ?? UNKNOWN, body) : body,
      line: call.fact.line,
    });
  else
    for (const node of withPropagation(
      { kind: 'scope', transaction, ambient: matcher.joins, body, line: call.fact.line },
      call.args,
    ))
      pushWithAwaitState(frame, call.fact, node);
  return isBatch ? (call.args[0] ?? UNKNOWN) : value;
}

/** Returns the write of SQL that also opens or ends a transaction, without the effects of the call's callbacks. */
function writesOf(state: InterpreterState, frame: Frame, receiver: ExternalValue, call: Call): readonly Node[] {
  const { matcher, adapter = '' } =
    state.catalog.effect(`${receiver.module}:${receiver.type}`, call.method as string) ?? {};
  const withoutCallbacks: Call = {
    ...call,
    args: call.args.filter(({ kind }) => kind !== 'function'),
    fact: { ...call.fact, awaited: true, kept: null },
  };
  return matcher === undefined || 'bus' in matcher
    ? []
    : collect(frame, () => pushWrite(state, frame, matcher, adapter, receiver, withoutCallbacks));
}

/** Evaluates `session.withTransaction(async () => { … })`. Only calls that pass the session join the transaction. */
function runInSession(
  state: InterpreterState,
  frame: Frame,
  { transaction: ref }: ExternalValue,
  call: Call,
  run: () => Value,
): Value {
  const transaction =
    'transaction' in ref
      ? ref.transaction
      : transactionAt(
          state,
          { style: 'callback', span: spanOf(frame.file, call.fact), function: frame.home.name },
          null,
        );
  let value: Value = UNKNOWN;
  const body = collect(frame, () => {
    value = run();
  });
  pushWithAwaitState(frame, call.fact, {
    kind: 'scope',
    transaction,
    ambient: 'no',
    body,
    line: call.fact.line,
    span: spanOf(frame.file, call.fact),
  });
  return value;
}

/** Returns whether a call opens, commits or rolls back a transaction, or null for an ordinary statement. */
export function controlOf(
  matcher: Extract<TransactionMatcher, { style: 'imperative' | 'statement' }>,
  call: Call,
): 'open' | 'commit' | 'rollback' | null {
  if (matcher.style === 'statement') {
    const controls = allTexts(call, matcher.sql).map(transactionControl);
    // For `error ? 'ROLLBACK' : 'COMMIT'`, assume that the code that follows runs after a commit.
    return controls.find((control) => control === 'commit') ?? controls[0] ?? null;
  }
  return matcher.open === call.method ? 'open' : call.method === matcher.commit ? 'commit' : 'rollback';
}

/** Evaluates `const t = await sequelize.transaction()`, open until `t` ends it. Calling a transaction provider (method '') always returns the same one. */
function openHandle(
  state: InterpreterState,
  frame: Frame,
  handle: ExternalName,
  receiver: ExternalValue,
  call: Call,
): Value {
  const span = spanOf(frame.file, call.fact);
  const transaction =
    call.method === '' && 'transaction' in receiver.transaction
      ? receiver.transaction.transaction
      : transactionAt(state, { style: 'query-runner', span, function: frame.home.name }, null);
  frame.nodes.push({ kind: 'open', transaction, span, line: call.fact.line });
  return externalOf(handle, { transaction: { kind: 'runner', transaction } });
}

/** Whether the project enables ambient transactions, which every write joins without being passed a handle. */
function isAmbient(
  state: InterpreterState,
  { on, ambientBy }: Extract<TransactionMatcher, { style: 'callback' }>,
): boolean {
  return ambientBy !== undefined && on.some((type) => isCalledAnywhere(state, `${type}.${ambientBy}`));
}

/** Returns the enclosing transaction if the new one is a savepoint, else null. */
function enclosingTransaction(matcher: TransactionMatcher, receiver: ExternalValue, call: Call): Transaction | null {
  const joined =
    matcher.style === 'callback' && matcher.joins !== undefined
      ? joinedTransaction(call, matcher.joins)?.transaction
      : undefined;
  const ref = joined ?? receiver.transaction;
  return ref.kind === 'handle' ? ref.transaction : null;
}

/** Returns what `transaction(Order, Item, (Order, Item, trx) => …)` passes before its handle. Empty for `transaction(knex, work)`. */
function bindModels(state: InterpreterState, { args }: Call, transaction: TransactionRef): readonly Value[] {
  const given = args.slice(0, -1);
  const models = given.map((arg): Value => {
    const model = arg.kind === 'class' ? externalBase(state, arg.ref) : arg;
    const isModel =
      model?.kind === 'external' && state.catalog.type(`${model.module}:${model.type}`)?.isEntity === true;
    return isModel ? { ...model, transaction } : UNKNOWN;
  });
  return given.length > 1 || models.some(({ kind }) => kind === 'external') ? models : [];
}
