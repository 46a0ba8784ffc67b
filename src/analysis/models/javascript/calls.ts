/** Evaluates JavaScript's built-in calls and all unresolved ones. `isOf(call, 'JSON')` tests the name of the receiver. */
import { harmless } from '../../../adapters/harmless.js';
import { hasKind, kindsIn, type Node } from '../../domain/effects.js';
import { listOf, putInto } from '../../domain/lists.js';
import { madeOfText } from '../../domain/strings.js';
import {
  alternatives,
  externalOf,
  NO_TRANSACTION,
  NOTHING,
  orElse,
  union,
  UNKNOWN,
  type Value,
} from '../../domain/values.js';
import {
  AFTER_COMMIT_LIST,
  AFTER_COMMIT_METHOD,
  CONTAINER_METHOD,
  QUERY_CONDITION_METHOD,
  ROW_RETURNING_METHOD,
} from '../../heuristics/unknown-calls.js';
import { splitCallback } from '../../interpreter/argument-lists.js';
import {
  wrapAtTopLevel,
  ADDS_OR_REMOVES_LISTENER,
  isLoop,
  runAtEnd,
  runCallbacks,
} from '../../interpreter/callbacks.js';
import { callThrough, type Call } from '../../interpreter/calls.js';
import { handOver, noteStoredCallbacks } from '../../interpreter/closures.js';
import {
  callCollection,
  flattened,
  itemsOf,
  assignMembers,
  spreadable,
  valuesOf,
} from '../../interpreter/collections.js';
import { readDecoratorMetadata } from '../../interpreter/decorator-metadata.js';
import { noteDecoration } from '../../interpreter/extensions.js';
import { runLoaded } from '../../interpreter/folders.js';
import { isListOnHandle, markHandleCallbacks, setHandleProperty } from '../../interpreter/handle-properties.js';
import { timerArguments, isInterval, hasReceiver, isTimer, promiseValue } from '../../interpreter/language-calls.js';
import { readAt, roundsOver, rowsOf } from '../../interpreter/loops.js';
import { noteStoredHandle } from '../../interpreter/stored-handles.js';
import { assignHandles, fieldsAmong } from '../../interpreter/own-handles.js';
import { resolveLater } from '../../interpreter/promises.js';
import { pushWithAwaitState, pushRisk } from '../../interpreter/push-calls.js';
import { closesResponse, END_EVENTS } from '../../interpreter/registrations.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { collect } from '../../interpreter/steps.js';
import { typeValue } from '../../interpreter/typing.js';
import { pushUnreadValue } from '../../interpreter/unread-calls.js';
import { MODULE } from '../../symbols/keys.js';
import { noteTimed, pushDeferredPublish } from '../bus/deferred-publishes.js';
import { noteRelayed } from '../bus/relays.js';
import { hasTrailingCallback, noteDoubt, noteUnseenMethod } from '../libraries/guesses.js';
import { followStream } from '../libraries/streams.js';
import { failureOf } from '../orm/writes.js';
import { callReflection } from './reflection.js';
import { isSeparateTask } from './timers.js';

/** Whether an unknown value comes from a package without an adapter. `foreign` is that package's name, or '' for a built-in. */
function isOfPackage(value: Value): boolean {
  return value.kind === 'unknown' && (value.foreign ?? '') !== '';
}

/** `Reflect` methods that read decorator metadata. */
const METADATA = /^(?:get|has)(?:Own)?Metadata$/;

