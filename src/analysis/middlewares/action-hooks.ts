import type { ServiceMatcher } from '../../adapters/wiring.js';
import { covers } from '../buses/destinations.js';
import { functionKey, spanOf, type Machine } from '../run/machine.js';
import { externalOf, UNKNOWN, type FunctionValue, type Value } from '../values/values.js';
import { noteHooked } from './hooked-handlers.js';

/** A service whose actions may have hooks. */
interface Service {
  readonly matcher: ServiceMatcher;
  readonly target: string | null;
  /** The object that it is made of. */
  readonly object: Value;
  /** Its methods and actions, with those of its mixins. */
  readonly own: ReadonlyMap<string, Value>;
}

/** The name under which a hook is for every action. */
const ALL = '*';

/** Notes the hooks of the actions of a service: `hooks: { after: { 'create|update': ['announce'] } }`, and those that an action has itself. */
export function noteActionHooks(machine: Machine, service: Service): void {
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
          noteHook(machine, service, { action, value, isBehind: kind === after, isGeneral: names === ALL }),
        ),
      );
    }
  }
}

function noteHook(
  machine: Machine,
  { matcher, target }: Service,
  {
    action,
    ...hook
  }: { readonly action: Value; readonly value: FunctionValue; readonly isBehind: boolean; readonly isGeneral: boolean },
): void {
  const { file, id } = hook.value;
  const fact = machine.program.functionFact(file, id);
  const context = (matcher.groups[matcher.callable]?.gives ?? []).map((name) => externalOf(name));
  machine.handlers.set(functionKey(file, id), context);
  if (action.kind === 'function')
    noteHooked(machine, action, {
      ...hook,
      span: spanOf(file, fact),
      line: fact.line,
      given: (result) => [...context, result],
    });
  // A library stores for this action: there is no handler, so the hook is one, as that of an entity is.
  else if (action.kind === 'method' && hook.isBehind && !hook.isGeneral) {
    const at = { start: fact.start, end: fact.end, line: fact.line };
    machine.hooks.set(functionKey(file, id), {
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

/** A hook is a function, the name of a method, or a list of these. */
function functionsIn(hooks: Value, methods: ReadonlyMap<string, Value>): readonly FunctionValue[] {
  return (hooks.kind === 'array' ? hooks.items : [hooks])
    .map((each) => (each.kind === 'string' ? methods.get(each.value) : each))
    .filter((each) => each?.kind === 'function');
}
