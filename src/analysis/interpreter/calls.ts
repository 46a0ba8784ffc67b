// Resolves the callees of a call. Project functions go to `invoke`; library (`external`, `symbol`) and unknown ones go to `callModel`.
import type { Span } from '../../core/place.js';
import type { CallFact, Expression } from '../../ir/facts.js';
import { kindsIn, type CallNode, type Node } from '../domain/effects.js';
import {
  allAlternatives,
  alternatives,
  orElse,
  union,
  UNKNOWN,
  type ExternalValue,
  type FunctionValue,
  type Value,
} from '../domain/values.js';
import { classKey, functionKey, MODULE, spanOf } from '../symbols/keys.js';
import { isLink, isObserver, runChain } from './chains.js';
import { externalBase, externalSuper } from './class-hierarchy.js';
import { findExtraExport } from './commonjs.js';
import { markConstant } from './constants.js';
import { pushSuper } from './constructions.js';
import { declaredResult } from './declared-results.js';
import { runLazyArguments } from './described-work.js';
import { evaluate, withAccessSite } from './evaluate.js';
import { groupsOf } from './field-based.js';
import { readFunctionProperty } from './function-properties.js';
import { globalName } from './globals.js';
import { callInGroup } from './groups.js';
import { findHandleByUse } from './handles-by-use.js';
import { invoke } from './invoke.js';
import { spreadOut } from './language-calls.js';
import { noteListeners } from './listeners.js';
import { memberValue } from './members.js';
import { callModel } from './model.js';
import { expandComputedCall } from './named-calls.js';
import { noteNext } from './next-handlers.js';
import { resolve } from './promises.js';
import { asMethod, bound } from './prototypes.js';
import { runsWithCallback, isWrittenQuery } from './queries.js';
import { classesAmong } from './receiver-classes.js';
import { recordCall, type Outcome } from './record-call.js';
import { registersHandlers } from './registrations.js';
import type { Frame, InterpreterState } from './state.js';
import { collect, pushChoice } from './steps.js';
import { withoutPassThroughs } from './transaction-runners.js';
import { noteUnknownStore } from './unknown-stores.js';
import { noteComputed, noteLeftOut } from './unresolved-calls.js';
import { holdsHandle } from './transaction-handles.js';

/** A call site with its arguments evaluated. */
export interface Call {
  readonly fact: CallFact;
  readonly args: readonly Value[];
  readonly receiver: Expression | null;
  readonly method: string | null;
  /** The effects of evaluating the arguments, if the callee runs them in a transaction. */
  readonly batch?: readonly Node[];
  /** The field that holds the receiver, and the receiver's possible classes. */
  readonly among?: Omit<NonNullable<CallNode['among']>, 'chosen'> | undefined;
  /** True if the caller has already read from the database or staged a change, so that an ORM's flush may write. */
  readonly isTouched?: boolean;
}