/** Evaluates a call whose callee is unresolved, and returns its result. Callbacks still run. `object` is the receiver, or else the callee. */
export function callUnknown(state: InterpreterState, frame: Frame, object: Value, call: Call): Value {
  const method = call.method ?? '';
  if (addsAfterCommit(state, object, call)) return runAfterCommit(state, frame, call);
  if (object.kind === 'array' && (method === 'push' || method === 'unshift' || method === 'add')) {
    pushDeferredPublish(state, frame, object, call);
    noteStoredCallbacks(state, call.args);
    putInto(state.lists, object, markHandleCallbacks(object, call.args));
    return UNKNOWN;
  }
  // The collection is certainly missing or empty, so the callback of `forEach` or `map` never runs.
  if (object === NOTHING && isLoop(method)) return UNKNOWN;
  if (followStream(state, frame, call)) return UNKNOWN;
  if (isTimer(call)) noteTimed(state, frame, call);
  // `on('message', fn)` and `setInterval(fn)` do not run `fn` now: it escapes, and is analysed as its own entry point.
  if ((ADDS_OR_REMOVES_LISTENER.test(method) && !isEndListener(call)) || isInterval(call)) {
    handOver(state, call.args);
    resolveLater(state, frame, call);
    return UNKNOWN;
  }
  if (isEndListener(call) && (hasReceiver(call, 'res') || hasReceiver(call, 'response'))) {
    runAtEnd(state, frame, call);
    return UNKNOWN;
  }
  if (method === 'exit' && hasReceiver(call, 'process')) {
    // Treated as a return, so the caller continues: a timer may run this function much later.
    frame.nodes.push({ kind: 'exit', by: 'return' });
    return UNKNOWN;
  }
  const builtIn = callBuiltIn(state, frame, object, call);
  if (builtIn !== null) return builtIn;
  if (method === 'assign' && hasReceiver(call, 'Object') && object.kind === 'unknown')
    return callObjectAssign(state, frame, call);
  const inferred = object.kind === 'unknown' ? inferFactoryResult(state, frame, call) : null;
  if (inferred !== null) return inferred;
  if (object.kind === 'unknown' || object.kind === 'object') noteDecoration(state, frame.file, call);
  // `new Observable((subscriber) => { … subscriber.next(row); })` relays the rows of a table to its subscribers.
  if (object.kind === 'unknown' && method === 'next') noteRelayed(state, call.args);
  const guessed = collect(frame, () => {
    if (object.kind === 'unknown' && object.foreign !== '') noteDoubt(state, frame, call, object.foreign ?? null);
    else if (object.kind === 'object' || object.kind === 'instance') noteUnseenMethod(state, frame, call);
  });
  const [write] = guessed;
  if (write?.kind === 'write' && hasTrailingCallback(call)) {
    // The callback runs after the write completes.
    pushWithAwaitState(frame, call.fact, {
      kind: 'chain',
      first: guessed,
      fulfilled: collect(frame, () => runCallbacks(state, frame, call, [failureOf(write)])),
      rejected: null,
    });
    return UNKNOWN;
  }
  frame.nodes.push(...guessed);
  pushRisk(state, frame, call);
  if (isLoop(method) && call.args[0]?.kind === 'symbol') pushUnreadValue(state, frame, { call, value: call.args[0] });
  if (isLoop(method) && call.args.some((arg) => arg.kind === 'function'))
    return runOverItems(state, frame, valuesOf(object), call);
  if (hasReceiver(call, 'Promise'))
    return method === 'try' ? runCallbacks(state, frame, call, call.args.slice(1)) : promiseValue(call);
  if ((hasReceiver(call, 'JSON') && method === 'stringify') || (hasReceiver(call, 'Buffer') && method === 'from')) {
    // A serialized event keeps its identity.
    return alternatives(call.args[0] ?? UNKNOWN).find((value) => value.kind === 'event') ?? UNKNOWN;
  }
  if (hasReceiver(call, 'console') || method === 'isArray') return UNKNOWN; // they look at a function, and don't call it
  if (AFTER_COMMIT_METHOD.test(method)) return runAfterCommit(state, frame, call);
  if (frame.ref.name !== MODULE && isSeparateTask(state, call)) {
    frame.nodes.push({
      kind: 'inline',
      isApart: true,
      body: collect(frame, () => runCallbacks(state, frame, call, [])),
    });
    return UNKNOWN;
  }
  if (frame.ref.name !== MODULE && isTimer(call)) {
    // The code goes on before the callback has run, so its writes are at most started.
    const body = collect(frame, () => runCallbacks(state, frame, call, timerArguments(call)));
    if (body.length > 0) frame.nodes.push({ kind: 'unawaited', body, until: null });
    return UNKNOWN;
  }
  const result = frame.ref.name === MODULE ? wrapAtTopLevel(state, call, object) : runCallbacks(state, frame, call, []);
  const service = CONTAINER_METHOD.test(method) ? serviceFromTypeArgument(state, frame.file, call) : UNKNOWN;
  if (service.kind !== 'unknown') return service;
  // A package that neither writes nor publishes returns values that do neither: `socket.broadcast.to(room).emit(…)`. A query keeps its store: `db.from('orders').where(…).update(…)`.
  return object.kind === 'unknown' &&
    (harmless[object.foreign ?? ''] === 'neither' ||
      QUERY_CONDITION_METHOD.test(method) ||
      (isOfPackage(object) && ROW_RETURNING_METHOD.test(method)))
    ? orElse(result, object)
    : result;
}

