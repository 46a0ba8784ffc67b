/** Evaluates calls into packages by looking them up in `state.catalog`, the adapters' descriptions. A `shape` describes one library type. */
import { harmless } from '../../../adapters/harmless.js';
import { mayBeStatement } from '../../domain/strings.js';
import { alternatives, externalOf, UNKNOWN, within, type ExternalValue, type Value } from '../../domain/values.js';
import { allTexts, textOf } from '../../interpreter/arguments.js';
import { callAsyncStorage } from '../../interpreter/async-context.js';
import {
  wrapAtTopLevel,
  ADDS_OR_REMOVES_LISTENER,
  isLoop,
  isTopLevelWrapper,
  runAtEnd,
  runCallbacks,
  runInPlace,
} from '../../interpreter/callbacks.js';
import type { Call } from '../../interpreter/calls.js';
import { handOver } from '../../interpreter/closures.js';
import { methodNames } from '../../interpreter/collections.js';
import { callMetadataReader } from '../../interpreter/decorator-metadata.js';
import { callFramework, noteDecoration } from '../../interpreter/extensions.js';
import { loadedFolder, runLoaded } from '../../interpreter/folders.js';
import { yieldValue } from '../../interpreter/members.js';
import { extended, noteClass, noteMethods, noteClientExtension, withMethods } from '../../interpreter/model-methods.js';
import { callModel } from '../../interpreter/model.js';
import { resolveLater, untilResolved } from '../../interpreter/promises.js';
import { pushRisk } from '../../interpreter/push-calls.js';
import { runnerMadeAt, withIdentity, type Frame, type InterpreterState } from '../../interpreter/state.js';
import { collect } from '../../interpreter/steps.js';
import { changeReceiver, joinedTransaction } from '../../interpreter/transaction-handles.js';
import { withTypeArgs } from '../../interpreter/typing.js';
import { foreignHandle, unknownOf } from '../../interpreter/unknown-packages.js';
import { MODULE, spanOf } from '../../symbols/keys.js';
import { holdMessages, sendHeld } from '../bus/batched-messages.js';
import { pushNamedCommands } from '../bus/named-commands.js';
import { callOwnPublisher } from '../bus/project-publishers.js';
import { pushCommands, pushPublish, pushWrapperPublish } from '../bus/publishes.js';
import { recordedEventsOf, noteEvent } from '../bus/recorded-events.js';
import { noteSubscribers } from '../bus/subscriptions.js';
import { nameEvent } from '../bus/unknown-publishers.js';
import { callContainer, taggedService } from '../injection/injection.js';
import { noteCompletion } from '../middleware/completed-jobs.js';
import { noteRouting, noteSharedPlugIn } from '../middleware/routers.js';
import { callInVisit } from '../middleware/visits.js';
import { callWrapped, toWrapped } from '../middleware/wrapped-handlers.js';
import { createdValue } from '../orm/entities.js';
import { noteHooks } from '../orm/hook-registrations.js';
import { printRead } from '../orm/queries.js';
import { callTransaction, controlOf } from '../orm/transactions.js';
import { refineReceiver, nameOfTarget, pushWrapperWrite, pushWrite } from '../orm/writes.js';
import { storesPassedToSuper } from './base-stores.js';
import { callContinuation } from './continuations.js';
import { noteDoubt } from './guesses.js';
import { invokeByPath } from './invoke-by-path.js';
import { pushStore } from './outbox-stores.js';
import { followStream, isPipeline, runStreams } from './streams.js';

