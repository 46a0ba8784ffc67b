import { callReflection } from './reflection.js';
import { assignHandles, fieldsAmong } from '../values/own-handles.js';
import { followStream } from './streams.js';
import { harmless } from '../../adapters/harmless.js';
import { givenAtTop, runAtEnd, runCallbacks } from './callbacks.js';
import { callCollection, flattened, itemsOf, merged, spreadable, valuesOf } from '../values/collections.js';
import { isOwnTask } from './timers.js';
import { noteTimed, pushToldLater } from '../buses/told-later.js';
import { givenByTimer, isInterval, isOf, isTimer, promiseValue } from './language-calls.js';
import { failureOf } from '../effects/call-write.js';
import { isToldByCallback, noteDoubt, noteUnseenMethod } from '../effects/doubts.js';
import { ENDS } from '../injection/registrations.js';
import { noteRelayed } from '../effects/relays.js';
import { noteDecoration } from '../values/extensions.js';
import { runLoaded } from '../values/folders.js';
import { underKey } from '../values/decorated.js';
import { putInto } from '../values/lists.js';
import { handOver } from './closures.js';
import { MODULE, type Frame, type Machine } from './machine.js';
import { pushAwaited, pushRisk } from './push-calls.js';
import { resolveLater } from './promises.js';
import { collect } from './steps.js';
import { readAt, roundsOver, rowsOf } from './loops.js';
import { typeValue } from '../values/typing.js';
import {
  alternatives,
  externalOf,
  NO_TRANSACTION,
  NOTHING,
  orElse,
  union,
  UNKNOWN,
  type Value,
} from '../values/values.js';
import { madeOfText } from '../values/texts.js';
import { type Call, callThrough } from './calls.js';
import { asItemsOf, setHandleProperty } from '../values/handle-properties.js';
import { pushUnreadValue } from '../effects/unread-calls.js';

const LOOPS = new Set([
  'forEach',
  'map',
  'filter',
  'flatMap',
  'some',
  'every',
  'find',
  'findLast',
  'findIndex',
  'reduce',
  'reduceRight',
  'sort',
  'mapSeries',
  'each',
]);

/** Whether a call of this name goes over a list. */
export function isLoop(method: string): boolean {
  return LOOPS.has(method);
}

/** By these a query goes on. */
const CONDITION = /^(?:and|or)?where(?:In|Not)?$/i;

/** By these a store gives what may be changed and saved again: `const loan = await loans.findById(id)`. */
const FINDS = /^(?:find|get|load|fetch|create|insert|new|model|collection|table)(?![a-z])/;

function isOfPackage(value: Value): boolean {
  return value.kind === 'unknown' && (value.foreign ?? '') !== '';
}

/** Whatever they are called on, they run a function after a commit. */
const AFTER_COMMIT = /^(?:after|on)(?:Transaction)?Commit$/;

/** Calls of `Reflect` that ask what decorators have put there. */
const METADATA = /^(?:get|has)(?:Own)?Metadata$/;

/** Calls by which one asks a container. */
const LOOK_UP = /^(?:get|resolve|inject|make)/;

export const HANDLERS_FOR_LATER =
  /^(?:on|off|once|many)(?:Any)?$|^(?:add|prepend|prependOnce|remove)(?:Listener|EventListener|Any|Many)$/;

