import { withMethods } from '../values/methods.js';
import { instanceOf } from '../values/instances.js';
import type { HookCall, HookMatcher } from '../../adapters/adapter.js';
import { argument } from '../run/arguments.js';
import { childrenOf, type Node, type WriteEffect } from './effects.js';
import type { MostlyInside } from './mostly-inside.js';
import { evaluate } from '../run/evaluate.js';
import type { DecoratorFact, FileFacts, FunctionFact } from '../facts.js';
import { functionKey, functionRef, spanOf, transactionAt, type Machine } from '../run/machine.js';
import { handOver, knownNames } from '../run/closures.js';
import { externalBase } from '../values/heritage.js';
import { moduleFrame } from '../values/modules.js';
import { symbolKey } from '../program/program.js';
import {
  alternatives,
  externalOf,
  UNKNOWN,
  type ExternalValue,
  type FunctionValue,
  type Value,
} from '../values/values.js';

/** A function that an ORM calls around a write, and where it was told so. */
export interface Hook {
  /** Null: the hook itself runs the write. */
  readonly matcher: (Pick<HookMatcher, 'name' | 'isInside'> & { readonly orm: string }) | null;
  readonly file: string;
  readonly at: { readonly start: number; readonly end: number; readonly line: number };
  /** Entity or table. */
  readonly target: string | null;
}

/** A hook that is a function given in a call. */
export interface GivenHook extends Hook {
  readonly value: FunctionValue;
}

/** What a function does that an ORM calls around a write: the write comes first, and is committed then or is not. */
export function withHookedWrite(
  machine: Machine,
  { file, fact, nodes }: { readonly file: string; readonly fact: FunctionFact; readonly nodes: readonly Node[] },
  isMostlyInside: MostlyInside,
): readonly Node[] {
  const hook = machine.hooks.get(functionKey(file, fact.id)) ?? hookOf(machine, file, fact);
  if (hook === null || hook.matcher === null) return nodes;
  const { matcher, at, target } = hook;
  const span = spanOf(hook.file, at);
  // One that sees to it that its event waits for the commit has asked whether there is a transaction.
  const isInside =
    matcher.isInside === 'as-written'
      ? isMostlyInside(matcher.orm, target) && !nodes.some(isDeferred)
      : matcher.isInside;
  const transaction = transactionAt(
    machine,
    { style: 'ambient', span, function: functionRef(machine, file, fact).name },
    null,
  );
  const write: WriteEffect = {
    kind: 'write',
    span,
    line: at.line,
    awaited: true,
    orm: matcher.orm,
    operation: matcher.name,
    target,
    receiver: null,
    isHandedIn: false,
    ...(isInside ? { isHooked: true } : {}),
    transaction: isInside ? { kind: 'handle', transaction } : { kind: 'none' },
  };
  return isInside
    ? [{ kind: 'scope', transaction, ambient: 'no', body: [write, ...nodes], line: at.line }]
    : [write, ...nodes];
}

function isDeferred(node: Node): boolean {
  return node.kind === 'deferred' || childrenOf(node).some((nodes) => nodes.some(isDeferred));
}

/** By a decorator of the method or of its class, by the interface that this implements, or the class that it extends. */
function hookOf(machine: Machine, file: string, fact: FunctionFact): Hook | null {
  for (const decorator of fact.decorators) {
    const symbol = machine.program.lookup(file, decorator.name);
    const matcher = symbol?.kind === 'external' ? machine.catalog.hook(symbolKey(symbol), null) : undefined;
    const target = fact.classId === null ? null : machine.program.classFact({ file, id: fact.classId }).name;
    if (matcher !== undefined) return { matcher, file, at: decorator, target };
  }
  if (fact.classId === null || fact.name === null) return null;
  const ref = { file, id: fact.classId };
  const at = { start: fact.start, end: fact.nameEnd, line: fact.line };
  const { interfaces, decorators } = machine.program.classFact(ref);
  for (const { name } of [...interfaces, ...decorators]) {
    const symbol = machine.program.lookup(file, name);
    const matcher = symbol?.kind === 'external' ? machine.catalog.hook(symbolKey(symbol), fact.name) : undefined;
    if (matcher !== undefined) return { matcher, file, at, target: null };
  }
  const base = externalBase(machine, ref);
  const matcher = base === null ? undefined : machine.catalog.hook(`${base.module}:${base.type}`, fact.name);
  return matcher === undefined ? null : { matcher, file, at, target: base?.target ?? null };
}

/** A call, or a decorator, that gives an ORM functions. */
interface HookingCall {
  readonly args: readonly Value[];
  readonly method: string;
  readonly at: Hook['at'];
  readonly on?: ExternalValue;
}

