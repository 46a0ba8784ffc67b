import { proxyOf } from './reflection.js';
import { madeWithHandle } from '../values/own-handles.js';
import { noteHooks } from '../effects/hook-registrations.js';
import { streamMethods } from './streams.js';
import { allTexts } from './arguments.js';
import { asNewRow } from '../effects/entities.js';
import { givenByConstructor, madeFor, newInstance, pushConstruction } from './constructions.js';
import { isMadeOften, siteKey } from '../values/sites.js';
import { jobTransaction } from '../effects/jobs.js';
import { holdsHandle } from '../effects/joins.js';
import { noteSubscribers } from '../buses/note-subscribers.js';
import { tableGiven } from '../values/tables-given.js';
import type { Expression } from '../facts.js';
import { withMethods } from '../values/methods.js';
import type { ClassRef } from '../program/program.js';
import { functionKey, withIdentity, type Frame, type Machine } from './machine.js';
import { handOver } from './closures.js';
import { madeToHold } from '../values/held.js';
import { itemsOf } from '../values/collections.js';
import { mapOf } from '../values/maps.js';
import { newPromise } from './promises.js';
import { runFunction } from './run.js';
import { runnersOf } from '../values/runners.js';
import { collect } from './steps.js';
import { MAPS, typeValue, withTypeArgs } from '../values/typing.js';
import {
  allAlternatives,
  alternatives,
  externalOf,
  OF_THE_LANGUAGE,
  union,
  UNKNOWN,
  type FunctionValue,
  type Value,
} from '../values/values.js';
import { evaluate } from './evaluate.js';

/** What `new` makes. */
export function newValue(machine: Machine, frame: Frame, e: Extract<Expression, { kind: 'new' }>): Value {
  const callee = evaluate(machine, frame, e.callee);
  const args = e.args.map((arg) => evaluate(machine, frame, arg));
  if (
    e.callee.kind === 'name' &&
    e.callee.name === 'Promise' &&
    (callee.kind === 'unknown' || callee.kind === 'symbol')
  )
    return newPromise(machine, frame, e, args);
  const ofLanguage =
    e.callee.kind === 'name' && machine.program.lookup(frame.file, e.callee.name) === null ? e.callee.name : '';
  if (MAPS.has(ofLanguage)) return newMap(machine, frame, e);
  if (ofLanguage === 'Set')
    return args[0]?.kind === 'array' || args[0]?.kind === 'map' ? itemsOf(args[0]) : { kind: 'array', items: [] };
  if (ofLanguage === 'Proxy') return proxyOf(machine, frame, args);
  handOver(machine, args);
  return union(
    ...alternatives(callee).map((value): Value => {
      if (value.kind === 'class') {
        const made = madeToHold(
          machine,
          frame.file,
          madeWith(machine, placed(machine, value.ref, siteKey(frame.file, e), args), args),
          e.typeArgs,
        );
        pushConstruction(machine, frame, { ref: value.ref, self: made, args }, e);
        return givenByConstructor(machine, frame, { ref: value.ref, self: made, args }) ?? made;
      }
      if (value.kind === 'function') return madeBy(machine, frame, value, { e, args });
      if (value.kind === 'external' && machine.catalog.type(`${value.module}:${value.type}`)?.isEntity === true)
        return asNewRow(machine, value);
      if (value.kind === 'symbol')
        return externalInstance(machine, frame, machine.catalog.canonical(`${value.module}:${value.name}`), e, args);
      return ofLanguage !== '' && value.kind === 'unknown' ? OF_THE_LANGUAGE : UNKNOWN;
    }),
  );
}

/** A class with the place where an object of it is made, where that is given functions, and others elsewhere. */
function placed(machine: Machine, ref: ClassRef, madeAt: string, args: readonly Value[]): ClassRef {
  const isFunction = ({ kind }: Value): boolean => kind === 'function';
  return args.some((arg) => isFunction(arg) || (arg.kind === 'object' && [...arg.fields.values()].some(isFunction))) &&
    isMadeOften(machine.program, ref)
    ? { ...ref, madeAt }
    : ref;
}

