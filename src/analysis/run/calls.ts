import type { Span } from '../../core/place.js';
import { classesAmong } from './classes-among.js';
import { callUnknown } from './unknown-calls.js';
import { specifiersLike, withThoseAlike } from '../values/folders.js';
import { callPipe } from './pipes.js';
import { callExternal, callSymbol } from './external-calls.js';
import { isLink, isObserver, runChain } from './chains.js';
import { asWritten } from '../values/constants.js';
import { pushSuper, subscribesBase } from './constructions.js';
import { noteComputed, noteLeftOut } from '../effects/doubts.js';
import { evaluate, reading } from './evaluate.js';
import type { CallFact, Expression } from '../facts.js';
import { spreadOut } from './language-calls.js';
import { classKey, functionKey, MODULE, spanOf, type Frame, type Machine } from './machine.js';
import { memberValue } from '../values/members.js';
import { valueOfSymbol } from '../values/modules.js';
import { externalBase, externalSuper } from '../values/heritage.js';
import { promisedResult } from '../values/promised.js';
import { globalName } from '../values/globals.js';
import { besideWhole } from '../values/commonjs.js';
import { hungOn } from '../values/hung.js';
import { kindsIn, type CallNode, type Node } from '../effects/effects.js';
import { runDescribed } from './described-work.js';
import { asMethod, bound } from '../values/prototypes.js';
import { withCapturedArguments } from '../effects/scope-calls.js';
import { continueQuery, isDone, isWrittenQuery } from '../effects/queries.js';
import { resolve } from './promises.js';
import { collect, pushChoice } from './steps.js';
import {
  allAlternatives,
  alternatives,
  mayVary,
  orElse,
  union,
  UNKNOWN,
  type ExternalValue,
  type FunctionValue,
  type Value,
} from '../values/values.js';
import { byItsName } from './named-calls.js';
import { registersHandlers } from '../injection/registrations.js';
import { recordCall, type Outcome } from './record-call.js';
import { invoke } from './invoke.js';
import { withoutStandIns } from './given-work.js';
import { noteNext } from './next-handlers.js';
import { callInGroup } from '../injection/groups.js';
import { groupsOf } from '../values/by-name.js';

/** A call being evaluated: its parts are known, its target is one of the alternatives. */
export interface Call {
  readonly fact: CallFact;
  readonly args: readonly Value[];
  readonly receiver: Expression | null;
  readonly method: string | null;
  /** What evaluating the arguments does, where the callee runs that in a transaction. */
  readonly batch?: readonly Node[];
  /** The field of an object that it is made on, and the classes that this may be of. */
  readonly among?: Omit<NonNullable<CallNode['among']>, 'chosen'> | undefined;
  /** The function has read or staged something before. */
  readonly isTouched?: boolean;
}

