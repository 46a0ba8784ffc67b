/** Simulates one request (a "visit"), so that a middleware can read the values that the route set on `req` or `res`. */
import type { Range } from '../../../ir/facts.js';
import { UNKNOWN, type ExternalValue, type Value } from '../../domain/values.js';
import { textOf } from '../../interpreter/arguments.js';
import { runCallbacks } from '../../interpreter/callbacks.js';
import type { Call } from '../../interpreter/calls.js';
import { isCaught } from '../../interpreter/definitions.js';
import { lineAt, type Frame, type InterpreterState } from '../../interpreter/state.js';
import { spanOf } from '../../symbols/keys.js';
import { middlewareState, type At } from './middlewares.js';

/** A route's assignment to a request object: `res.locals.event = …`. */
export interface RequestAssignment extends At {
  /** The object's type and the property's name, as `type.name`. */
  readonly slot: string;
  readonly value: Value;
}

/** One run of a route or a middleware, with a request of its own. */
export interface Visit {
  /** The values that the route set, by slot. */
  readonly left?: ReadonlyMap<string, Value>;
  /** The route has finished, so `assigned` is visible. */
  isAfterRoute?: boolean;
  /** Response events, such as `finish`, whose listeners run after the route. */
  readonly endEvents?: readonly string[];
  readonly onNext?: () => void;
  readonly onAssign?: (frame: Frame, assigned: RequestAssignment) => void;
}

/** `next` is modelled as a method of the request with this name, so that its calls reach `callInVisit`. */
const NEXT = '(next)';

/** Returns the request objects and `next`. A unique token on the objects keeps memoized runs apart. */
export function toArguments(state: InterpreterState, frameworkArgs: readonly Value[], visit: Visit): readonly Value[] {
  const { visits } = middlewareState(state);
  const token = `request ${visits.size}`;
  visits.set(token, visit);
  const objects = frameworkArgs.flatMap((value) => (value.kind === 'external' ? [{ ...value, token }] : []));
  return objects[0] === undefined ? [] : [...objects, { kind: 'method', object: objects[0], name: NEXT }];
}

function visitOf(state: InterpreterState, { token }: ExternalValue): Visit | undefined {
  const middlewares = middlewareState(state);
  return token === null ? undefined : middlewares.visits.get(token);
}

/** Returns a property that the route set on a request object, if the reading code runs after the route. */
export function findRequestProperty(state: InterpreterState, object: ExternalValue, name: string): Value | undefined {
  const visit = visitOf(state, object);
  return visit?.isAfterRoute === true ? visit.left?.get(`${object.type}.${name}`) : undefined;
}

/** Records an assignment to a request object. Skips those in a `catch`, which describe a failure, and empty arrays, which are tracked where they are filled. */
export function recordRequestProperty(
  state: InterpreterState,
  frame: Frame,
  {
    object,
    name,
    value,
    at,
  }: { readonly object: ExternalValue; readonly name: string; readonly value: Value; readonly at: Range },
): void {
  const onLeft = visitOf(state, object)?.onAssign;
  if (
    onLeft === undefined ||
    value.kind === 'undefined' ||
    (value.kind === 'array' && value.items.length === 0) ||
    isCaught(frame.scope)
  )
    return;
  onLeft(frame, {
    slot: `${object.type}.${name}`,
    value,
    span: spanOf(frame.file, at),
    line: lineAt(state, frame.file, at.start),
  });
}

/** Evaluates a call on a tracked request object. Returns null if it needs no special handling. */
export function callInVisit(
  state: InterpreterState,
  frame: Frame,
  { receiver, call }: { readonly receiver: ExternalValue; readonly call: Call },
): Value | null {
  const visit = visitOf(state, receiver);
  if (visit === undefined) return null;
  const [method, name, shape] = [
    call.method ?? '',
    textOf(call, [0]),
    state.catalog.type(`${receiver.module}:${receiver.type}`),
  ];
  if (method === NEXT) {
    if (call.args.length === 0) visit.onNext?.();
    return UNKNOWN;
  }
  if (name === null) return null;
  if (shape?.endsWith !== undefined && visit.endEvents?.includes(name) === true) {
    visit.isAfterRoute = true;
    runCallbacks(state, { ...frame, registers: false }, call, []);
    visit.isAfterRoute = false;
    return receiver;
  }
  // Setters and getters such as `c.set('event', value)` and `c.get('event')` count as property accesses.
  if (shape?.puts?.[method] !== undefined)
    recordRequestProperty(state, frame, { object: receiver, name, value: call.args[1] ?? UNKNOWN, at: call.fact });
  return shape?.finds?.includes(method) === true ? (findRequestProperty(state, receiver, name) ?? null) : null;
}