/** A call of something that the code does not tell: callbacks still run. */
export function callUnknown(machine: Machine, frame: Frame, object: Value, call: Call): Value {
  const method = call.method ?? '';
  if (object.kind === 'array' && (method === 'push' || method === 'unshift' || method === 'add')) {
    pushToldLater(machine, frame, object, call);
    putInto(machine.lists, object, asItemsOf(object, call.args));
    return UNKNOWN;
  }
  if (object === NOTHING && isLoop(method)) return UNKNOWN;
  if (followStream(machine, frame, call)) return UNKNOWN;
  if (isTimer(call)) noteTimed(machine, frame, call);
  if ((HANDLERS_FOR_LATER.test(method) && !isAtEnd(call)) || isInterval(call)) {
    handOver(machine, call.args);
    resolveLater(machine, frame, call);
    return UNKNOWN;
  }
  if (isAtEnd(call) && (isOf(call, 'res') || isOf(call, 'response'))) {
    runAtEnd(machine, frame, call);
    return UNKNOWN;
  }
  if (method === 'exit' && isOf(call, 'process')) {
    // Whoever calls this function is taken to go on: a timer may run it, long after.
    frame.nodes.push({ kind: 'exit', by: 'return' });
    return UNKNOWN;
  }
  const ofLanguage = calledOfLanguage(machine, frame, object, call);
  if (ofLanguage !== null) return ofLanguage;
  if (method === 'assign' && isOf(call, 'Object') && object.kind === 'unknown') return assigned(machine, frame, call);
  const made = object.kind === 'unknown' ? madeOf(machine, frame, call) : null;
  if (made !== null) return made;
  if (object.kind === 'unknown' || object.kind === 'object') noteDecoration(machine, frame.file, call);
  // `new Observable((subscriber) => { … subscriber.next(row); })`: whoever subscribes is told the rows of a table.
  if (object.kind === 'unknown' && method === 'next') noteRelayed(machine, call.args);
  const noted = collect(frame, () => {
    if (object.kind === 'unknown' && object.foreign !== '') noteDoubt(machine, frame, call, object.foreign ?? null);
    else if (object.kind === 'object' || object.kind === 'instance') noteUnseenMethod(machine, frame, call);
  });
  const [write] = noted;
  if (write?.kind === 'write' && isToldByCallback(call)) {
    // Whoever is called back goes on when it is done.
    pushAwaited(frame, call.fact, {
      kind: 'chain',
      first: noted,
      fulfilled: collect(frame, () => runCallbacks(machine, frame, call, [failureOf(write)])),
      rejected: null,
    });
    return UNKNOWN;
  }
  frame.nodes.push(...noted);
  pushRisk(frame, call.fact, call.method);
  if (isLoop(method) && call.args[0]?.kind === 'symbol') pushUnreadValue(machine, frame, { call, value: call.args[0] });
  if (isLoop(method) && call.args.some((arg) => arg.kind === 'function'))
    return runOverItems(machine, frame, valuesOf(object), call);
  if (isOf(call, 'Promise'))
    return method === 'try' ? runCallbacks(machine, frame, call, call.args.slice(1)) : promiseValue(call);
  if ((isOf(call, 'JSON') && method === 'stringify') || (isOf(call, 'Buffer') && method === 'from')) {
    // An event on its way to the wire is still that event.
    return alternatives(call.args[0] ?? UNKNOWN).find((value) => value.kind === 'event') ?? UNKNOWN;
  }
  if (isOf(call, 'console') || method === 'isArray') return UNKNOWN; // they look at a function, and don't call it
  if (AFTER_COMMIT.test(method)) {
    frame.nodes.push({
      kind: 'deferred',
      body: collect(frame, () => runCallbacks(machine, frame, call, [])),
      transaction: NO_TRANSACTION,
    });
    return UNKNOWN;
  }
  if (frame.ref.name !== MODULE && isOwnTask(machine, call)) {
    frame.nodes.push({
      kind: 'inline',
      isApart: true,
      body: collect(frame, () => runCallbacks(machine, frame, call, [])),
    });
    return UNKNOWN;
  }
  const given =
    frame.ref.name === MODULE
      ? givenAtTop(machine, call, object)
      : runCallbacks(machine, frame, call, givenByTimer(call));
  const asked = LOOK_UP.test(method) ? askedOf(machine, frame.file, call) : UNKNOWN;
  if (asked.kind !== 'unknown') return asked;
  // `socket.broadcast.to(room).emit(…)`: what a harmless package makes is harmless. `db.from('orders').where(…).update(…)`: a query is of its store.
  return object.kind === 'unknown' &&
    (harmless[object.foreign ?? ''] === 'neither' ||
      CONDITION.test(method) ||
      (isOfPackage(object) && FINDS.test(method)))
    ? orElse(given, object)
    : given;
}

/** What `Object.assign` gives. */
function assigned(machine: Machine, frame: Frame, { args, fact }: Call): Value {
  const object = merged(args.map((arg) => spreadable(machine, arg)));
  for (const field of fieldsAmong(args)) setHandleProperty(machine, object, field);
  return object.kind === 'instance'
    ? assignHandles(machine, frame, { object, written: fact.args[0] ?? null }, fieldsAmong(args))
    : object;
}