/** Evaluates a method call on a library object, `pool.query(…)`: adds its effects to the frame and returns its result. */
export function callExternal(state: InterpreterState, frame: Frame, receiver: ExternalValue, call: Call): Value {
  const type = `${receiver.module}:${receiver.type}`;
  const method = call.method as string;
  if (callWrapper(state, frame, receiver.module, `${receiver.type}.${method}`, call)) return UNKNOWN;
  const hook = state.catalog.hookCall(type, method);
  if (
    hook !== undefined &&
    noteHooks(
      state,
      frame.file,
      hook,
      { args: call.args, method, at: call.fact, on: receiver },
      receiver.target ?? textOf(call, [0]),
    )
  )
    return receiver;
  const transaction = state.catalog.transaction(type, method);
  if (transaction !== undefined && (transaction.style !== 'statement' || controlOf(transaction, call) !== null))
    return callTransaction(state, frame, transaction, receiver, call);
  const store = state.catalog.outboxStore(type, method);
  if (store !== undefined) {
    pushStore(state, frame, { matcher: store, call });
    return UNKNOWN;
  }
  joinReceiver(state, frame, receiver, call);
  noteEvent(state, receiver, call);
  const service = callContainer(state, frame.file, type, call);
  if (service !== null) return service;
  const metadata = callMetadataReader(state, frame, receiver, call);
  if (metadata !== null) return metadata;
  const found =
    callInVisit(state, frame, { receiver, call }) ??
    callAsyncStorage(state, frame, receiver, call) ??
    callFramework(state, frame.file, receiver, call);
  if (found !== null) return found;
  const shape = state.catalog.type(type);
  if (shape?.printedBy?.includes(method) === true) return printRead(receiver, call);
  const subRouter =
    shape?.routing === undefined ? null : noteRouting(state, frame, { receiver, call, routing: shape.routing });
  if (subRouter !== null) return subRouter;
  if (shape?.completes !== undefined) noteCompletion(state, frame, { receiver, call });
  if (shape?.wraps !== undefined) return callWrapped(state, frame, { receiver, call, wraps: shape.wraps });
  const effect = state.catalog.effect(type, method);
  if (effect !== undefined) {
    const { matcher } = effect;
    if (matcher.commands !== undefined && !isCommandOf(state, frame, matcher.commands, receiver, call)) return UNKNOWN;
    // `em.persist(order)` only stages a change, which the next flush writes.
    if (matcher.effect === 'stage') {
      frame.reads = true;
      frame.nodes.push({
        kind: 'staged',
        span: spanOf(frame.file, call.fact),
        line: call.fact.line,
        awaited: call.fact.awaited,
        orm: effect.adapter,
      });
      return memberResult(state, frame, receiver, call);
    }
    if ('bus' in matcher) {
      const before = frame.nodes.length;
      pushPublish(state, frame, matcher, receiver, call);
      if (shape?.sentBy !== undefined) holdMessages(state, frame, call, frame.nodes.slice(before));
      callOwnPublisher(state, frame, matcher, call);
      // Run the completion callback: `send(messages, (error) => …)`.
      if (matcher.transport === 'broker') runCallbacks(state, frame, call, []);
      if (state.catalog.type(type)?.fluent === true) return receiver;
    } else return pushWrite(state, frame, matcher, effect.adapter, receiver, call);
    return UNKNOWN;
  }
  if (shape?.sentBy?.includes(method) === true) sendHeld(frame, call);
  pushNamedCommands(state, frame, receiver, call);
  const subscriber = state.catalog.subscriberCall(type, method);
  if (subscriber !== undefined && noteSubscribers(state, frame, subscriber, receiver, call)) {
    return state.catalog.type(type)?.members[`${method}()`] === undefined
      ? UNKNOWN
      : memberResult(state, frame, receiver, call);
  }
  pushRisk(state, frame, call);
  // A row belongs to no package: its methods come from the library that returned it, or were added to its model.
  if (type === 'database:Row' || receiver.isRow === true || state.catalog.type(type)?.isOpen === true)
    noteDoubt(state, frame, call, null);
  else if (state.catalog.isForeign(receiver.module)) {
    noteDecoration(state, frame.file, call);
    noteDoubt(state, frame, call, receiver.module, receiver.type, storesPassedToSuper(state, receiver));
    nameEvent(state, frame, receiver, call.fact);
  }
  return memberResult(state, frame, receiver, call);
}

