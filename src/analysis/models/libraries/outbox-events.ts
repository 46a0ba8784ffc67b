/** Evaluates the explicit form: `outboxEvent(routes)`, and the `store` and `send` of its result. */
import { isWithin, type Span } from '../../../core/place.js';
import type { CallFact } from '../../../ir/facts.js';
import type { TransactionRef } from '../../domain/effects.js';
import {
  alternatives,
  external,
  NO_TRANSACTION,
  UNKNOWN,
  type ExternalValue,
  type Value,
} from '../../domain/values.js';
import { isCalledAnywhere } from '../../interpreter/call-sites.js';
import { runInPlace } from '../../interpreter/callbacks.js';
import type { Call } from '../../interpreter/calls.js';
import { evaluate } from '../../interpreter/evaluate.js';
import { modelState } from '../../interpreter/model-state.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { collect } from '../../interpreter/steps.js';
import { spanKey, spanOf } from '../../symbols/keys.js';
import { transactionOfValue } from '../orm/request-transactions.js';
import { callRuntimeTransaction, unopenedTransactionsOf } from './runtime-transaction.js';
import { eventsOf, protectionOf, scopeCallsOf, type ScopeCall } from './scope-calls.js';

const MODULE = 'outboxify';

/** A call of `outboxEvent`. */
export interface OutboxEvent extends Pick<ScopeCall, 'stage' | 'events' | 'protection'> {
  readonly span: Span;
  readonly line: number;
  /** The name of the function that contains it. */
  readonly handler: string;
  isStored: boolean;
  isSent: boolean;
  /** A call of `transaction` around its `store` that is given no database. */
  unopened?: { readonly span: Span; readonly line: number } | undefined;
}

/** The calls of `outboxEvent` seen so far, keyed by span. */
export const outboxEventsOf = modelState(() => new Map<string, OutboxEvent>());

export function createOutboxEvent(state: InterpreterState, frame: Frame, { fact, args }: Call): Value {
  const span = spanOf(frame.file, fact);
  const [routes = UNKNOWN, options = UNKNOWN] = args;
  const known = outboxEventsOf(state).get(spanKey(span));
  // The interpreter does not evaluate booleans.
  const [, source] = fact.args;
  const flag = source?.kind === 'object' ? source.properties.find(({ name }) => name === 'storeOnly') : undefined;
  outboxEventsOf(state).set(spanKey(span), {
    span,
    line: fact.line,
    handler: frame.home.name,
    stage: flag?.value.kind === 'boolean' && flag.value.value ? 'outbox-only' : 'dual-publish',
    events: eventsOf(routes),
    protection: protectionOf(options),
    isStored: known?.isStored ?? false,
    isSent: known?.isSent ?? false,
    unopened: known?.unopened,
  });
  return external(MODULE, 'OutboxEvent', { token: spanKey(span) });
}

/** Evaluates `outboxEvent` and `transaction` in a patch by hand that has no imports yet. Such an event has no route. */
export function callUnimported(state: InterpreterState, frame: Frame, fact: CallFact): Value | null {
  const name = fact.callee.kind === 'name' ? fact.callee.name : '';
  const isOfForm = name === 'outboxEvent' || (name === 'transaction' && [2, 3].includes(fact.args.length));
  if (!isOfForm || isDeclared(state, frame, name) || !isCalledAnywhere(state, 'outboxEvent()')) return null;
  const call = { fact, args: fact.args.map((arg) => evaluate(state, frame, arg)), receiver: null, method: null };
  if (name === 'transaction') return callRuntimeTransaction(state, frame, call);
  return createOutboxEvent(state, frame, { ...call, args: [UNKNOWN, ...call.args.slice(1)] });
}

function isDeclared({ program }: InterpreterState, frame: Frame, name: string): boolean {
  for (let scope: Frame['scope'] | null = frame.scope; scope !== null; scope = scope.parent)
    if (scope.names.has(name)) return true;
  return program.lookup(frame.file, name) !== null;
}

/** Evaluates a method of an event. Returns null for any other receiver. */
export function callOutboxEvent(
  state: InterpreterState,
  frame: Frame,
  { module, token }: ExternalValue,
  call: Call,
): Value | null {
  const event = module === MODULE ? outboxEventsOf(state).get(token ?? '') : undefined;
  if (event === undefined) return null;
  if (call.method === 'store') pushStore(state, frame, event, call);
  if (call.method === 'send') {
    event.isSent = true;
    frame.nodes.push({
      kind: 'event-send',
      event: event.span,
      span: spanOf(frame.file, call.fact),
      line: call.fact.line,
    });
  }
  return UNKNOWN;
}

function pushStore(state: InterpreterState, frame: Frame, event: OutboxEvent, call: Call): void {
  const [handle = UNKNOWN, publisher = UNKNOWN] = call.args;
  const { line, awaited } = call.fact;
  const span = spanOf(frame.file, call.fact);
  const body = collect(frame, () => {
    for (const fn of alternatives(publisher)) if (fn.kind === 'function') runInPlace(state, frame, fn, call, []);
  });
  const transaction = findTransaction(state, handle);
  frame.nodes.push({
    kind: 'event-store',
    span,
    line,
    awaited,
    event: event.span,
    home: frame.home,
    transaction,
    body,
  });
  event.isStored = true;
  event.unopened ??= unopenedTransactionsOf(state).find((each) => isWithin(span, each.span));
  // A `store` captures the messages of its publisher, as a scope does.
  const { stage, events } = event;
  scopeCallsOf(state).scopes.set(spanKey(span), { span, line, stage, events, handsOverExit: false });
}

function findTransaction(state: InterpreterState, handle: Value): TransactionRef | 'unknown' {
  const all = alternatives(handle).map((each): TransactionRef | 'unknown' => {
    if (each.kind === 'undefined') return NO_TRANSACTION;
    if (each.kind === 'instance') return each.transaction;
    if (each.kind !== 'external') return 'unknown';
    const own = transactionOfValue(state, each);
    return own.kind === 'none' && each.isUncertain ? 'unknown' : own;
  });
  const open = all.find((each) => each !== 'unknown' && each.kind !== 'none');
  return open ?? (all.includes('unknown') ? 'unknown' : NO_TRANSACTION);
}
