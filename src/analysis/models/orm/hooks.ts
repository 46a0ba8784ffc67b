import type { HookEvent } from '../../../adapters/adapter.js';
import type { FunctionFact } from '../../../ir/facts.js';
import { childrenOf, hasKind, kindsIn, type DoubtEffect, type Node, type WriteEffect } from '../../domain/effects.js';
import type { ExternalValue, FunctionValue } from '../../domain/values.js';
import { externalBase } from '../../interpreter/class-hierarchy.js';
import { modelState } from '../../interpreter/model-state.js';
import { functionRef, transactionAt, type InterpreterState } from '../../interpreter/state.js';
import { functionKey, spanOf } from '../../symbols/keys.js';
import { symbolKey } from '../../symbols/program.js';
import { runsInTransaction, type SeenWrites } from './firing-writes.js';
import { entitiesOfClass, entitiesOfOwners, entitiesOfSubscriber } from './hook-entities.js';
import { findHookName } from './hook-names.js';

/** A function that an ORM calls around a write, and where it is registered. */
export interface Hook {
  /** The adapter's description of the event. `isInside`: the hook runs before the commit; `as-written` if that depends on the write. */
  readonly matcher: HookEvent & { readonly orm: string };
  /** True if the hook runs the write itself, as in `({ args, query }) => query(args)`. */
  readonly runsWrite?: boolean;
  readonly file: string;
  readonly at: { readonly start: number; readonly end: number; readonly line: number };
  /** Entity or table. */
  readonly target: string | null;
  /** The entities whose writes fire it; empty: any. */
  readonly entities: readonly string[];
}

/** A hook registered by passing a callback: `schema.post('save', fn)`. */
export interface CallbackHook extends Omit<Hook, 'entities'> {
  readonly value: FunctionValue;
  /** The models, schemas or entity names that it is registered on; null: all. */
  readonly owners: readonly (ExternalValue | string | null)[];
}

/** Returns the function's hook registration, or null if it is not a hook. */
export function findHook(state: InterpreterState, file: string, fact: FunctionFact): Hook | null {
  const registered = ormHooks(state).get(functionKey(file, fact.id));
  if (registered !== undefined) return { ...registered, entities: entitiesOfOwners(state, registered.owners) };
  return findDeclaredHook(state, file, fact);
}

/** Returns a hook's effects preceded by the write that fires it, inside a transaction if the hook runs before the commit. */
export function withHookedWrite(
  state: InterpreterState,
  { file, fact, nodes }: { readonly file: string; readonly fact: FunctionFact; readonly nodes: readonly Node[] },
  seen: SeenWrites,
): readonly Node[] {
  const hook = findHook(state, file, fact);
  if (hook === null) {
    const isUncalled = hasKind(kindsIn(nodes), 'publish') && !state.called.has(functionKey(file, fact.id));
    const name = isUncalled ? findHookName(state.program, fact) : null;
    return name === null ? nodes : [unmodelledHook(name, file, fact), ...nodes];
  }
  const { matcher, at, target } = hook;
  if (hasKind(kindsIn(nodes), 'write') && hook.runsWrite !== true) writingHooks(state).push(hook);
  if (matcher.isInside === 'unknown') return [unmodelledHook(matcher.name, hook.file, at), ...nodes];
  const span = spanOf(hook.file, at);
  // A hook that defers its event until the commit has already checked for a transaction.
  const isInside =
    matcher.isInside === 'as-written'
      ? runsInTransaction(state, seen, hook) && !nodes.some(isDeferred)
      : matcher.isInside;
  const transaction = transactionAt(
    state,
    { style: 'ambient', span, function: functionRef(state, file, fact).name },
    null,
  );
  if (hook.runsWrite === true)
    return isInside ? [{ kind: 'scope', transaction, ambient: 'handle', body: nodes, line: at.line }] : nodes;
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

/** Returns a possible write (a "doubt") for a hook whose order relative to the commit is not known. */
function unmodelledHook(name: string, file: string, at: Hook['at']): DoubtEffect {
  return {
    kind: 'doubt',
    may: 'write',
    isTold: false,
    text: name,
    span: spanOf(file, at),
    line: at.line,
    awaited: true,
    gap: {
      reason: `the hook '${name}' is not modelled`,
      fix: 'If a write fires this hook, store the event in the outbox, in the transaction of that write.',
    },
  };
}

function isDeferred(node: Node): boolean {
  return node.kind === 'deferred' || childrenOf(node).some((nodes) => nodes.some(isDeferred));
}

/** Recognises a hook by a method or class decorator, an implemented interface, or the base class. */
function findDeclaredHook(state: InterpreterState, file: string, fact: FunctionFact): Hook | null {
  for (const decorator of fact.decorators) {
    const symbol = state.program.lookup(file, decorator.name);
    const matcher = symbol?.kind === 'external' ? state.catalog.hook(symbolKey(symbol), null) : undefined;
    const target = fact.classId === null ? null : state.program.classFact({ file, id: fact.classId }).name;
    if (matcher === undefined) continue;
    const entities = fact.classId === null ? [] : entitiesOfClass(state, { file, id: fact.classId });
    return { matcher, file, at: decorator, target, entities };
  }
  if (fact.classId === null || fact.name === null) return null;
  const ref = { file, id: fact.classId };
  const at = { start: fact.start, end: fact.nameEnd, line: fact.line };
  const { interfaces, decorators } = state.program.classFact(ref);
  for (const { name } of [...interfaces, ...decorators]) {
    const symbol = state.program.lookup(file, name);
    const matcher = symbol?.kind === 'external' ? state.catalog.hook(symbolKey(symbol), fact.name) : undefined;
    if (matcher !== undefined)
      return { matcher, file, at, target: null, entities: entitiesOfSubscriber(state, ref, matcher.entitiesBy) };
  }
  const base = externalBase(state, ref);
  const matcher = base === null ? undefined : state.catalog.hook(`${base.module}:${base.type}`, fact.name);
  return matcher === undefined
    ? null
    : { matcher, file, at, target: base?.target ?? null, entities: entitiesOfClass(state, ref) };
}

/** The hooks that make writes of their own. */
export const writingHooks = modelState((): Hook[] => []);

/** The hooks registered as callbacks, by function key. */
export const ormHooks = modelState(() => new Map<string, CallbackHook>());