/** Moves the receiver variable into the transaction that the call names. */
function joinReceiver(state: InterpreterState, frame: Frame, receiver: ExternalValue, call: Call): void {
  const shape = state.catalog.type(`${receiver.module}:${receiver.type}`);
  const methods = shape?.isQuery === true ? shape.joins : shape?.adopts;
  if (call.receiver?.kind !== 'name' || methods?.includes(call.method as string) !== true) return;
  const joined = joinedTransaction(call, null) ?? joinedTransaction(call, 'session');
  if (joined === null) return;
  changeReceiver(frame, call, (known) => within(known, joined.transaction));
}

/** Returns the result of a method that neither writes nor publishes, and runs or registers its callbacks. */
function memberResult(state: InterpreterState, frame: Frame, receiver: ExternalValue, call: Call): Value {
  const shape = state.catalog.type(`${receiver.module}:${receiver.type}`);
  const method = call.method as string;
  // `carried` is the receiver plus the table or transaction that this call names. `yields` is the adapter's return type.
  const carried = refineReceiver(state, receiver, call);
  const yields = shape?.members[`${method}()`];
  if (followStream(state, frame, call)) return carried;
  const [event] = call.args;
  if (
    frame.ref.name !== MODULE &&
    ADDS_OR_REMOVES_LISTENER.test(method) &&
    event?.kind === 'string' &&
    shape?.endsWith?.includes(event.value) === true
  )
    runAtEnd(state, frame, call);
  else if (ADDS_OR_REMOVES_LISTENER.test(method)) {
    handOver(state, call.args);
    resolveLater(state, frame, call);
  }
  // Record the methods that the project adds to a schema, model or client.
  if (shape?.collectsFrom?.includes(method) === true) noteClass(state, receiver, call.args[0]);
  for (const { call: name, into } of shape?.collectsBy ?? [])
    if (name === method) noteMethods(state, receiver, { into, args: call.args });
  if (shape?.extendsMembers?.call === method) noteClientExtension(state, shape, call.args[0]);
  // The method returns the events recorded on the receiver so far.
  if (shape?.noted?.includes(method) === true) return recordedEventsOf(state, receiver);
  if (shape?.plugsIn?.includes(method) === true) {
    const [plugIn = UNKNOWN, ...options] = call.args;
    runCallbacks(state, frame, { ...call, args: [plugIn] }, [carried, ...options]);
    return carried;
  }
  if (shape !== undefined && shape.extendedBy === method) {
    const base = yields === undefined || yields === 'this' ? carried : yieldValue(yields, carried, call.args);
    const addedMethods = call.args.flatMap((arg) => (arg.kind === 'object' ? [...arg.fields] : []));
    if (base === carried) return extended(state, { ...carried, extra: new Map(carried.extra ?? []) }, addedMethods);
    if (addedMethods.length > 0 && base.kind === 'external')
      return extended(state, withMethods(state, base, base.target, call.args), addedMethods);
  }
  if (yields === 'entity') {
    const [given = UNKNOWN] = call.args;
    return given.kind === 'array'
      ? { kind: 'array', items: [createdValue(state, frame, receiver, given.items[0] ?? UNKNOWN)] }
      : createdValue(state, frame, receiver, given);
  }
  if (yields !== undefined) {
    const yielded = yieldValue(yields, carried, call.args);
    const value =
      yielded.kind === 'external' && yielded !== receiver
        ? withMethods(state, yielded, yielded.target, call.args)
        : yielded;
    if (shape?.loads?.includes(method) === true)
      runLoaded(state, frame, call.fact.args[0], [receiver, externalPackage(receiver.module)]);
    const result =
      value.kind === 'external' && shape?.identityOf?.includes(method) === true
        ? runnerMadeAt(state, frame, value, call.fact)
        : value;
    if (shape?.becomes?.includes(method) === true) changeReceiver(frame, call, () => result);
    const sql = shape?.sqlOf?.includes(method) === true ? allTexts(call, [0]) : [];
    const withSql = sql.length > 0 && result.kind === 'external' ? { ...result, sql } : result;
    if (shape?.callbacks?.includes(method) === true) runCallbacks(state, frame, call, [UNKNOWN, withSql]);
    // `connection.exchange('orders', (exchange) => …)` passes its return value to the callback too.
    else if (shape?.gives?.[method] === yields) runCallbacks(state, frame, call, [withSql]);
    return withSql;
  }
  const handle = foreignHandle(state, receiver.module, method, true);
  if (handle !== null) return handle;
  if (shape === undefined && !ADDS_OR_REMOVES_LISTENER.test(method) && isTopLevelWrapper(frame, call))
    return wrapAtTopLevel(state, call, unknownOf(state, receiver.module));
  const given = shape?.gives?.[method];
  const result = ADDS_OR_REMOVES_LISTENER.test(method)
    ? UNKNOWN
    : runCallbacks(
        state,
        frame,
        call,
        given === undefined
          ? []
          : [
              withIdentity(
                state,
                frame,
                externalOf(given, { target: carried.target, transaction: carried.transaction }),
                call.fact,
              ),
            ],
      );
  if (shape?.fluent === true) return carried;
  return result.kind === 'unknown' ? unknownOf(state, receiver.module) : result;
}