/** True for `scope.afterCommit.push(callback)`, unless the code that runs the list is followed itself. */
function addsAfterCommit({ lists }: InterpreterState, list: Value, { method, receiver, args }: Call): boolean {
  if (method !== 'push' || args[0]?.kind !== 'function' || receiver?.kind !== 'member') return false;
  const isFollowed = list.kind === 'array' && (listOf(lists, list) !== undefined || isListOnHandle(list));
  return !isFollowed && AFTER_COMMIT_LIST.test(receiver.name);
}

function runAfterCommit(state: InterpreterState, frame: Frame, call: Call): Value {
  const body = collect(frame, () => runCallbacks(state, frame, call, []));
  frame.nodes.push({ kind: 'deferred', body, transaction: NO_TRANSACTION });
  return UNKNOWN;
}

/** Evaluates `Object.assign`. */
function callObjectAssign(state: InterpreterState, frame: Frame, { args, fact }: Call): Value {
  const object = assignMembers(args.map((arg) => spreadable(state, arg)));
  for (const field of fieldsAmong(args)) setHandleProperty(state, object, field);
  for (const source of args.slice(1)) noteStoredHandle(state, source);
  return object.kind === 'instance'
    ? assignHandles(state, frame, { object, written: fact.args[0] ?? null }, fieldsAmong(args))
    : object;
}

/** Evaluates a built-in that reads or builds data. Returns null for any other call. */
function callBuiltIn(state: InterpreterState, frame: Frame, object: Value, call: Call): Value | null {
  const method = call.method ?? '';
  if (method === 'apply' && hasReceiver(call, 'Reflect')) return callReflectApply(state, frame, call);
  const metadata =
    METADATA.test(method) && hasReceiver(call, 'Reflect') ? readDecoratorMetadata(state, frame, 'any', call) : null;
  if (metadata !== null) return metadata;
  if (/^from(?:Async)?$/.test(method) && hasReceiver(call, 'Array') && call.args[1]?.kind === 'function')
    return runOverItems(state, frame, itemsOf(call.args[0] ?? UNKNOWN), {
      ...call,
      method: 'map',
      args: [call.args[1]],
      receiver: call.fact.args[0] ?? null,
    });
  // `Layer.succeed(Orders, Orders.of({ place }))`
  if (method === 'of' && object.kind === 'class' && call.args.length === 1) return call.args[0] ?? UNKNOWN;
  if (method === 'raw' && call.fact.tagged && hasReceiver(call, 'String')) return call.args[0] ?? UNKNOWN;
  return (
    madeOfText(object, method, call.args) ??
    callReflection(state, frame, call) ??
    splitCallback(frame, object, call) ??
    callCollection(state, object, call)
  );
}

