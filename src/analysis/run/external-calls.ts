import { holdMessages, sendHeld } from '../effects/held-messages.js';
import { followStream, isPipeline, runStreams } from './streams.js';
import { allTexts, textOf } from './arguments.js';
import type { Call } from './calls.js';
import { givenAtTop, isMadeAtTop, runAtEnd, runCallbacks, runInPlace } from './callbacks.js';
import { pushCommands, pushPublish, pushWrapperPublish } from '../effects/call-publish.js';
import { callTransaction, controlOf } from '../effects/call-transaction.js';
import { carriedBy, changeReceiver, nameOfTarget, pushWrapperWrite, pushWrite } from '../effects/call-write.js';
import { noteDoubt } from '../effects/doubts.js';
import { askedOfHandler } from '../values/decorated.js';
import { createdValue } from '../effects/entities.js';
import { callContinuation } from './continuations.js';
import { callFramework, noteDecoration } from '../values/extensions.js';
import { noteHooks } from '../effects/hook-registrations.js';
import { pushSpelled } from '../effects/spelled-commands.js';
import { noteEvent, notedEvents } from '../buses/noted-events.js';
import { callContainer, taggedService } from '../injection/injection.js';
import { callKeeper } from '../values/kept.js';
import { joinedTransaction } from '../effects/joins.js';
import { handOver } from './closures.js';
import { MODULE, runnerMadeAt, withIdentity, type Frame, type Machine, spanOf } from './machine.js';
import { pushRisk } from './push-calls.js';
import { callOwnPublisher } from '../buses/own-publishers.js';
import { resolveLater, untilResolved } from './promises.js';
import { noteModelMethods, noteMethods, extended, noteClass, withMethods } from '../values/methods.js';
import { collect } from './steps.js';
import { callUnknown, HANDLERS_FOR_LATER, isLoop } from './unknown-calls.js';
import { loadedFolder, runLoaded } from '../values/folders.js';
import { noteSubscribers } from '../buses/note-subscribers.js';
import { foreignHandle, unknownOf } from '../effects/foreign.js';
import { nameEvent } from '../effects/foreign-publishers.js';
import { yieldValue } from '../values/members.js';
import { storesGiven } from '../values/stores-given.js';
import { mayBeStatement } from '../values/texts.js';
import { withTypeArgs } from '../values/typing.js';
import { alternatives, externalOf, UNKNOWN, within, type ExternalValue, type Value } from '../values/values.js';
import { noteRouting, noteSharedPlugIn } from '../middlewares/routers.js';
import { callInVisit } from '../middlewares/visits.js';
import { callWrapped, toWrapped } from '../middlewares/wrapped-handlers.js';
import { noteCompletion } from '../middlewares/completed-jobs.js';
import { invokeByPath } from './invoke-by-path.js';
import { harmless } from '../../adapters/harmless.js';
import { pushStore } from '../effects/call-store.js';

