import { isWithin, type Span } from '../../core/place.js';
import type { Expression } from '../facts.js';
import { runInPlace } from '../run/callbacks.js';
import type { Call } from '../run/calls.js';
import { spanKey, spanOf, type Frame, type Machine } from '../run/machine.js';
import { alternatives, UNKNOWN, union, type Value } from '../values/values.js';

/** The functions of the generated scope. The interpreter sees through them and records where they are called. */
export type ScopeFunction =
  'with-outbox' | 'with-inbox' | 'enlist' | 'capture' | 'capture-call' | 'wait-for' | 'after-commit';

/** A call of `withOutbox`. */
export interface ScopeCall {
  readonly span: Span;
  readonly line: number;
  /** Null if it is computed. */
  readonly stage: string | null;
  readonly events: readonly { readonly type: string | null; readonly transport: string | null }[];
}

export interface ScopeCalls {
  readonly scopes: Map<string, ScopeCall>;
  /** Calls of `withInbox`. */
  readonly inboxes: Map<string, Span>;
  readonly enlisted: Map<string, Span>;
  /** Calls of `capture` and `captureCall`. */
  readonly captured: Map<string, Span>;
  /** The `captureCall` whose block is running, with the expressions in its `args`. */
  sending: { readonly span: Span; readonly args: readonly Expression[] } | null;
}

export function noScopeCalls(): ScopeCalls {
  return { scopes: new Map(), inboxes: new Map(), enlisted: new Map(), captured: new Map(), sending: null };
}

export function callScopeFunction(machine: Machine, frame: Frame, kind: ScopeFunction, call: Call): Value {
  const span = spanOf(frame.file, call.fact);
  const { scopes, enlisted, captured } = machine.scopeCalls;
  const [first = UNKNOWN, second = UNKNOWN, third = UNKNOWN] = call.args;
  const run = (callback: Value, values: readonly Value[]): Value =>
    union(
      ...alternatives(callback).map((fn) =>
        fn.kind === 'function' ? runInPlace(machine, frame, fn, call, values) : UNKNOWN,
      ),
    );
  switch (kind) {
    case 'with-outbox': {
      const events = itemsOf(fieldOf(first, 'events')).map((route) => ({
        type: textOf(fieldOf(route, 'type')),
        transport: textOf(fieldOf(route, 'transport')),
      }));
      scopes.set(spanKey(span), { span, line: call.fact.line, stage: textOf(fieldOf(first, 'stage')), events });
      return run(second, []);
    }
    case 'with-inbox':
      machine.scopeCalls.inboxes.set(spanKey(span), span);
      return run(second, []);
    case 'enlist':
      enlisted.set(spanKey(span), span);
      return first;
    case 'capture':
      captured.set(spanKey(span), span);
      return second;
    case 'capture-call': {
      captured.set(spanKey(span), span);
      const outer = machine.scopeCalls.sending;
      machine.scopeCalls.sending = { span, args: writtenArguments(call) };
      const value = run(third, itemsOf(fieldOf(second, 'args')));
      machine.scopeCalls.sending = outer;
      return value;
    }
    case 'wait-for':
      return first;
    case 'after-commit':
      return run(first, []);
  }
}

function writtenArguments({
  fact: {
    args: [, described],
  },
}: Call): readonly Expression[] {
  const list =
    described?.kind === 'object' ? described.properties.find(({ name }) => name === 'args')?.value : undefined;
  return list?.kind === 'array' ? list.items : [];
}

/** Reads `channel.publish(...args)` in the block of a `captureCall` as if the expressions of its `args` stood there. */
export function withCapturedArguments(
  machine: Machine,
  file: string,
  call: Pick<Call, 'fact' | 'args'>,
): Pick<Call, 'fact' | 'args'> {
  const { sending } = machine.scopeCalls;
  const { fact } = call;
  if (sending === null || sending.args.length !== fact.args.length || !isWithin(spanOf(file, fact), sending.span))
    return call;
  const isForwarded = fact.args.every((arg) => arg.kind === 'spread' && arg.of.kind === 'name');
  return isForwarded ? { ...call, fact: { ...fact, args: sending.args } } : call;
}

function fieldOf(value: Value, name: string): Value {
  return value.kind === 'object' ? (value.fields.get(name) ?? UNKNOWN) : UNKNOWN;
}

function itemsOf(value: Value): readonly Value[] {
  return value.kind === 'array' ? value.items : [];
}

function textOf(value: Value): string | null {
  return value.kind === 'string' ? value.value : null;
}