/** Evaluates a call: the receiver, the arguments, then each possible callee. */
export function evaluateCall(state: InterpreterState, frame: Frame, written: CallFact): Value {
  // `orders[isNew ? 'add' : 'save'](order)` expands to one call per name.
  const named = expandComputedCall(state, frame, written);
  if (named.length > 1) return evaluateEither(state, frame, named);
  const fact = named[0] as CallFact;
  const special = state.model.specialForm(state, frame, fact);
  if (special !== null) return special;
  const member =
    fact.callee.kind === 'member' &&
    globalName(fact.callee) === null &&
    findExtraExport(state, frame, fact.callee) === null
      ? fact.callee
      : null;
  const receiver = member?.object ?? null;
  const method = member?.name ?? null;
  const base = receiver?.kind === 'super' && method !== null ? externalSuper(state, frame, method) : null;
  const isSuper = base === null && (receiver?.kind === 'super' || fact.callee.kind === 'super');
  let object: Value = base ?? UNKNOWN;
  const receiverEffects =
    base !== null || receiver === null || isSuper
      ? []
      : collect(frame, () => {
          object = evaluate(state, frame, receiver);
        });
  const mayBeHandle = state.isJavaScript && receiver !== null && !isSuper;
  if (mayBeHandle) object = findHandleByUse(state, frame, { fact, object, args: null }) ?? object;
  // `save().then(…)` or `query.exec(callback)`: `runChain` adds the receiver's effects, and then the callbacks'.
  const isChain =
    state.isJavaScript &&
    (isLink(method, object) ||
      isObserver(fact, method) ||
      (fact.args.length > 0 && runsWithCallback(state, object, method))) &&
    receiver !== null &&
    !alternatives(object).some(
      (each) => hasMethod(state, frame, each, method as string) || isHook(state, each, method as string),
    );
  if (!isChain) frame.nodes.push(...receiverEffects);
  const target = receiver === null || isSuper ? evaluate(state, frame, fact.callee) : UNKNOWN;
  const wasRegistering = frame.registers;
  const isRegistration =
    state.isJavaScript && registersHandlers(state, frame.file, fact, receiver === null ? target : object);
  frame.registers ||= isRegistration;
  // `of(runner).pipe(switchMap((runner) => …))`. An observable has the abstract value of what it emits.
  if (method === 'pipe' && holdsHandle(state, object)) frame.piped = { operator: fact.args[0], value: object };
  let args: readonly Value[] = [];
  const argumentEffects = collect(frame, () => {
    args = fact.args.map((arg) => markConstant(state, frame, arg, evaluate(state, frame, arg)));
  });
  // `prisma.$transaction([create(a), create(b)])`: the model adds the arguments' effects, inside the transaction.
  const isBatch = method !== null && alternatives(object).some((each) => takesBatch(state, each, method));
  const argumentsStart = frame.nodes.length;
  if (!isBatch) frame.nodes.push(...argumentEffects);
  const expanded = spreadOut(fact, args);
  const spread = state.model.arguments(state, frame, expanded) ?? expanded;
  if (mayBeHandle) object = findHandleByUse(state, frame, { fact, object, args: spread.args }) ?? object;
  const callStart = frame.nodes.length;
  const outcomes: Outcome[] = [];
  const readsBefore = frame.reads;
  // The possible receivers or callees. An `undefined` receiver stands for its value at other times (`otherwise`).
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
    batch: isBatch ? argumentEffects : undefined,
    among: classesAmong(frame, receiver, candidates),
    isTouched: frame.reads,
  };
  frame.reads = false;
  const runOne = (candidate: Value): void => {
    outcomes.push(
      receiver !== null && !isSuper
        ? callMember(state, frame, candidate, call)
        : callValue(state, frame, candidate, call),
    );
  };
  if (fact.callee.kind === 'super') pushSuper(state, frame, call);
  if (isChain)
    outcomes.push({
      value: runChain(state, frame, call, { nodes: receiverEffects, value: object }),
      callee: { kind: 'unknown', text: method as string },
      receiver: null,
    });
  else if (candidates.length === 1) runOne(candidates[0] as Value);
  else
    pushDistinct(
      frame,
      withoutPassThroughs(
        frame,
        fact,
        candidates.map((candidate) => collect(frame, () => runOne(candidate))),
      ),
    );
  if (candidates.length > 1 || object.kind === 'instance') noteLeftOut(state, frame, { call, followed: candidates });
  recordCall(state, frame, fact, { outcomes, kinds: kindsIn(frame.nodes, callStart) });
  runLazyArguments(state, frame, fact, { args: argumentsStart, call: callStart });
  frame.reads = frame.reads || readsBefore;
  frame.registers = wasRegistering;
  if (isRegistration) noteNext(state, method, args);
  if (state.isJavaScript) noteListeners(state, call, { object: receiver === null ? target : object, outcomes });
  const value = union(...outcomes.map((outcome) => outcome.value));
  return isRegistration && value.kind === 'unknown' ? object : value;
}

/** Whether a call runs the writes among its arguments in a transaction. */
function takesBatch(state: InterpreterState, object: Value, method: string): boolean {
  const external = externalOfReceiver(state, object);
  const matcher =
    external === null ? undefined : state.catalog.transaction(`${external.module}:${external.type}`, method);
  return matcher?.style === 'callback' && matcher.batch === true;
}

/** Returns the library value that handles methods the project does not define: the receiver itself or its external base class. */
function externalOfReceiver(state: InterpreterState, object: Value): ExternalValue | null {
  return object.kind === 'external'
    ? object
    : object.kind === 'instance'
      ? baseWithTransaction(state, object)
      : object.kind === 'class'
        ? externalBase(state, object.ref)
        : null;
}

/** Evaluates calls as branches, of which one runs. */
function evaluateEither(state: InterpreterState, frame: Frame, calls: readonly CallFact[]): Value {
  const values: Value[] = [];
  pushDistinct(
    frame,
    calls.map((call) => collect(frame, () => values.push(evaluateCall(state, frame, call)))),
  );
  return union(...values);
}