/** Calls a method of a type of a package. */
export function callExternal(machine: Machine, frame: Frame, receiver: ExternalValue, call: Call): Value {
  const type = `${receiver.module}:${receiver.type}`;
  const method = call.method as string;
  if (callWrapper(machine, frame, receiver.module, `${receiver.type}.${method}`, call)) return UNKNOWN;
  const hook = machine.catalog.hookCall(type, method);
  if (
    hook !== undefined &&
    noteHooks(
      machine,
      frame.file,
      hook,
      { args: call.args, method, at: call.fact, on: receiver },
      receiver.target ?? textOf(call, [0]),
    )
  )
    return receiver;
  const transaction = machine.catalog.transaction(type, method);
  if (transaction !== undefined && (transaction.style !== 'statement' || controlOf(transaction, call) !== null))
    return callTransaction(machine, frame, transaction, receiver, call);
  const store = machine.catalog.outboxStore(type, method);
  if (store !== undefined) {
    pushStore(machine, frame, { matcher: store, call });
    return UNKNOWN;
  }
  adopt(machine, frame, receiver, call);
  noteEvent(machine, receiver, call);
  const asked = callContainer(machine, frame.file, type, call);
  if (asked !== null) return asked;
  const told = askedOfHandler(machine, frame, receiver, call);
  if (told !== null) return told;
  const found =
    callInVisit(machine, frame, { receiver, call }) ??
    callKeeper(machine, frame, receiver, call) ??
    callFramework(machine, frame.file, receiver, call);
  if (found !== null) return found;
  const shape = machine.catalog.type(type);
  const branch =
    shape?.routing === undefined ? null : noteRouting(machine, frame, { receiver, call, routing: shape.routing });
  if (branch !== null) return branch;
  if (shape?.completes !== undefined) noteCompletion(machine, frame, { receiver, call });
  if (shape?.wraps !== undefined) return callWrapped(machine, frame, { receiver, call, wraps: shape.wraps });
  const effect = machine.catalog.effect(type, method);
  if (effect !== undefined) {
    const { matcher } = effect;
    if (matcher.commands !== undefined && !isCommandOf(machine, frame, matcher.commands, receiver, call))
      return UNKNOWN;
    if (matcher.effect === 'stage') {
      frame.reads = true;
      frame.nodes.push({
        kind: 'staged',
        span: spanOf(frame.file, call.fact),
        line: call.fact.line,
        awaited: call.fact.awaited,
        orm: effect.adapter,
      });
      return memberResult(machine, frame, receiver, call);
    }
    if ('bus' in matcher) {
      const before = frame.nodes.length;
      pushPublish(machine, frame, matcher, receiver, call);
      if (shape?.sentBy !== undefined) holdMessages(machine, frame, call, frame.nodes.slice(before));
      callOwnPublisher(machine, frame, matcher, call);
      // `send(messages, (error) => …)`
      if (matcher.transport === 'broker') runCallbacks(machine, frame, call, []);
      if (machine.catalog.type(type)?.fluent === true) return receiver;
    } else return pushWrite(machine, frame, matcher, effect.adapter, receiver, call);
    return UNKNOWN;
  }
  if (shape?.sentBy?.includes(method) === true) sendHeld(frame, call);
  pushSpelled(machine, frame, receiver, call);
  const subscriber = machine.catalog.subscriberCall(type, method);
  if (subscriber !== undefined && noteSubscribers(machine, frame, subscriber, receiver, call)) {
    return machine.catalog.type(type)?.members[`${method}()`] === undefined
      ? UNKNOWN
      : memberResult(machine, frame, receiver, call);
  }
  pushRisk(frame, call.fact, call.method);
  // A row is no package: what its methods do, only the library tells that gave it, or whoever has added them to its model.
  if (type === 'database:Row' || receiver.isRow === true || machine.catalog.type(type)?.isOpen === true)
    noteDoubt(machine, frame, call, null);
  else if (machine.catalog.isForeign(receiver.module)) {
    noteDecoration(machine, frame.file, call);
    noteDoubt(machine, frame, call, receiver.module, [receiver.type, ...storesGiven(machine, receiver)].join('.'));
    nameEvent(machine, frame, receiver, call.fact);
  }
  return memberResult(machine, frame, receiver, call);
}

/** Puts the variable that a call is made on into the transaction that the call names. */
function adopt(machine: Machine, frame: Frame, receiver: ExternalValue, call: Call): void {
  if (
    call.receiver?.kind !== 'name' ||
    machine.catalog.type(`${receiver.module}:${receiver.type}`)?.adopts?.includes(call.method as string) !== true
  )
    return;
  const joined = joinedTransaction(call, null) ?? joinedTransaction(call, 'session');
  if (joined === null) return;
  changeReceiver(frame, call, (known) => within(known, joined.transaction));
}