/** Runs functions in order, including those nested in arrays and objects. */
function runAll(state: InterpreterState, frame: Frame, call: Call, given: readonly Value[], depth = 0): void {
  for (const value of given.flatMap(alternatives)) {
    if (value.kind === 'function') runInPlace(state, frame, value, call, []);
    else if (depth < 2 && value.kind === 'array') runAll(state, frame, call, value.items, depth + 1);
    else if (depth < 2 && value.kind === 'object') runAll(state, frame, call, [...value.fields.values()], depth + 1);
  }
}

function externalPackage(module: string): Value {
  return { kind: 'symbol', module, name: '*' };
}

/** Evaluates `_.find(orders, isOpen)` as `orders.find(isOpen)`. Returns null for other helpers. */
function callOverList(state: InterpreterState, frame: Frame, name: string, call: Call): Value | null {
  const [list, ...args] = call.args;
  const method = name.slice(name.lastIndexOf('.') + 1);
  if (method === 'mapValues' && list?.kind === 'object' && methodNames(list) !== null) {
    const mapped = [...list.fields].map(
      ([key, value]) =>
        [key, runCallbacks(state, frame, { ...call, args }, [value, { kind: 'string', value: key }])] as const,
    );
    return { kind: 'object', fields: new Map(mapped), id: `${frame.file}:${call.fact.start}` };
  }
  if ((list?.kind !== 'array' && list?.kind !== 'map') || !isLoop(method)) return null;
  return callModel(
    state,
    frame,
    { kind: 'unknown', object: list },
    {
      ...call,
      args,
      fact: { ...call.fact, args: call.fact.args.slice(1) },
      method,
    },
  );
}