function hasMethod(state: InterpreterState, frame: Frame, object: Value, method: string): boolean {
  return alternatives(memberValue(state, frame, object, method)).some((value) => value.kind === 'function');
}

/** True if a method named like a promise continuation is really an after-commit hook or a bus subscription. */
function isHook({ catalog }: InterpreterState, object: Value, method: string): boolean {
  if (object.kind !== 'external') return false;
  const type = `${object.module}:${object.type}`;
  return (
    catalog.transaction(type, method)?.style === 'after-commit' || catalog.subscriberCall(type, method) !== undefined
  );
}

/** Adds the effects of the possible callees as a choice, without duplicates. */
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
export function callMember(state: InterpreterState, frame: Frame, object: Value, call: Call): Outcome {
  const method = call.method as string;
  // A `written` value wraps the result of a write (`of`).
  if (object.kind === 'written' && !isWrittenQuery(state, object) && object.of.kind !== 'unknown')
    return callMember(state, frame, object.of, call);
  if (
    object.kind === 'method' ||
    (object.kind === 'function' && readFunctionProperty(state, object, method).kind === 'unknown')
  )
    return callThrough(state, frame, object, call);
  const member = withAccessSite(frame, call.fact, () => memberValue(state, frame, object, method));
  const functions = alternatives(member)
    .map((value) => (object.kind === 'object' ? asMethod(state, value, object) : value))
    .filter((value): value is FunctionValue => value.kind === 'function');
  if (functions.length > 0) {
    const values: ReturnType<typeof invoke>[] = [];
    const isGuess = (object.kind === 'instance' || object.kind === 'object') && object.isGuess === true;
    pushDistinct(
      frame,
      functions.map((fn) =>
        collect(frame, () => {
          values.push(
            invoke(
              state,
              frame,
              fn,
              call,
              isGuess,
              object.kind === 'instance' && call.among !== undefined
                ? { chosen: classKey(object.ref), ...call.among }
                : undefined,
            ),
          );
          noteUnknownStore(state, frame, { call, object, fn });
        }),
      ),
    );
    return {
      value: orDeclaredResult(state, object, method, union(...values.map((v) => v.value))),
      callee: { kind: 'project', functions: values.map((v) => v.ref) },
      receiver: null,
    };
  }
  const maker = alternatives(member).find((value) => value.kind === 'maker');
  if (maker !== undefined)
    return { value: callByType(state, frame, maker, call), callee: { kind: 'unknown', text: method }, receiver: null };
  // `const tools = { send: producer.send.bind(producer) }; tools.send(…);`
  const detachedMethod =
    object.kind === 'object' ? alternatives(member).find((value) => value.kind === 'method') : undefined;
  if (detachedMethod !== undefined)
    return {
      value: callDetachedMethod(state, frame, detachedMethod, call),
      callee: calleeOf(detachedMethod.object, detachedMethod.name),
      receiver: null,
    };
  const callable = alternatives(member).find((value): value is ExternalValue => isCallable(state, value));
  if (callable !== undefined)
    return {
      value: callModel(
        state,
        frame,
        { kind: 'method', receiver: callable },
        { ...call, receiver: call.fact.callee, method: '' },
      ),
      callee: calleeOf(callable, method),
      receiver: null,
    };
  if (isWrittenQuery(state, object))
    return {
      value: callModel(state, frame, { kind: 'query', query: object }, call),
      callee: calleeOf(object.of, method),
      receiver: null,
    };
  const external = externalOfReceiver(state, object);
  if (external !== null) {
    const value = orDeclaredResult(
      state,
      object,
      method,
      callModel(state, frame, { kind: 'method', receiver: external }, call),
    );
    const receiver =
      call.receiver === null
        ? null
        : {
            span: spanOf(frame.file, call.receiver),
            module: external.module,
            type: external.type,
            ...ownerOf(state, frame, external, call.receiver),
            ...(external.usedAs === undefined ? {} : { usedAs: external.usedAs }),
          };
    return { value, callee: calleeOf(external, method), receiver };
  }
  if (object.kind === 'symbol') {
    const name = object.name === '*' || object.name === 'default' ? method : `${object.name}.${method}`;
    return {
      value: callModel(state, frame, { kind: 'export', module: object.module, name }, call),
      callee: { kind: 'external', module: object.module, type: null, member: name },
      receiver: null,
    };
  }
  const plugInResult =
    state.isJavaScript && (object.kind === 'object' || (object.kind === 'unknown' && object.foreign === undefined))
      ? callInGroup(state, frame, { groups: groupsOf(state), call }) // a function that a plug-in contributes
      : null;
  const value = plugInResult ?? callModel(state, frame, { kind: 'unknown', object }, call);
  const isOfLanguage =
    object.kind === 'array' || object.kind === 'map' || object.kind === 'string' || object.kind === 'template';
  const foreign = object.kind === 'unknown' && object.foreign !== undefined ? { package: object.foreign } : {};
  return { value, callee: { kind: 'unknown', text: method, isOfLanguage, ...foreign }, receiver: null };
}