/** Runs a call: receiver, arguments, then the callee in each of its alternatives. */
export function evaluateCall(machine: Machine, frame: Frame, written: CallFact): Value {
  const named = byItsName(machine, frame, written);
  if (named.length > 1) return evaluateEither(machine, frame, named);
  const fact = named[0] as CallFact;
  const loaded = loadedModules(machine, frame, fact);
  if (loaded.length > 0)
    return union(...loaded.map((module) => valueOfSymbol(machine, machine.program.moduleOrUnread(frame.file, module))));
  const piped = callPipe(machine, frame, fact);
  if (piped !== null) return piped;
  const member =
    fact.callee.kind === 'member' &&
    globalName(fact.callee) === null &&
    besideWhole(machine, frame, fact.callee) === null
      ? fact.callee
      : null;
  const receiver = member?.object ?? null;
  const method = member?.name ?? null;
  const base = receiver?.kind === 'super' && method !== null ? externalSuper(machine, frame, method) : null;
  const isSuper = base === null && (receiver?.kind === 'super' || fact.callee.kind === 'super');
  let object: Value = base ?? UNKNOWN;
  const first =
    base !== null || receiver === null || isSuper
      ? []
      : collect(frame, () => {
          object = evaluate(machine, frame, receiver);
        });
  const isChain =
    (isLink(method, object) || isObserver(fact, method) || (fact.args.length > 0 && isDone(machine, object, method))) &&
    receiver !== null &&
    !alternatives(object).some(
      (each) => hasMethod(machine, frame, each, method as string) || isHook(machine, each, method as string),
    );
  if (!isChain) frame.nodes.push(...first);
  const target = receiver === null || isSuper ? evaluate(machine, frame, fact.callee) : UNKNOWN;
  const registered = frame.registers;
  const isRegistration = registersHandlers(machine, frame.file, fact, receiver === null ? target : object);
  frame.registers ||= isRegistration;
  let args: readonly Value[] = [];
  const batch = collect(frame, () => {
    args = fact.args.map((arg) => asWritten(machine, frame, arg, evaluate(machine, frame, arg)));
  });
  const isBatch = method !== null && alternatives(object).some((each) => takesBatch(machine, each, method));
  const start = frame.nodes.length;
  if (!isBatch) frame.nodes.push(...batch);
  const spread = withCapturedArguments(machine, frame.file, spreadOut(fact, args));
  const before = frame.nodes.length;
  const outcomes: Outcome[] = [];
  const readsBefore = frame.reads;
  const candidates =
    receiver !== null && !isSuper
      ? allAlternatives(
          alternatives(object).map((each) => (each.kind === 'undefined' ? (each.otherwise ?? each) : each)),
        )
      : alternatives(target);
  const call: Call = {
    fact: spread.fact,
    args: spread.args,
    receiver,
    method,
    batch: isBatch ? batch : undefined,
    among: classesAmong(frame, receiver, candidates),
    isTouched: frame.reads,
  };
  frame.reads = false;
  const runOne = (candidate: Value): void => {
    outcomes.push(
      receiver !== null && !isSuper
        ? callMember(machine, frame, candidate, call)
        : callValue(machine, frame, candidate, call),
    );
  };
  if (fact.callee.kind === 'super') pushSuper(machine, frame, call);
  if (isChain)
    outcomes.push({
      value: runChain(machine, frame, call, { nodes: first, value: object }),
      callee: { kind: 'unknown', text: method as string },
      receiver: null,
    });
  else if (candidates.length === 1) runOne(candidates[0] as Value);
  else
    pushDistinct(
      frame,
      withoutStandIns(
        frame,
        fact,
        candidates.map((candidate) => collect(frame, () => runOne(candidate))),
      ),
    );
  if (candidates.length > 1 || object.kind === 'instance') noteLeftOut(machine, frame, { call, followed: candidates });
  recordCall(machine, frame, fact, { outcomes, kinds: kindsIn(frame.nodes, before) });
  runDescribed(machine, frame, fact, { args: start, call: before });
  frame.reads = frame.reads || readsBefore;
  frame.registers = registered;
  if (isRegistration && method !== 'use') noteNext(machine, args);
  const value = union(...outcomes.map((outcome) => outcome.value));
  return isRegistration && value.kind === 'unknown' ? object : value;
}

/** Whether a call runs the writes among its arguments in a transaction. */
function takesBatch(machine: Machine, object: Value, method: string): boolean {
  const external = externalOfReceiver(machine, object);
  const matcher =
    external === null ? undefined : machine.catalog.transaction(`${external.module}:${external.type}`, method);
  return matcher?.style === 'callback' && matcher.batch === true;
}

/** What of a package a member call lands on that no code of the project answers. */
function externalOfReceiver(machine: Machine, object: Value): ExternalValue | null {
  return object.kind === 'external'
    ? object
    : object.kind === 'instance'
      ? baseWithTransaction(machine, object)
      : object.kind === 'class'
        ? externalBase(machine, object.ref)
        : null;
}

/** One of several calls runs. */
function evaluateEither(machine: Machine, frame: Frame, calls: readonly CallFact[]): Value {
  const values: Value[] = [];
  pushDistinct(
    frame,
    calls.map((call) => collect(frame, () => values.push(evaluateCall(machine, frame, call)))),
  );
  return union(...values);
}