/** Notes the functions that a call gives an ORM to call around its writes. True: that is all that the call is for. */
export function noteHooks(
  machine: Machine,
  file: string,
  matcher: OwnHookCall,
  call: HookingCall,
  target: string | null,
): boolean {
  const { given } = matcher;
  const row =
    matcher.row === undefined || call.on === undefined
      ? null
      : rowOf(machine, externalOf(matcher.row.yields, { target, extra: call.on.extra, isRow: true }), call.on);
  const source = { machine, file, matcher, at: call.at, row };
  if ('object' in given) {
    noteObject(source, argument(call, given.object), target, given.byEntity === true);
    return false;
  }
  const callbacks = given.callback.map((path) => argument(call, path));
  for (const event of given.event === 'call' ? [call.method] : textsOf(argument(call, given.event), matcher))
    for (const value of callbacks) noteHook(source, event, value, target);
  return true;
}

/** The row of a hook, with the methods that the class or the model has which the hook is given to. */
function rowOf(machine: Machine, row: ExternalValue, { heir }: ExternalValue): Value {
  if (heir !== undefined) return instanceOf(heir);
  return row.extra === null ? withMethods(machine, row, row.target) : row;
}

type OwnHookCall = HookCall & { readonly orm: string };

interface HookSource {
  readonly machine: Machine;
  readonly file: string;
  readonly matcher: OwnHookCall;
  readonly at: Hook['at'];
  readonly row: Value | null;
}

function noteObject(source: HookSource, object: Value, target: string | null, isByEntity: boolean): void {
  for (const [name, value] of fieldsOf(object)) {
    if (isByEntity && value.kind === 'object') noteObject(source, value, name.startsWith('$') ? null : name, false);
    else noteHook(source, name, value, target);
  }
}

function noteHook(
  { machine, file, matcher, at, row }: HookSource,
  event: string | null,
  given: Value,
  target: string | null,
): void {
  // Which event it is may not be known: then it may be a write.
  const hook = event === null ? Object.values(matcher.events)[0] : matcher.events[event];
  for (const value of alternatives(given).flatMap((one) => (one.kind === 'array' ? one.items : [one]))) {
    if (value.kind !== 'function') continue;
    const isOfRow = row !== null && matcher.row?.events.includes(event ?? '') === true;
    if (isOfRow && !machine.program.functionFact(value.file, value.id).isArrow)
      machine.owners.set(functionKey(value.file, value.id), row);
    const known = machine.hooks.get(functionKey(value.file, value.id));
    if (hook === undefined) handOver(machine, [value]);
    // A plug-in that is run by itself is given no options.
    else if (known === undefined || knownNames(known.value) <= knownNames(value))
      machine.hooks.set(functionKey(value.file, value.id), {
        file,
        at,
        target,
        matcher: matcher.through === undefined ? { ...hook, orm: matcher.orm } : null,
        value:
          matcher.through === undefined
            ? isOfRow && matcher.row?.isGiven === true
              ? { ...value, preset: [row] }
              : value
            : { ...value, preset: presetOf(matcher.through, target) },
      });
  }
}

/** What the hook is called with: the write is one of its parameters, or a property of one. */
function presetOf({ parameter, yields }: NonNullable<HookCall['through']>, target: string | null): Value[] {
  const write = externalOf(yields, { target });
  if (typeof parameter === 'number') return [...Array.from({ length: parameter }, () => UNKNOWN), write];
  return [
    ...Array.from({ length: parameter.argument }, () => UNKNOWN),
    { kind: 'object', fields: new Map([[parameter.property, write]]), id: `hook:${yields}:${target ?? ''}` },
  ];
}

function fieldsOf(value: Value): Iterable<readonly [string, Value]> {
  return value.kind === 'object' ? value.fields : [];
}

/** Texts of a value or of a list; those of a list that are writes come alone. */
function textsOf(value: Value, { events }: HookCall): readonly (string | null)[] {
  const texts = alternatives(value)
    .flatMap((one) => (one.kind === 'array' ? one.items : [one]))
    .map((one) => (one.kind === 'string' ? one.value : null));
  const writes = texts.filter((text) => text === null || events[text] !== undefined);
  return writes.length > 0 ? writes.slice(0, 1) : texts;
}

/** Notes the functions in decorators of classes: `@post<Order>('save', tell)`. */
export function noteDecoratorHooks(machine: Machine, { file, classes }: FileFacts): void {
  for (const { name, decorators } of classes)
    for (const decorator of decorators) noteDecorator(machine, file, decorator, name);
}

function noteDecorator(machine: Machine, file: string, decorator: DecoratorFact, target: string | null): void {
  const symbol = machine.program.lookup(file, decorator.name);
  const matcher = symbol?.kind === 'external' ? machine.catalog.hookCall(`${symbol.module}:*`, symbol.name) : undefined;
  if (symbol?.kind !== 'external' || matcher === undefined) return;
  const frame = moduleFrame(machine, file);
  const args = decorator.args.map((arg) => evaluate(machine, frame, arg));
  noteHooks(machine, file, matcher, { args, method: symbol.name, at: decorator }, target);
}