/** Returns the span of the client in a receiver: `this.prisma` in `this.prisma.order`. Empty for a delegate that is kept in a field. */
function ownerOf(
  state: InterpreterState,
  frame: Frame,
  { module, type, usedAs }: ExternalValue,
  receiver: Expression,
): { owner?: Span } {
  const { client, depth = 0 } = state.catalog.type(`${module}:${type}`)?.memberOf ?? {};
  if (client === undefined) return {};
  let owner = receiver;
  for (let level = 0; level < depth; level += 1) {
    if (owner.kind !== 'member' && owner.kind !== 'index') return {};
    owner = owner.object;
  }
  if (usedAs !== undefined) return { owner: spanOf(frame.file, owner) };
  let value: Value = UNKNOWN;
  // Its effects were recorded when the receiver was evaluated.
  collect(frame, () => (value = evaluate(state, frame, owner)));
  const isClient = alternatives(value)
    .map((each) => externalOfReceiver(state, each))
    .some((each) => each !== null && `${each.module}:${each.type}` === client);
  return isClient ? { owner: spanOf(frame.file, owner) } : {};
}

/** Returns `result`, or if it is unknown, the return type declared by the receiver's class, bases or interfaces. */
function orDeclaredResult(state: InterpreterState, object: Value, method: string, result: Value): Value {
  return result.kind === 'unknown' && object.kind === 'instance'
    ? orElse(declaredResult(state, object.ref, method), result)
    : result;
}

/** Calls a function known only by its type, and returns its declared result. */
function callByType(
  state: InterpreterState,
  frame: Frame,
  { of }: Extract<Value, { kind: 'maker' }>,
  call: Call,
): Value {
  callModel(state, frame, { kind: 'unknown', object: UNKNOWN }, call);
  return of;
}

function calleeOf({ module, type }: ExternalValue, member: string): Outcome['callee'] {
  return { kind: 'external', module, type, member };
}

/** True for a library value that can be called: `knex('orders')`. Adapters list such a call as the member `()` or the method `''`. */
function isCallable(state: InterpreterState, value: Value): value is ExternalValue {
  if (value.kind !== 'external') return false;
  const type = `${value.module}:${value.type}`;
  return state.catalog.type(type)?.members['()'] !== undefined || state.catalog.effect(type, '') !== undefined;
}

/** Methods that call a function that a library has wrapped in a transaction (`fn.within`): `insertAll.immediate(rows)`. */
const TRANSACTION_MODES = new Set(['default', 'deferred', 'immediate', 'exclusive']);

/** Calls a method of a function: `fn.call(this, a)`, `fn.apply(this, [a])`. `fn.bind(this, a)` returns the function with `a` bound. */
export function callThrough(
  state: InterpreterState,
  frame: Frame,
  fn: Extract<Value, { kind: 'function' | 'method' }>,
  call: Call,
): Outcome {
  const callee: Outcome['callee'] = { kind: 'unknown', text: call.method as string };
  if (fn.kind === 'function' && fn.within !== undefined && TRANSACTION_MODES.has(call.method as string))
    return { value: invoke(state, frame, fn, call, false).value, callee, receiver: null };
  if (call.method === 'bind') {
    const value = bound(fn, call.args.slice(1));
    if (frame.ref.name === MODULE) noteBound(state, value);
    return { value, callee, receiver: null };
  }
  if (call.method !== 'call' && call.method !== 'apply')
    return { value: callModel(state, frame, { kind: 'unknown', object: fn }, call), callee, receiver: null };
  const [, list] = call.fact.args;
  const isSpread = call.method === 'apply';
  const appliedList = call.args[1];
  const args = !isSpread
    ? call.args.slice(1)
    : appliedList?.kind === 'array' && !isUnknownArray(appliedList)
      ? appliedList.items
      : appliedList === undefined || fn.kind !== 'function'
        ? []
        : state.program.functionFact(fn.file, fn.id).parameters.map(() => UNKNOWN);
  const facts = !isSpread ? call.fact.args.slice(1) : list?.kind === 'array' ? list.items : [];
  const inner: Call = { ...call, args, fact: { ...call.fact, args: facts } };
  return {
    value:
      fn.kind === 'method' ? callDetachedMethod(state, frame, fn, inner) : invoke(state, frame, fn, inner, false).value,
    callee,
    receiver: null,
  };
}