/** Specifiers of `require('…')` and `import('…')`, also those made of names that are known: `names.forEach((name) => require(`./${name}`))`. */
function loadedModules(machine: Machine, frame: Frame, { callee, args: [specifier] }: CallFact): readonly string[] {
  if (callee.kind !== 'name' || (callee.name !== 'require' && callee.name !== 'import')) return [];
  if (specifier?.kind === 'string') return [specifier.value];
  if (specifier?.kind !== 'template') return [];
  const parts = specifier.parts.map((part) => alternatives(evaluate(machine, frame, part)));
  const texts = parts.map((part) => part.flatMap((each) => (each.kind === 'string' ? each.value : [])));
  if (texts.some((each) => each.length === 0)) return specifiersLike(machine, frame.file, specifier.text);
  const told = texts.reduce(
    (beginnings, endings) => beginnings.flatMap((beginning) => endings.map((ending) => beginning + ending)),
    [''],
  );
  return parts.some((part) => part.some(mayVary)) ? withThoseAlike(machine, frame.file, told) : told;
}

function hasMethod(machine: Machine, frame: Frame, object: Value, method: string): boolean {
  return alternatives(memberValue(machine, frame, object, method)).some((value) => value.kind === 'function');
}

/** Whether what looks like the continuation of a promise is an after-commit hook, or subscribes to a bus. */
function isHook({ catalog }: Machine, object: Value, method: string): boolean {
  if (object.kind !== 'external') return false;
  const type = `${object.module}:${object.type}`;
  return (
    catalog.transaction(type, method)?.style === 'after-commit' || catalog.subscriberCall(type, method) !== undefined
  );
}

/** Adds what the alternatives of a call do: one of them runs. */
function pushDistinct(frame: Frame, bodies: readonly (readonly Node[])[]): void {
  const distinct = bodies.filter((body, index) => bodies.findIndex((other) => sameNodes(other, body)) === index);
  if (distinct.length === 1) frame.nodes.push(...(distinct[0] as readonly Node[]));
  else pushChoice(frame, distinct);
}

function sameNodes(a: readonly Node[], b: readonly Node[]): boolean {
  return (
    a.length === b.length &&
    a.every((node, index) => {
      const other = b[index] as Node;
      return (
        node === other ||
        (node.kind === other.kind &&
          (node.kind === 'risk' || (node.kind === 'call' && other.kind === 'call' && node.body === other.body)))
      );
    })
  );
}

/** Calls a method on one alternative of the receiver. */
export function callMember(machine: Machine, frame: Frame, object: Value, call: Call): Outcome {
  const method = call.method as string;
  if (object.kind === 'written' && !isWrittenQuery(machine, object) && object.of.kind !== 'unknown')
    return callMember(machine, frame, object.of, call);
  if (object.kind === 'method' || (object.kind === 'function' && hungOn(machine, object, method).kind === 'unknown'))
    return callThrough(machine, frame, object, call);
  const member = reading(frame, call.fact, () => memberValue(machine, frame, object, method));
  const functions = alternatives(member)
    .map((value) => (object.kind === 'object' ? asMethod(machine, value, object) : value))
    .filter((value): value is FunctionValue => value.kind === 'function');
  if (functions.length > 0) {
    const values: ReturnType<typeof invoke>[] = [];
    const isGuess = (object.kind === 'instance' || object.kind === 'object') && object.isGuess === true;
    pushDistinct(
      frame,
      functions.map((fn) =>
        collect(frame, () =>
          values.push(
            invoke(
              machine,
              frame,
              fn,
              call,
              isGuess,
              object.kind === 'instance' && call.among !== undefined
                ? { chosen: classKey(object.ref), ...call.among }
                : undefined,
            ),
          ),
        ),
      ),
    );
    return {
      value: orPromised(machine, object, method, union(...values.map((v) => v.value))),
      callee: { kind: 'project', functions: values.map((v) => v.ref) },
      receiver: null,
    };
  }
  const maker = alternatives(member).find((value) => value.kind === 'maker');
  if (maker !== undefined)
    return { value: callMaker(machine, frame, maker, call), callee: { kind: 'unknown', text: method }, receiver: null };
  // `const tools = { send: producer.send.bind(producer) }; tools.send(…);`
  const taken = object.kind === 'object' ? alternatives(member).find((value) => value.kind === 'method') : undefined;
  if (taken !== undefined)
    return {
      value: callMethod(machine, frame, taken, call),
      callee: calleeOf(taken.object, taken.name),
      receiver: null,
    };
  const callable = alternatives(member).find((value): value is ExternalValue => isCallable(machine, value));
  if (callable !== undefined)
    return {
      value: callExternal(machine, frame, callable, { ...call, receiver: call.fact.callee, method: '' }),
      callee: calleeOf(callable, method),
      receiver: null,
    };
  if (isWrittenQuery(machine, object))
    return { value: continueQuery(machine, frame, object, call), callee: calleeOf(object.of, method), receiver: null };
  const external = externalOfReceiver(machine, object);
  if (external !== null) {
    const value = orPromised(machine, object, method, callExternal(machine, frame, external, call));
    const receiver =
      call.receiver === null
        ? null
        : {
            span: spanOf(frame.file, call.receiver),
            module: external.module,
            type: external.type,
            ...ownerOf(machine, frame, external, call.receiver),
          };
    return { value, callee: calleeOf(external, method), receiver };
  }
  if (object.kind === 'symbol') {
    const name = object.name === '*' || object.name === 'default' ? method : `${object.name}.${method}`;
    return {
      value: callSymbol(machine, frame, object.module, name, call),
      callee: { kind: 'external', module: object.module, type: null, member: name },
      receiver: null,
    };
  }
  const gathered =
    object.kind === 'object' || (object.kind === 'unknown' && object.foreign === undefined)
      ? callInGroup(machine, frame, { groups: groupsOf(machine), call })
      : null;
  const value = gathered ?? callUnknown(machine, frame, object, call);
  const isOfLanguage =
    object.kind === 'array' || object.kind === 'map' || object.kind === 'string' || object.kind === 'template';
  return { value, callee: { kind: 'unknown', text: method, isOfLanguage }, receiver: null };
}