/** What a function makes that is called with `new`: what it puts on `this`, or what it gives. */
function madeBy(
  machine: Machine,
  frame: Frame,
  fn: FunctionValue,
  { e, args }: { readonly e: Extract<Expression, { kind: 'new' }>; readonly args: readonly Value[] },
): Value {
  const made: Value = { kind: 'object', fields: new Map(), id: `new:${frame.file}:${e.start}` };
  const { value } = runFunction(machine, { value: { ...fn, self: made }, args, home: frame.home });
  machine.called.add(functionKey(fn.file, fn.id));
  handOver(machine, [made]);
  return value.kind === 'unknown' || value.kind === 'undefined' ? made : value;
}

/** A map of the pairs that it is given, and of what its type says it holds. */
function newMap(
  machine: Machine,
  frame: Frame,
  { args: [pairs], typeArgs }: Extract<Expression, { kind: 'new' }>,
): Value {
  const values = typeArgs.slice(1).map((type) => typeValue(machine, frame.file, type));
  collect(frame, () => {
    for (const pair of pairs?.kind === 'array' ? pairs.items : [])
      if (pair.kind === 'array' && pair.items[1] !== undefined) values.push(evaluate(machine, frame, pair.items[1]));
  });
  handOver(machine, values);
  return mapOf(values);
}

/** An instance of a class; one that is given the handle of a transaction keeps it. */
function madeWith(machine: Machine, ref: ClassRef, args: readonly Value[]): Value {
  const handle = args
    .flatMap(alternatives)
    .find((arg) => (arg.kind === 'external' || arg.kind === 'instance') && arg.transaction.kind !== 'none');
  const row = asNewRow(machine, newInstance(machine, ref));
  const table = row.kind === 'instance' ? tableGiven(machine, ref, args) : null;
  const named = table === null ? row : { ...row, table };
  const functions = allAlternatives(args).flatMap((arg) =>
    arg.kind === 'function' ? functionKey(arg.file, arg.id) : [],
  );
  const given = functions.length > 0 ? { ...named, functions } : named;
  const made =
    given.kind === 'instance' && args.some((arg) => holdsHandle(machine, arg))
      ? madeWithHandle(machine, given, args)
      : given;
  return handle !== undefined && 'transaction' in handle ? { ...made, transaction: handle.transaction } : made;
}

/** An instance of a class of a package: made for what a text names, with what an object says, with callbacks that it will call. */
function externalInstance(
  machine: Machine,
  frame: Frame,
  name: string,
  e: Extract<Expression, { kind: 'new' }>,
  args: readonly Value[],
): Value {
  const [first] = args;
  const module = name.slice(0, name.lastIndexOf(':'));
  const isKeeper = machine.catalog.type(name)?.keeps !== undefined;
  const own = withTypeArgs(
    machine,
    frame.file,
    externalOf(name, {
      target: isKeeper ? `${frame.file}:${e.start}` : madeFor(machine, name, args),
      extra:
        first?.kind === 'object' && machine.catalog.isCommand(name)
          ? first.fields
          : (streamMethods(module, args) ?? runnersOf(machine, module, args)),
    }),
    e.typeArgs,
  );
  const made = {
    ...(own.extra === null ? withMethods(machine, own, `${frame.file}:${e.start}`) : own),
    ...(machine.catalog.isForeign(own.module) ? { isMade: true } : {}),
  };
  const hook = machine.catalog.hookCall(name, '');
  // Options come last, whatever a constructor takes before them.
  if (hook !== undefined) noteHooks(machine, frame.file, hook, { args: args.slice(-1), method: '', at: e }, null);
  const madeIn = machine.catalog.type(name)?.madeIn;
  const transaction = madeIn === undefined ? undefined : jobTransaction(machine, { args }, madeIn);
  if (transaction !== undefined) return { ...made, transaction };
  const sqlAt = machine.catalog.type(name)?.sqlAt;
  if (sqlAt !== undefined) return { ...made, sql: allTexts({ args }, [sqlAt]) };
  const subscriber = machine.catalog.subscriberCall(name, '');
  const result = withIdentity(machine, frame, made, e);
  if (subscriber !== undefined)
    noteSubscribers(machine, frame, subscriber, result, {
      fact: { ...e, kind: 'call', awaited: false, waited: false, discarded: false, kept: null, tagged: false },
      args,
      receiver: null,
      method: null,
    });
  return result;
}