/** True for an array of unknown length and contents. */
function isUnknownArray(list: Extract<Value, { kind: 'array' }>): boolean {
  return list.items.length === 1 && list.items[0]?.kind === 'unknown';
}

/** Records arguments bound at top level, for when the function runs as an entry: `export const handler = place.bind(null, { orders, queue })`. */
function noteBound({ handlers }: InterpreterState, fn: Value): void {
  if (fn.kind !== 'function' || fn.preset === undefined) return;
  const key = functionKey(fn.file, fn.id);
  if (!handlers.has(key)) handlers.set(key, fn.preset);
}

/** Calls a library method detached from its object. The call site has no receiver expression. */
export function callDetachedMethod(
  state: InterpreterState,
  frame: Frame,
  { object, name, preset = [] }: Extract<Value, { kind: 'method' }>,
  call: Call,
): Value {
  // Bound arguments have no expressions at this call site.
  const withBound =
    preset.length === 0 ? call : { ...call, args: [...preset, ...call.args], fact: { ...call.fact, args: [] } };
  return callModel(state, frame, { kind: 'method', receiver: object }, { ...withBound, receiver: null, method: name });
}

/** Returns an instance's library base class, in the instance's transaction; null if it has none. */
function baseWithTransaction(
  state: InterpreterState,
  object: Extract<Value, { kind: 'instance' }>,
): ReturnType<typeof externalBase> {
  const base = externalBase(state, object.ref);
  return base === null ? null : { ...base, transaction: object.transaction };
}

/** Calls one alternative of a callee that has no receiver: `save(order)`. */
function callValue(state: InterpreterState, frame: Frame, target: Value, call: Call): Outcome {
  if (target.kind === 'function') {
    const { value, ref } = invoke(state, frame, target, call, false);
    // With bound arguments, positions at the call site do not match the parameters.
    const callee: Outcome['callee'] =
      target.preset === undefined ? { kind: 'project', functions: [ref] } : { kind: 'unknown', text: ref.name };
    return { value, callee, receiver: null };
  }
  if (target.kind === 'method')
    return {
      value: callDetachedMethod(state, frame, target, call),
      callee: { kind: 'unknown', text: target.name },
      receiver: null,
    };
  if (target.kind === 'symbol') {
    return {
      value: callModel(state, frame, { kind: 'export', module: target.module, name: target.name }, call),
      callee: { kind: 'external', module: target.module, type: null, member: target.name },
      receiver: null,
    };
  }
  if (isCallable(state, target))
    return {
      value: callModel(
        state,
        frame,
        { kind: 'method', receiver: target },
        { ...call, receiver: call.fact.callee, method: '' },
      ),
      callee: calleeOf(target, ''),
      receiver: null,
    };
  if (call.fact.callee.kind === 'super' && state.model.call(state, frame, { kind: 'super' }, call) !== null)
    return { value: UNKNOWN, callee: { kind: 'unknown', text: '' }, receiver: null };
  if (call.fact.callee.kind === 'index')
    noteComputed(state, frame, evaluate(state, frame, call.fact.callee.object), call);
  const name = call.fact.callee.kind === 'name' ? call.fact.callee.name : '';
  if (target.kind === 'maker')
    return { value: callByType(state, frame, target, call), callee: { kind: 'unknown', text: name }, receiver: null };
  if (target.kind === 'resolver') resolve(target, call);
  if (target.kind === 'unknown' && target.runs !== undefined)
    return {
      value: union(...target.runs.map((fn) => invoke(state, frame, fn, call, false).value)),
      callee: { kind: 'unknown', text: name },
      receiver: null,
    };
  return {
    value: callModel(state, frame, { kind: 'unknown', object: target }, call),
    callee: { kind: 'unknown', text: name },
    receiver: null,
  };
}