/** Finds the client in a receiver such as `this.prisma.order`. A delegate that is kept in a field has none. */
function ownerOf(
  machine: Machine,
  frame: Frame,
  { module, type }: ExternalValue,
  receiver: Expression,
): { owner?: Span } {
  const { client, depth = 0 } = machine.catalog.type(`${module}:${type}`)?.memberOf ?? {};
  if (client === undefined) return {};
  let owner = receiver;
  for (let level = 0; level < depth; level += 1) {
    if (owner.kind !== 'member' && owner.kind !== 'index') return {};
    owner = owner.object;
  }
  let value: Value = UNKNOWN;
  // Its effects were recorded when the receiver was evaluated.
  collect(frame, () => (value = evaluate(machine, frame, owner)));
  const isClient = alternatives(value)
    .map((each) => externalOfReceiver(machine, each))
    .some((each) => each !== null && `${each.module}:${each.type}` === client);
  return isClient ? { owner: spanOf(frame.file, owner) } : {};
}

/** What a call gives, or else what the ports of the class say of it. */
function orPromised(machine: Machine, object: Value, method: string, given: Value): Value {
  return given.kind === 'unknown' && object.kind === 'instance'
    ? orElse(promisedResult(machine, object.ref, method), given)
    : given;
}

/** Calls a function of which only its type is known. */
function callMaker(machine: Machine, frame: Frame, { of }: Extract<Value, { kind: 'maker' }>, call: Call): Value {
  callUnknown(machine, frame, UNKNOWN, call);
  return of;
}

function calleeOf({ module, type }: ExternalValue, member: string): Outcome['callee'] {
  return { kind: 'external', module, type, member };
}

/** Whether an instance of a package can be called: `knex('orders')`. */
function isCallable(machine: Machine, value: Value): value is ExternalValue {
  if (value.kind !== 'external') return false;
  const type = `${value.module}:${value.type}`;
  return machine.catalog.type(type)?.members['()'] !== undefined || machine.catalog.effect(type, '') !== undefined;
}

/** Ways to call a function that runs in a transaction. */
const WITHIN = new Set(['default', 'deferred', 'immediate', 'exclusive']);