/** Evaluates a call of a function that a package exports: adds its effects to the frame and returns its result. */
export function callSymbol(state: InterpreterState, frame: Frame, module: string, name: string, call: Call): Value {
  const folder = loadedFolder(state, frame, module, call);
  if (folder !== null) return folder;
  const qualified = `${module}:${name}`;
  if (state.catalog.isScheduler(module)) {
    handOver(state, call.args);
    return unknownOf(state, module);
  }
  if (isPipeline(qualified)) {
    runStreams(state, frame, call);
    return UNKNOWN;
  }
  const overList = state.catalog.isListHelper(module)
    ? (invokeByPath(state, frame, { name, call }) ?? callOverList(state, frame, name, call))
    : null;
  if (overList !== null) return overList;
  // `isFunction(action)` looks at its argument, and does not call it.
  if (state.catalog.isListHelper(module) && /(?:^|\.)is[A-Z]\w*$/.test(name)) return UNKNOWN;
  const isWrapper = callWrapper(state, frame, module, name, call);
  const dot = name.lastIndexOf('.');
  const transaction =
    state.catalog.transaction(`${module}:*`, name) ??
    (dot > 0 ? state.catalog.transaction(`${module}:${name.slice(0, dot)}`, name.slice(dot + 1)) : undefined);
  if (transaction !== undefined) return callTransaction(state, frame, transaction, externalOf(qualified), call);
  // The decorator keeps its factory's arguments in `extra`, keyed by index: '0', '1'.
  if (state.catalog.makesDecorator(qualified))
    return externalOf(qualified, { extra: new Map(call.args.map((arg, index) => [String(index), arg])) });
  const hook = state.catalog.hookCall(`${module}:*`, name);
  if (
    hook !== undefined &&
    noteHooks(state, frame.file, hook, { args: call.args, method: name, at: call.fact }, textOf(call, [0]))
  )
    return UNKNOWN;
  const continuation = state.catalog.continuation(qualified);
  if (continuation !== undefined) return callContinuation(state, frame, continuation, call);
  const effect = state.catalog.effect(`${module}:*`, name);
  if (effect !== undefined && 'bus' in effect.matcher) {
    pushPublish(state, frame, effect.matcher, externalOf(qualified), call);
    return UNKNOWN;
  }
  const subscriber = state.catalog.subscriberCall(`${module}:*`, name);
  const yields = state.catalog.result(qualified);
  if (yields !== undefined && state.catalog.type(yields)?.castBy === qualified && call.args[0]?.kind === 'external')
    return call.args[0];
  if (yields !== undefined && state.catalog.type(yields)?.wraps !== undefined)
    return toWrapped(state, externalOf(yields), call.args[0]);
  // A queue may be created together with its subscriber: `queue(pack, 4)`.
  const emitter =
    yields !== undefined && state.catalog.isEmitter(yields)
      ? withIdentity(state, frame, externalOf(yields), call.fact)
      : externalOf(qualified);
  const isSubscribed = subscriber !== undefined && noteSubscribers(state, frame, subscriber, emitter, call);
  const handler = state.catalog.handler(`${module}:*`, name);
  if (handler !== undefined) callFramework(state, frame.file, externalOf(`${module}:*`), { ...call, method: name });
  pushRisk(state, frame, call);
  if (!isWrapper && state.catalog.isForeign(module))
    noteDoubt(state, frame, call, module, name.slice(0, Math.max(0, name.lastIndexOf('.'))));
  // `Class.method(…)`: a static of an external class that is itself a described type, as `DataSource` in TypeORM's active record.
  if (
    yields === undefined &&
    dot > 0 &&
    state.catalog.effect(`${module}:${name.slice(0, dot)}`, name.slice(dot + 1)) !== undefined
  ) {
    return callExternal(state, frame, externalOf(`${module}:${name.slice(0, dot)}`), {
      ...call,
      method: name.slice(dot + 1),
    });
  }
  // Any package's template tag on SQL, `` sql`INSERT …` ``, evaluates to that statement, for the client that receives it.
  if (yields === undefined && call.fact.tagged && call.args[0] !== undefined && mayBeStatement(call.args[0]))
    return call.args[0];
  const returned = yields === undefined ? UNKNOWN : yieldValue(yields, null, call.args);
  // The library returns a function that it was passed, as `fp(plugIn)` does, so that function does not run here.
  const isPassedOn = (yields === 'bound' || yields?.startsWith('argument:') === true) && returned.kind === 'function';
  if (isPassedOn) handOver(state, call.args);
  if (isPassedOn) noteSharedPlugIn(state, module, returned);
  // `async.waterfall([find, save], done)` runs each function until it has called back.
  if (state.catalog.isSequencer(module) && !isSubscribed && !frame.registers) {
    frame.nodes.push(...untilResolved(collect(frame, () => runAll(state, frame, call, call.args))));
    return UNKNOWN;
  }
  if (yields === undefined && !isSubscribed && isTopLevelWrapper(frame, call))
    return wrapAtTopLevel(
      state,
      call,
      foreignHandle(state, module, name.slice(dot + 1), true) ?? unknownOf(state, module),
    );
  // The callback receives the service of a tag: `Effect.flatMap(Orders, (orders) => orders.place(order))`
  const service = call.args[0]?.kind === 'class' ? taggedService(state, frame.file, call.args[0].ref) : null;
  // Or it receives the function's result: `create(options, (error, broker) => …)`
  const value =
    isSubscribed || isPassedOn
      ? UNKNOWN
      : runCallbacks(
          state,
          frame,
          call,
          returned.kind === 'external' && returned !== call.args[0]
            ? [UNKNOWN, returned]
            : service === null
              ? []
              : [service],
        );
  if (frame.commands !== undefined) pushCommands(state, frame, frame.commands, value, call);
  // A value that such a helper reads from a project value belongs to the project: `_.get(services, 'loans')`.
  if (
    yields === undefined &&
    state.catalog.isListHelper(module) &&
    ['object', 'array', 'instance', 'namespace'].includes(call.args[0]?.kind ?? '')
  )
    return value;
  // A harmless package may return an object of the project that it is given, or an instance of such a class.
  if (
    yields === undefined &&
    module in harmless &&
    call.args.some(({ kind }) => kind === 'class' || kind === 'instance')
  )
    return value;
  if (yields === undefined)
    return value.kind === 'unknown'
      ? (foreignHandle(state, module, name.slice(dot + 1), true) ?? unknownOf(state, module))
      : value;

  if (returned.kind === 'function' && handler?.isWaited === true) return { ...returned, isWaited: true };
  return returned.kind !== 'external' || returned === call.args[0]
    ? returned
    : withCallDetails(state, frame, { made: returned, maker: qualified, call });
}

