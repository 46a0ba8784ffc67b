import type { Span } from '../../core/place.js';
import { runInPlace } from '../run/callbacks.js';
import type { Call } from '../run/calls.js';
import { spanKey, spanOf, type Frame, type Machine } from '../run/machine.js';
import { alternatives, UNKNOWN, union, type Value } from '../values/values.js';

/** The functions of the generated scope. The interpreter sees through them and records where they are called. */
export type ScopeFunction = 'with-outbox' | 'enlist' | 'capture' | 'capture-call' | 'wait-for' | 'after-commit';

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
  readonly enlisted: Map<string, Span>;
  /** Calls of `capture` and `captureCall`. */
  readonly captured: Map<string, Span>;
}

export function noScopeCalls(): ScopeCalls {
  return { scopes: new Map(), enlisted: new Map(), captured: new Map() };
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
    case 'enlist':
      enlisted.set(spanKey(span), span);
      return first;
    case 'capture':
      captured.set(spanKey(span), span);
      return second;
    case 'capture-call':
      captured.set(spanKey(span), span);
      return run(third, itemsOf(fieldOf(second, 'args')));
    case 'wait-for':
      return first;
    case 'after-commit':
      return run(first, []);
  }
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
