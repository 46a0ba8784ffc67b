/** Combines a handler's effects with those of the hooks that a framework runs around it, such as `middy(place).after(notify)`. */
import { hasKind, kindsIn, type Node } from '../../domain/effects.js';
import { UNKNOWN, type FunctionValue, type Value } from '../../domain/values.js';
import { closureKey } from '../../interpreter/closures.js';
import { functionRef, type InterpreterState } from '../../interpreter/state.js';
import { functionKey, spanKey } from '../../symbols/keys.js';
import {
  runAsEntry,
  toFrameworkCall,
  indexPublishes,
  findDependentPublishes,
  type HandlerEffects,
  type MiddlewareEffects,
} from './framework-calls.js';
import { keepBest, middlewareState, type At } from './middlewares.js';

/** A function that a framework runs before a handler or after it succeeds, and where it is registered. */
export interface HandlerHook extends At {
  readonly value: FunctionValue;
  /** True if the hook runs after the handler. */
  readonly isBehind: boolean;
  /** Returns the hook's arguments for a result of the handler. */
  readonly given: (result: Value) => readonly Value[];
  /** True if the hook is registered for all handlers. If undefined, the function `isGeneral` infers it. */
  readonly isGeneral?: boolean;
}

/** A hook on one handler. */
export interface Hooked extends HandlerHook {
  readonly handler: FunctionValue;
}

/** The result of interpreting a hook and its handler. `effects` has the hook's effects. */
interface HookRun {
  readonly hook: Hooked;
  readonly effects: MiddlewareEffects;
  /** The call paths and destinations of the hook's publishes, for comparing hooks. */
  readonly signature: string;
  /** The handler's effects. */
  readonly nodes: readonly Node[];
}

/** Notes that a handler has a hook. */
export function noteHooked(state: InterpreterState, handler: FunctionValue, hook: HandlerHook): void {
  const middlewares = middlewareState(state);
  keepBest(middlewares.hooked, `${spanKey(hook.span)}:${closureKey(handler)}:${closureKey(hook.value)}`, {
    ...hook,
    handler,
  });
}

/** Returns the handlers that write and have a hook that publishes. For a general hook, only publishes that depend on the result count. Call it after all functions have run. */
export function followHooks(state: InterpreterState): HandlerEffects[] {
  const all = [...middlewareState(state).hooked.values()].flatMap((hook) => runHooked(state, hook));
  return all.filter(handlerWrites).flatMap((ran): HandlerEffects[] => {
    const {
      hook: { value, given, handler, isBehind, span, line },
      nodes,
    } = ran;
    const relevant = isGeneral(ran, all)
      ? findDependentPublishes(UNKNOWN, (result) => runAsEntry(state, value, given(result)))
      : ran.effects;
    if (relevant.publishes.size === 0) return [];
    const caller = functionRef(state, handler.file, state.program.functionFact(handler.file, handler.id));
    // Reports quote a finding's first call from the handler's file, so a hook registered elsewhere is located at the handler.
    const at = span.file === caller.file ? { span, line } : { span: caller.span, line: caller.line };
    const call = toFrameworkCall(state, value, { ...at, ...relevant, caller, isBehind });
    return [{ value: handler, nodes: isBehind ? [{ kind: 'inline', body: nodes }, call] : [call, ...nodes] }];
  });
}

function runHooked(state: InterpreterState, hook: Hooked): HookRun[] {
  const { value, given, handler } = hook;
  const telling = indexPublishes(runAsEntry(state, value, given(UNKNOWN)));
  if (telling.publishes.size === 0) return [];
  const says = [...telling.publishes].map(([way, { destination }]) => way + (destination ?? '')).join();
  return [
    {
      hook,
      effects: telling,
      signature: says,
      nodes: runAsEntry(state, handler, state.handlers.get(functionKey(handler.file, handler.id)) ?? []),
    },
  ];
}

function handlerWrites({ nodes }: HookRun): boolean {
  return hasKind(kindsIn(nodes), 'write');
}

/** Whether a hook is general, like an access log: it publishes the same for several handlers of one registration, or for a handler that does not write. */
function isGeneral({ hook, signature }: HookRun, all: readonly HookRun[]): boolean {
  const isOther = ({ handler }: Hooked): boolean => closureKey(handler) !== closureKey(hook.handler);
  return (
    hook.isGeneral ??
    all.some(
      (other) =>
        other.signature === signature &&
        isOther(other.hook) &&
        (!handlerWrites(other) || spanKey(other.hook.span) === spanKey(hook.span)),
    )
  );
}