/** Returns the service that a type argument names: `container.get<EntityManager>('manager')`. Plain data types are ignored. */
function serviceFromTypeArgument(
  state: InterpreterState,
  file: string,
  {
    fact: {
      typeArgs: [type, ...others],
    },
  }: Call,
): Value {
  const asked = type === undefined || others.length > 0 ? UNKNOWN : typeValue(state, file, type);
  return asked.kind === 'external' || asked.kind === 'instance' || asked.kind === 'union' ? asked : UNKNOWN;
}

/** Whether a call registers a listener for an end event, which runs once, after the current code. */
function isEndListener({ args: [event], fact }: Call): boolean {
  return event?.kind === 'string' && (END_EVENTS.has(event.value) || closesResponse(fact.callee, event.value));
}

/** Evaluates `Reflect.apply(fn, self, args)` as `fn.apply(self, args)`. */
function callReflectApply(state: InterpreterState, frame: Frame, call: Call): Value {
  const [fn = UNKNOWN, ...args] = call.args;
  const inner: Call = { ...call, args, fact: { ...call.fact, args: call.fact.args.slice(1) }, method: 'apply' };
  return union(
    ...alternatives(fn).map((each) =>
      each.kind === 'function' || each.kind === 'method' ? callThrough(state, frame, each, inner).value : UNKNOWN,
    ),
  );
}

/** Infers an unknown function's result from its arguments: `require('./order')(sequelize, DataTypes)` is a model. Else null. */
function inferFactoryResult(state: InterpreterState, frame: Frame, call: Call): Value | null {
  const [source, helpers] = call.args;
  const { callee } = call.fact;
  const loaded =
    callee.kind === 'call' && callee.callee.kind === 'name' && callee.callee.name === 'require'
      ? callee.args[0]
      : undefined;
  const isFactory =
    helpers === undefined
      ? loaded !== undefined
      : helpers.kind === 'symbol' && source?.kind === 'external' && helpers.module === source.module;
  const makes =
    source?.kind === 'external' && isFactory ? state.catalog.type(`${source.module}:${source.type}`)?.makes : undefined;
  if (makes === undefined) return null;
  if (loaded !== undefined) runLoaded(state, frame, loaded, call.args);
  return externalOf(makes);
}

/** Runs the callback of `map`, `forEach`, `reduce` or the like over the items, adds its effects as a loop, and returns the method's result. */
function runOverItems(state: InterpreterState, frame: Frame, object: Value, call: Call): Value {
  if (object.kind === 'array') state.budget -= object.items.length;
  const [callback] = call.args;
  const rounds = roundsOver(
    object,
    callback?.kind === 'function' ? state.program.functionFact(callback.file, callback.id).body : [],
  );
  if (rounds.length === 0) return object;
  const isFold = call.method === 'reduce' || call.method === 'reduceRight';
  const results: Value[] = [];
  const body = collect(frame, () => {
    for (const item of rounds)
      results.push(runCallbacks(state, frame, call, isFold ? [call.args[1] ?? UNKNOWN, item] : [item]));
  });
  const result = union(...results);
  const loop: Node = { kind: 'loop', body, rows: rowsOf(object), ...readAt(frame, call.receiver), hasItems: true };
  // `forEach` does not wait for the `store` of an outbox event.
  const dropsStore = call.method === 'forEach' && hasKind(kindsIn(body), 'event');
  if (body.length > 0) frame.nodes.push(dropsStore ? { kind: 'unawaited', body: [loop], until: null } : loop);
  // Pairs, `names.map((name) => [name, load(name)])`, are kept apart.
  if (call.method === 'flatMap') return flattened(results);
  if (call.method === 'map')
    return { kind: 'array', items: results.every(({ kind }) => kind === 'array') ? results : [result] };
  if (isFold) return result.kind === 'unknown' ? object : result;
  return call.method === 'find' || call.method === 'findLast' ? union(...rounds) : object;
}