/** What a call gives that only reads or makes data; null: it is another one. */
function calledOfLanguage(machine: Machine, frame: Frame, object: Value, call: Call): Value | null {
  const method = call.method ?? '';
  if (method === 'apply' && isOf(call, 'Reflect')) return applied(machine, frame, call);
  const told = METADATA.test(method) && isOf(call, 'Reflect') ? underKey(machine, frame, 'any', call) : null;
  if (told !== null) return told;
  if (/^from(?:Async)?$/.test(method) && isOf(call, 'Array') && call.args[1]?.kind === 'function')
    return runOverItems(machine, frame, itemsOf(call.args[0] ?? UNKNOWN), {
      ...call,
      method: 'map',
      args: [call.args[1]],
      receiver: call.fact.args[0] ?? null,
    });
  // `Layer.succeed(Orders, Orders.of({ place }))`
  if (method === 'of' && object.kind === 'class' && call.args.length === 1) return call.args[0] ?? UNKNOWN;
  if (method === 'raw' && call.fact.tagged && isOf(call, 'String')) return call.args[0] ?? UNKNOWN;
  return (
    madeOfText(object, method, call.args) ??
    callReflection(machine, frame, call) ??
    callCollection(machine, object, call)
  );
}

/** What an unknown container is asked for by its type: `container.get<EntityManager>('manager')`. Data is of no interest. */
function askedOf(
  machine: Machine,
  file: string,
  {
    fact: {
      typeArgs: [type, ...others],
    },
  }: Call,
): Value {
  const asked = type === undefined || others.length > 0 ? UNKNOWN : typeValue(machine, file, type);
  return asked.kind === 'external' || asked.kind === 'instance' || asked.kind === 'union' ? asked : UNKNOWN;
}

/** Whether a call is told what runs once, behind what the code does here. */
function isAtEnd({ args: [event] }: Call): boolean {
  return event?.kind === 'string' && ENDS.has(event.value);
}

/** `Reflect.apply(fn, self, args)`. */
function applied(machine: Machine, frame: Frame, call: Call): Value {
  const [fn = UNKNOWN, ...args] = call.args;
  const inner: Call = { ...call, args, fact: { ...call.fact, args: call.fact.args.slice(1) }, method: 'apply' };
  return union(
    ...alternatives(fn).map((each) =>
      each.kind === 'function' || each.kind === 'method' ? callThrough(machine, frame, each, inner).value : UNKNOWN,
    ),
  );
}

/** What an unknown function makes of what it is given, as far as the package of its arguments tells: a model of a connection. */
function madeOf(machine: Machine, frame: Frame, call: Call): Value | null {
  const [source, kit] = call.args;
  const { callee } = call.fact;
  const loaded =
    callee.kind === 'call' && callee.callee.kind === 'name' && callee.callee.name === 'require'
      ? callee.args[0]
      : undefined;
  const isOfKit =
    kit === undefined
      ? loaded !== undefined
      : kit.kind === 'symbol' && source?.kind === 'external' && kit.module === source.module;
  const makes =
    source?.kind === 'external' && isOfKit ? machine.catalog.type(`${source.module}:${source.type}`)?.makes : undefined;
  if (makes === undefined) return null;
  if (loaded !== undefined) runLoaded(machine, frame, loaded, call.args);
  return externalOf(makes);
}

function runOverItems(machine: Machine, frame: Frame, object: Value, call: Call): Value {
  if (object.kind === 'array') machine.budget -= object.items.length;
  const [callback] = call.args;
  const rounds = roundsOver(
    object,
    callback?.kind === 'function' ? machine.program.functionFact(callback.file, callback.id).body : [],
  );
  if (rounds.length === 0) return object;
  const isFold = call.method === 'reduce' || call.method === 'reduceRight';
  const results: Value[] = [];
  const body = collect(frame, () => {
    for (const item of rounds)
      results.push(runCallbacks(machine, frame, call, isFold ? [call.args[1] ?? UNKNOWN, item] : [item]));
  });
  const result = union(...results);
  if (body.length > 0)
    frame.nodes.push({ kind: 'loop', body, rows: rowsOf(object), ...readAt(frame, call.receiver), hasItems: true });
  // Pairs, `names.map((name) => [name, load(name)])`, are kept apart.
  if (call.method === 'flatMap') return flattened(results);
  if (call.method === 'map')
    return { kind: 'array', items: results.every(({ kind }) => kind === 'array') ? results : [result] };
  if (isFold) return result.kind === 'unknown' ? object : result;
  return call.method === 'find' || call.method === 'findLast' ? union(...rounds) : object;
}
