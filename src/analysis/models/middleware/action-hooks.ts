import type { ServiceMatcher } from '../../../adapters/wiring.js';
import { covers } from '../../domain/destinations.js';
import { externalOf, UNKNOWN, type FunctionValue, type Value } from '../../domain/values.js';
import type { InterpreterState } from '../../interpreter/state.js';
import { functionKey, spanOf } from '../../symbols/keys.js';
import { ormHooks } from '../orm/hooks.js';
import { noteHooked } from './hooked-handlers.js';

/** A Moleculer service whose actions may have hooks. `target` is its name. */
interface Service {
  readonly matcher: ServiceMatcher;
  readonly target: string | null;
  /** The object literal that defines the service. */
  readonly object: Value;
  /** Its methods and actions, with those of its mixins. */
  readonly own: ReadonlyMap<string, Value>;
}

/** The wildcard that applies a hook to every action. */
const ALL_ACTIONS = '*';

/** Records the hooks of each action, from the service's `hooks: { after: { 'create|update': ['announce'] } }` and the action's own `hooks`. */
export function noteActionHooks(state: InterpreterState, service: Service): void {
  const {
    matcher: {
      callable,
      hooks: { property, before, after },
    },
    object,
    own,
  } = service;
  for (const [name, action] of fieldsAt(own.get(callable), [])) {
    for (const kind of [before, after]) {
      const ofService = [...fieldsAt(object, [property, kind])].filter(([names]) =>
        names.split('|').some((each) => each === name || covers(each, name)),
      );
      const all = [...ofService, [name, fieldsAt(object, [callable, name, property]).get(kind) ?? UNKNOWN] as const];
      all.forEach(([names, hooks]) =>
        functionsIn(hooks, own).forEach((value) =>
          noteHook(state, service, { action, value, isBehind: kind === after, isGeneral: names === ALL_ACTIONS }),
        ),
      );
    }
  }
}

/** Attaches one hook to one action. `isBehind`: it is an `after` hook. `isGeneral`: it is registered for `*`. */
function noteHook(
  state: InterpreterState,
  { matcher, target }: Service,
  {
    action,
    ...hook
  }: { readonly action: Value; readonly value: FunctionValue; readonly isBehind: boolean; readonly isGeneral: boolean },
): void {
  const { file, id } = hook.value;
  const fact = state.program.functionFact(file, id);
  const context = (matcher.groups[matcher.callable]?.gives ?? []).map((name) => externalOf(name));
  state.handlers.set(functionKey(file, id), context);
  if (action.kind === 'function')
    noteHooked(state, action, {
      ...hook,
      span: spanOf(file, fact),
      line: fact.line,
      given: (result) => [...context, result],
    });
  // A library implements this write action, so there is no handler. The hook becomes the handler, like an entity hook.
  else if (action.kind === 'method' && hook.isBehind && !hook.isGeneral) {
    const at = { start: fact.start, end: fact.end, line: fact.line };
    ormHooks(state).set(functionKey(file, id), {
      file,
      at,
      target,
      owners: [target],
      matcher: { name: action.name, isInside: false, orm: matcher.afterWrite.orm },
      value: { ...hook.value, preset: context },
    });
  }
}

function fieldsAt(value: Value | undefined, [name, ...rest]: readonly string[]): ReadonlyMap<string, Value> {
  if (value?.kind !== 'object') return new Map();
  return name === undefined ? value.fields : fieldsAt(value.fields.get(name), rest);
}

/** Returns the functions of a hook entry, which is a function, a method name, or a list of these. */
function functionsIn(hooks: Value, methods: ReadonlyMap<string, Value>): readonly FunctionValue[] {
  return (hooks.kind === 'array' ? hooks.items : [hooks])
    .map((each) => (each.kind === 'string' ? methods.get(each.value) : each))
    .filter((each) => each?.kind === 'function');
}