function memberResult(machine: Machine, frame: Frame, receiver: ExternalValue, call: Call): Value {
  const shape = machine.catalog.type(`${receiver.module}:${receiver.type}`);
  const method = call.method as string;
  const carried = carriedBy(machine, receiver, call);
  const yields = shape?.members[`${method}()`];
  if (followStream(machine, frame, call)) return carried;
  const [event] = call.args;
  if (
    frame.ref.name !== MODULE &&
    HANDLERS_FOR_LATER.test(method) &&
    event?.kind === 'string' &&
    shape?.endsWith?.includes(event.value) === true
  )
    runAtEnd(machine, frame, call);
  else if (HANDLERS_FOR_LATER.test(method)) {
    handOver(machine, call.args);
    resolveLater(machine, frame, call);
  }
  if (shape?.collectsFrom?.includes(method) === true) noteClass(machine, receiver, call.args[0]);
  for (const { call: name, into } of shape?.collectsBy ?? [])
    if (name === method) noteMethods(machine, receiver, { into, args: call.args });
  if (shape?.extendsMembers?.call === method) noteModelMethods(machine, shape, call.args[0]);
  if (shape?.noted?.includes(method) === true) return notedEvents(machine, receiver);
  if (shape?.plugsIn?.includes(method) === true) {
    const [plugIn = UNKNOWN, ...options] = call.args;
    runCallbacks(machine, frame, { ...call, args: [plugIn] }, [carried, ...options]);
    return carried;
  }
  if (shape !== undefined && shape.extendedBy === method) {
    const base = yields === undefined || yields === 'this' ? carried : yieldValue(yields, carried, call.args);
    const own = call.args.flatMap((arg) => (arg.kind === 'object' ? [...arg.fields] : []));
    if (base === carried) return extended(machine, { ...carried, extra: new Map(carried.extra ?? []) }, own);
    if (own.length > 0 && base.kind === 'external')
      return extended(machine, withMethods(machine, base, base.target, call.args), own);
  }
  if (yields === 'entity') {
    const [given = UNKNOWN] = call.args;
    return given.kind === 'array'
      ? { kind: 'array', items: [createdValue(machine, frame, receiver, given.items[0] ?? UNKNOWN)] }
      : createdValue(machine, frame, receiver, given);
  }
  if (yields !== undefined) {
    const yielded = yieldValue(yields, carried, call.args);
    const value =
      yielded.kind === 'external' && yielded !== receiver
        ? withMethods(machine, yielded, yielded.target, call.args)
        : yielded;
    if (shape?.loads?.includes(method) === true)
      runLoaded(machine, frame, call.fact.args[0], [receiver, externalPackage(receiver.module)]);
    const result =
      value.kind === 'external' && shape?.identityOf?.includes(method) === true
        ? runnerMadeAt(machine, frame, value, call.fact)
        : value;
    if (shape?.becomes?.includes(method) === true) changeReceiver(frame, call, () => result);
    const sql = shape?.sqlOf?.includes(method) === true ? allTexts(call, [0]) : [];
    if (sql.length > 0 && result.kind === 'external') return { ...result, sql };
    if (shape?.callbacks?.includes(method) === true) runCallbacks(machine, frame, call, [UNKNOWN, result]);
    // `connection.exchange('orders', (exchange) => …)`, which also gives it back.
    else if (shape?.gives?.[method] === yields) runCallbacks(machine, frame, call, [result]);
    return result;
  }
  const handle = foreignHandle(machine, receiver.module, method, true);
  if (handle !== null) return handle;
  if (shape === undefined && !HANDLERS_FOR_LATER.test(method) && isMadeAtTop(frame, call))
    return givenAtTop(machine, call, unknownOf(machine, receiver.module));
  const given = shape?.gives?.[method];
  const result = HANDLERS_FOR_LATER.test(method)
    ? UNKNOWN
    : runCallbacks(
        machine,
        frame,
        call,
        given === undefined
          ? []
          : [
              withIdentity(
                machine,
                frame,
                externalOf(given, { target: carried.target, transaction: carried.transaction }),
                call.fact,
              ),
            ],
      );
  if (shape?.fluent === true) return carried;
  return result.kind === 'unknown' ? unknownOf(machine, receiver.module) : result;
}

/** Runs functions, those in lists and objects among them, in their order. */
function runAll(machine: Machine, frame: Frame, call: Call, given: readonly Value[], depth = 0): void {
  for (const value of given.flatMap(alternatives)) {
    if (value.kind === 'function') runInPlace(machine, frame, value, call, []);
    else if (depth < 2 && value.kind === 'array') runAll(machine, frame, call, value.items, depth + 1);
    else if (depth < 2 && value.kind === 'object') runAll(machine, frame, call, [...value.fields.values()], depth + 1);
  }
}