/** Adds the call's table or queue, SQL and methods to the result of a library function. */
function withCallDetails(
  state: InterpreterState,
  frame: Frame,
  { made, maker, call }: { readonly made: ExternalValue; readonly maker: string; readonly call: Call },
): Value {
  const sql = allTexts(call, [0]);
  const paths = state.catalog.madeFor(maker);
  const target = paths === undefined ? nameOfTarget(state, call.args[0]) : textOf(call, paths);
  return withIdentity(
    state,
    frame,
    withMethods(
      state,
      {
        ...withTypeArgs(state, frame.file, made, call.fact.typeArgs),
        target,
        ...(call.fact.tagged && sql.length > 0 ? { sql } : {}),
      },
      target,
      call.args,
    ),
    call.fact,
  );
}

/** Adds the effect of a library call that outboxify.json lists under `publishers` or `writers`. Returns whether it is listed. */
function callWrapper(state: InterpreterState, frame: Frame, module: string, name: string, call: Call): boolean {
  const special = state.specialExternal(module, name);
  if (special?.kind === 'publish') pushWrapperPublish(state, frame, special.transport, name, call);
  else if (special?.kind === 'write') pushWrapperWrite(frame, name, call);
  return special !== undefined;
}

/** Whether the first argument is one of these commands, `send(new PutItemCommand(…))`, or its class. If unknown, records an unresolved call. */
function isCommandOf(
  state: InterpreterState,
  frame: Frame,
  commands: readonly string[],
  receiver: ExternalValue,
  call: Call,
): boolean {
  const [given] = call.args;
  const values = alternatives(given ?? UNKNOWN);
  if (
    values.some(
      (value) =>
        (value.kind === 'external' && commands.includes(`${value.module}:${value.type}`)) ||
        (value.kind === 'symbol' && commands.includes(`${value.module}:${value.name}`)),
    )
  )
    return true;
  if (values.some((value) => value.kind === 'unknown')) noteDoubt(state, frame, call, receiver.module);
  return false;
}
