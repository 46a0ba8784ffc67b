import type { Call } from '../run/calls.js';
import { mayPut } from '../program/decorator-keys.js';
import type { Expression, FunctionFact } from '../facts.js';
import type { Frame, Machine } from '../run/machine.js';
import type { Asking } from '../../adapters/type-shape.js';
import type { InterceptorMatcher } from '../../adapters/wiring.js';
import { dotted, type ClassRef, type Program } from '../program/program.js';
import { tokenKey } from '../program/tokens.js';
import { decoratorsIn } from './composed.js';
import { chainOf } from './heritage.js';
import { alternatives, NOTHING, THERE, UNKNOWN, type ExternalValue, type FunctionValue, type Value } from './values.js';

/** What an interceptor is told of the handler that it is around: the handler and its class, each with its decorators. */
export function toldOfHandler(
  machine: Machine,
  { file, self }: FunctionValue,
  fact: FunctionFact,
  { tells }: InterceptorMatcher,
): ReadonlyMap<string, Value> {
  const own: ClassRef | null =
    self.kind === 'instance' ? self.ref : fact.classId === null ? null : { file, id: fact.classId };
  const classes = own === null ? [] : chainOf(machine, own);
  const ofClass = classes.flatMap((ref) =>
    machine.program.classFact(ref).decorators.map((decorator) => ({ file: ref.file, decorator })),
  );
  return new Map<string, Value>([
    [
      tells.handler,
      { kind: 'decorated', id: `${file}#${fact.id}`, by: fact.decorators.map((decorator) => ({ file, decorator })) },
    ],
    [tells.owner, { kind: 'decorated', id: `${own?.file ?? ''}#class${own?.id ?? ''}`, by: ofClass }],
  ]);
}

/** What a call gives that asks for the handler, `context.getHandler()`, or for what its decorators have put there; null: it asks for something else, or it isn't known what. */
export function askedOfHandler(machine: Machine, frame: Frame, receiver: ExternalValue, call: Call): Value | null {
  const method = call.method as string;
  const told = receiver.extra?.get(method);
  if (told?.kind === 'decorated') return told;
  const asking = machine.catalog.type(`${receiver.module}:${receiver.type}`)?.asksDecorators?.[method];
  return asking === undefined ? null : underKey(machine, frame, asking, call);
}

/** What is there under the key in the first argument, on what the second one is: nothing, where no decorator of that says anything of the key. */
export function underKey(machine: Machine, frame: Frame, asking: Asking, { args, fact }: Call): Value | null {
  const { program } = machine;
  const key = keyOf(program, frame, fact.args[0], args[0]);
  const on = args[1]?.kind === 'array' ? args[1].items : alternatives(args[1] ?? UNKNOWN);
  if (key === null || on.length === 0) return null;
  const found = on.map(
    (each) =>
      each.kind !== 'decorated' || each.by.some(({ file, decorator }) => mayPut(program, { file, decorator }, key)),
  );
  if (asking === 'each') return { kind: 'array', items: found.map((isThere) => (isThere ? UNKNOWN : NOTHING)) };
  const first = on[found.indexOf(true)];
  return first === undefined ? NOTHING : first.kind === 'decorated' && isSet(machine, first, key) ? THERE : null;
}

/** Whether one of the decorators says `true` under a key: `@Silent()`. */
function isSet(machine: Machine, { by }: Extract<Value, { kind: 'decorated' }>, key: string): boolean {
  return by
    .flatMap(({ file, decorator }) => decoratorsIn(machine, file, decorator))
    .some(
      ({ name, args: [under, value] }) =>
        machine.catalog.isMarker(name) &&
        under?.kind === 'string' &&
        `"${under.value}` === key &&
        value?.kind === 'boolean' &&
        value.value,
    );
}

/** The key that is asked for; null: it can't be told, or a package has made it, whose decorators may put it there. */
function keyOf(
  program: Program,
  { file, scope }: Frame,
  e: Expression | undefined,
  value: Value | undefined,
): string | null {
  if (value?.kind === 'string' && value.varies !== true) return `"${value.value}`;
  const name = e === undefined ? null : dotted(e);
  if (e === undefined || name === null || program.lookup(file, name)?.kind === 'external') return null;
  const [head = ''] = name.split('.');
  for (let at: Frame['scope'] | null = scope; at !== null; at = at.parent) if (at.names.has(head)) return null;
  return tokenKey(program, file, e);
}