function externalPackage(module: string): Value {
  return { kind: 'symbol', module, name: '*' };
}

/** `_.find(orders, isOpen)` is `orders.find(isOpen)`. Null: the function does something else. */
function callOverList(machine: Machine, frame: Frame, name: string, call: Call): Value | null {
  const [list, ...args] = call.args;
  const method = name.slice(name.lastIndexOf('.') + 1);
  if ((list?.kind !== 'array' && list?.kind !== 'map') || !isLoop(method)) return null;
  return callUnknown(machine, frame, list, {
    ...call,
    args,
    fact: { ...call.fact, args: call.fact.args.slice(1) },
    method,
  });
}

/** Calls a function that a package exports. */
export function callSymbol(machine: Machine, frame: Frame, module: string, name: string, call: Call): Value {
  const folder = loadedFolder(machine, frame, module, call);
  if (folder !== null) return folder;
  const whole = `${module}:${name}`;
  if (machine.catalog.isScheduler(module)) {
    handOver(machine, call.args);
    return unknownOf(machine, module);
  }
  if (isPipeline(whole)) {
    runStreams(machine, frame, call);
    return UNKNOWN;
  }
  const overList = machine.catalog.isListHelper(module)
    ? (invokeByPath(machine, frame, { name, call }) ?? callOverList(machine, frame, name, call))
    : null;
  if (overList !== null) return overList;
  const isWrapper = callWrapper(machine, frame, module, name, call);
  const dot = name.lastIndexOf('.');
  const transaction =
    machine.catalog.transaction(`${module}:*`, name) ??
    (dot > 0 ? machine.catalog.transaction(`${module}:${name.slice(0, dot)}`, name.slice(dot + 1)) : undefined);
  if (transaction !== undefined) return callTransaction(machine, frame, transaction, externalOf(whole), call);
  if (machine.catalog.makesDecorator(whole))
    return externalOf(whole, { extra: new Map(call.args.map((arg, index) => [String(index), arg])) });
  const hook = machine.catalog.hookCall(`${module}:*`, name);
  if (
    hook !== undefined &&
    noteHooks(machine, frame.file, hook, { args: call.args, method: name, at: call.fact }, textOf(call, [0]))
  )
    return UNKNOWN;
  const continuation = machine.catalog.continuation(whole);
  if (continuation !== undefined) return callContinuation(machine, frame, continuation, call);
  const effect = machine.catalog.effect(`${module}:*`, name);
  if (effect !== undefined && 'bus' in effect.matcher) {
    pushPublish(machine, frame, effect.matcher, externalOf(whole), call);
    return UNKNOWN;
  }
  const subscriber = machine.catalog.subscriberCall(`${module}:*`, name);
  const yields = machine.catalog.result(whole);
  if (yields !== undefined && machine.catalog.type(yields)?.castBy === whole && call.args[0]?.kind === 'external')
    return call.args[0];
  if (yields !== undefined && machine.catalog.type(yields)?.wraps !== undefined)
    return toWrapped(machine, externalOf(yields), call.args[0]);
  // A queue that is made with its worker: `queue(pack, 4)`.
  const heard =
    yields !== undefined && machine.catalog.isEmitter(yields)
      ? withIdentity(machine, frame, externalOf(yields), call.fact)
      : externalOf(whole);
  const isNoted = subscriber !== undefined && noteSubscribers(machine, frame, subscriber, heard, call);
  const handler = machine.catalog.handler(`${module}:*`, name);
  if (handler !== undefined) callFramework(machine, frame.file, externalOf(`${module}:*`), { ...call, method: name });
  pushRisk(frame, call.fact, call.method);
  if (!isWrapper && machine.catalog.isForeign(module))
    noteDoubt(machine, frame, call, module, name.slice(0, Math.max(0, name.lastIndexOf('.'))));
  // `Class.method(…)`: a static of an external class that is itself a described type, as `DataSource` in TypeORM's active record.
  if (
    yields === undefined &&
    dot > 0 &&
    machine.catalog.effect(`${module}:${name.slice(0, dot)}`, name.slice(dot + 1)) !== undefined
  ) {
    return callExternal(machine, frame, externalOf(`${module}:${name.slice(0, dot)}`), {
      ...call,
      method: name.slice(dot + 1),
    });
  }
  // A tag of any package, before SQL: `` sql`INSERT …` `` is that statement, for the client that it is given to.
  if (yields === undefined && call.fact.tagged && call.args[0] !== undefined && mayBeStatement(call.args[0]))
    return call.args[0];
  const made = yields === undefined ? UNKNOWN : yieldValue(yields, null, call.args);
  const isPassedOn = (yields === 'bound' || yields?.startsWith('argument:') === true) && made.kind === 'function';
  if (isPassedOn) handOver(machine, call.args);
  if (isPassedOn) noteSharedPlugIn(machine, module, made);
  if (machine.catalog.isSequencer(module) && !isNoted && !frame.registers) {
    frame.nodes.push(...untilResolved(collect(frame, () => runAll(machine, frame, call, call.args))));
    return UNKNOWN;
  }
  if (yields === undefined && !isNoted && isMadeAtTop(frame, call))
    return givenAtTop(
      machine,
      call,
      foreignHandle(machine, module, name.slice(dot + 1), true) ?? unknownOf(machine, module),
    );
  // `Effect.flatMap(Orders, (orders) => orders.place(order))`
  const service = call.args[0]?.kind === 'class' ? taggedService(machine, frame.file, call.args[0].ref) : null;
  // `create(options, (error, broker) => …)`
  const value =
    isNoted || isPassedOn
      ? UNKNOWN
      : runCallbacks(
          machine,
          frame,
          call,
          made.kind === 'external' && made !== call.args[0] ? [UNKNOWN, made] : service === null ? [] : [service],
        );
  if (frame.commands !== undefined) pushCommands(machine, frame, frame.commands, value, call);
  // What such a helper takes out of something of the project is of the project: `_.get(services, 'loans')`.
  if (
    yields === undefined &&
    machine.catalog.isListHelper(module) &&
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
      ? (foreignHandle(machine, module, name.slice(dot + 1), true) ?? unknownOf(machine, module))
      : value;

  if (made.kind === 'function' && handler?.isWaited === true) return { ...made, isWaited: true };
  return made.kind !== 'external' || made === call.args[0]
    ? made
    : asMadeBy(machine, frame, { made, maker: whole, call });
}

/** What a function of a package has made, with what the call says of it: its table or queue, its SQL, its methods. */
function asMadeBy(
  machine: Machine,
  frame: Frame,
  { made, maker, call }: { readonly made: ExternalValue; readonly maker: string; readonly call: Call },
): Value {
  const sql = allTexts(call, [0]);
  const paths = machine.catalog.madeFor(maker);
  const target = paths === undefined ? nameOfTarget(machine, call.args[0]) : textOf(call, paths);
  return withIdentity(
    machine,
    frame,
    withMethods(
      machine,
      {
        ...withTypeArgs(machine, frame.file, made, call.fact.typeArgs),
        target,
        ...(call.fact.tagged && sql.length > 0 ? { sql } : {}),
      },
      target,
      call.args,
    ),
    call.fact,
  );
}

/** Calls a function or method of a package that the configuration names as a wrapper; false: it names none. */
function callWrapper(machine: Machine, frame: Frame, module: string, name: string, call: Call): boolean {
  const special = machine.specialExternal(module, name);
  if (special?.kind === 'publish') pushWrapperPublish(machine, frame, special.transport, name, call);
  else if (special?.kind === 'write') pushWrapperWrite(frame, name, call);
  return special !== undefined;
}

/** Whether a client is sent one of these commands, or given the class of one. Which one it is may not be known: then it may be any. */
function isCommandOf(
  machine: Machine,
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
  if (values.some((value) => value.kind === 'unknown')) noteDoubt(machine, frame, call, receiver.module);
  return false;
}