/** `fn.call(this, a)`, `fn.apply(this, [a])`; `fn.bind(this)` is the function itself. */
export function callThrough(
  machine: Machine,
  frame: Frame,
  fn: Extract<Value, { kind: 'function' | 'method' }>,
  call: Call,
): Outcome {
  const callee: Outcome['callee'] = { kind: 'unknown', text: call.method as string };
  if (fn.kind === 'function' && fn.within !== undefined && WITHIN.has(call.method as string))
    return { value: invoke(machine, frame, fn, call, false).value, callee, receiver: null };
  if (call.method === 'bind') {
    const value = bound(fn, call.args.slice(1));
    if (frame.ref.name === MODULE) noteBound(machine, value);
    return { value, callee, receiver: null };
  }
  if (call.method !== 'call' && call.method !== 'apply')
    return { value: callUnknown(machine, frame, fn, call), callee, receiver: null };
  const [, list] = call.fact.args;
  const isSpread = call.method === 'apply';
  const given = call.args[1];
  const args = !isSpread
    ? call.args.slice(1)
    : given?.kind === 'array' && !isAnything(given)
      ? given.items
      : given === undefined || fn.kind !== 'function'
        ? []
        : machine.program.functionFact(fn.file, fn.id).parameters.map(() => UNKNOWN);
  const facts = !isSpread ? call.fact.args.slice(1) : list?.kind === 'array' ? list.items : [];
  const inner: Call = { ...call, args, fact: { ...call.fact, args: facts } };
  return {
    value:
      fn.kind === 'method' ? callMethod(machine, frame, fn, inner) : invoke(machine, frame, fn, inner, false).value,
    callee,
    receiver: null,
  };
}

/** A list of any number of things that nothing is known of. */
function isAnything(list: Extract<Value, { kind: 'array' }>): boolean {
  return list.items.length === 1 && list.items[0]?.kind === 'unknown';
}

/** What a module binds a function to, whoever calls it as an entry gives it: `export const handler = place.bind(null, { orders, queue })`. */
function noteBound({ handlers }: Machine, fn: Value): void {
  if (fn.kind !== 'function' || fn.preset === undefined) return;
  const key = functionKey(fn.file, fn.id);
  if (!handlers.has(key)) handlers.set(key, fn.preset);
}

/** Calls a method that was taken off its object. The code does not show what it goes through. */
function callMethod(
  machine: Machine,
  frame: Frame,
  { object, name, preset = [] }: Extract<Value, { kind: 'method' }>,
  call: Call,
): Value {
  // What was given before is not written at the call.
  const given =
    preset.length === 0 ? call : { ...call, args: [...preset, ...call.args], fact: { ...call.fact, args: [] } };
  return callExternal(machine, frame, object, { ...given, receiver: null, method: name });
}

function baseWithTransaction(
  machine: Machine,
  object: Extract<Value, { kind: 'instance' }>,
): ReturnType<typeof externalBase> {
  const base = externalBase(machine, object.ref);
  return base === null ? null : { ...base, transaction: object.transaction };
}

function callValue(machine: Machine, frame: Frame, target: Value, call: Call): Outcome {
  if (target.kind === 'function') {
    const { value, ref } = invoke(machine, frame, target, call, false);
    // Which argument is which parameter can't be told from such a call.
    const callee: Outcome['callee'] =
      target.preset === undefined ? { kind: 'project', functions: [ref] } : { kind: 'unknown', text: ref.name };
    return { value, callee, receiver: null };
  }
  if (target.kind === 'method')
    return {
      value: callMethod(machine, frame, target, call),
      callee: { kind: 'unknown', text: target.name },
      receiver: null,
    };
  if (target.kind === 'symbol') {
    return {
      value: callSymbol(machine, frame, target.module, target.name, call),
      callee: { kind: 'external', module: target.module, type: null, member: target.name },
      receiver: null,
    };
  }
  if (isCallable(machine, target))
    return {
      value: callExternal(machine, frame, target, { ...call, receiver: call.fact.callee, method: '' }),
      callee: calleeOf(target, ''),
      receiver: null,
    };
  if (call.fact.callee.kind === 'super' && subscribesBase(machine, frame, call))
    return { value: UNKNOWN, callee: { kind: 'unknown', text: '' }, receiver: null };
  if (call.fact.callee.kind === 'index')
    noteComputed(machine, frame, evaluate(machine, frame, call.fact.callee.object), call);
  const name = call.fact.callee.kind === 'name' ? call.fact.callee.name : '';
  if (target.kind === 'maker')
    return { value: callMaker(machine, frame, target, call), callee: { kind: 'unknown', text: name }, receiver: null };
  if (target.kind === 'resolver') resolve(target, call);
  if (target.kind === 'unknown' && target.runs !== undefined)
    return {
      value: union(...target.runs.map((fn) => invoke(machine, frame, fn, call, false).value)),
      callee: { kind: 'unknown', text: name },
      receiver: null,
    };
  return { value: callUnknown(machine, frame, target, call), callee: { kind: 'unknown', text: name }, receiver: null };
}
