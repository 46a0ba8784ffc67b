import type { HookCall, HookEvent } from '../../../adapters/adapter.js';
import type { DecoratorFact, FileFacts } from '../../../ir/facts.js';
import { alternatives, externalOf, UNKNOWN, type ExternalValue, type Value } from '../../domain/values.js';
import { argument } from '../../interpreter/arguments.js';
import { handOver, countKnownVariables } from '../../interpreter/closures.js';
import { evaluate } from '../../interpreter/evaluate.js';
import { instanceOf } from '../../interpreter/instances.js';
import { withMethods } from '../../interpreter/model-methods.js';
import { moduleFrame } from '../../interpreter/modules.js';
import type { InterpreterState } from '../../interpreter/state.js';
import { functionKey } from '../../symbols/keys.js';
import { ormHooks, type CallbackHook, type Hook } from './hooks.js';

/** A call or decorator that registers ORM hooks. */
interface Registration {
  readonly args: readonly Value[];
  readonly method: string;
  readonly at: Hook['at'];
  readonly on?: ExternalValue;
}

/** Records the hooks that a call registers, as in `schema.post('save', fn)`. Returns true if the call does nothing else. */
export function noteHooks(
  state: InterpreterState,
  file: string,
  matcher: OrmHookCall,
  call: Registration,
  target: string | null,
): boolean {
  // `given` says where the call has its hooks: in callback arguments, or in an object keyed by event name.
  const { given } = matcher;
  const row =
    matcher.row === undefined || call.on === undefined
      ? null
      : rowOf(state, externalOf(matcher.row.yields, { target, extra: call.on.extra, isRow: true }), call.on);
  // `sequelize.define('Order', …)` names its model; in `sequelize.addHook('afterSave', …)` the string is the event.
  const owner =
    call.on === undefined || ('object' in given && call.on.target === null && call.on.heir === undefined)
      ? target
      : call.on;
  const source = { state, file, matcher, at: call.at, row, owner };
  if ('object' in given) {
    noteObject(source, argument(call, given.object), target, given.byEntity === true);
    return false;
  }
  const callbacks = given.callback.map((path) => argument(call, path));
  for (const event of given.event === 'call' ? [call.method] : eventNamesOf(argument(call, given.event), matcher))
    for (const value of callbacks) noteHook(source, event, value, target);
  return true;
}

/** Returns the row that a hook receives, with the methods of the class or model that the hook is registered on. */
function rowOf(state: InterpreterState, row: ExternalValue, { heir }: ExternalValue): Value {
  if (heir !== undefined) return instanceOf(heir);
  return row.extra === null ? withMethods(state, row, row.target) : row;
}

type OrmHookCall = HookCall & { readonly orm: string };

interface HookSource {
  readonly state: InterpreterState;
  readonly file: string;
  readonly matcher: OrmHookCall;
  readonly at: Hook['at'];
  readonly row: Value | null;
  readonly owner: CallbackHook['owners'][number];
}

/** Records the hooks in `{ afterSave: fn }` or, with `isByEntity`, in `{ order: { create: fn } }`. A key such as `$allModels` means any entity. */
function noteObject(source: HookSource, object: Value, target: string | null, isByEntity: boolean): void {
  for (const [name, value] of fieldsOf(object)) {
    const entity = name.startsWith('$') ? null : name;
    if (isByEntity && value.kind === 'object') noteObject({ ...source, owner: entity }, value, entity, false);
    else noteHook(source, name, value, target);
  }
}

/** Records the functions in `given` as hooks of an event (null: unknown name). If no write fires the event, they are only marked as escaped. */
function noteHook(
  { state, file, matcher, at, row, owner }: HookSource,
  event: string | null,
  given: Value,
  target: string | null,
): void {
  const hook = eventOf(matcher, event);
  for (const value of alternatives(given).flatMap((one) => (one.kind === 'array' ? one.items : [one]))) {
    if (value.kind !== 'function') continue;
    const receivesRow = row !== null && matcher.row?.events.includes(event ?? '') === true;
    if (receivesRow && !state.program.functionFact(value.file, value.id).isArrow)
      state.owners.set(functionKey(value.file, value.id), row);
    if (hook === undefined) {
      handOver(state, [value]);
      continue;
    }
    // `through` is set if the hook runs the write itself, as in `({ args, query }) => query(args)`. `preset` holds the hook's arguments.
    const { through } = matcher;
    const preset =
      through === undefined
        ? receivesRow && matcher.row?.isGiven === true
          ? [row]
          : null
        : writeArguments(through, target);
    addHook(state, {
      file,
      at,
      target,
      owners: [owner],
      matcher: { ...hook, orm: matcher.orm },
      runsWrite: through !== undefined,
      value: preset === null ? value : { ...value, preset },
    });
  }
}

/** Returns the named hook event, or undefined if no write fires it. Any write may fire an event with an unknown name. */
function eventOf({ events, unrelated }: HookCall, name: string | null): HookEvent | undefined {
  const [first] = Object.values(events);
  if (name === null) return first === undefined ? undefined : { ...first, firedBy: undefined };
  if (Object.hasOwn(events, name)) return events[name];
  return unrelated?.test(name) === false ? { name, isInside: 'unknown' } : undefined;
}

/** Registers a hook. A function that is registered several times is fired by the writes of all its registrations. */
function addHook(state: InterpreterState, added: CallbackHook): void {
  const hooks = ormHooks(state);
  const key = functionKey(added.value.file, added.value.id);
  const known = hooks.get(key) ?? added;
  const isModelled = ({ matcher }: CallbackHook): boolean => matcher.isInside !== 'unknown';
  // A plug-in analysed as an entry point has no options, so prefer the closure with more known variables.
  const isBetter =
    isModelled(known) === isModelled(added)
      ? countKnownVariables(known.value) <= countKnownVariables(added.value)
      : isModelled(added);
  const best = isBetter ? added : known;
  const [first, second] = [known.matcher.firedBy, added.matcher.firedBy];
  const firedBy = first === undefined || second === undefined ? undefined : [...new Set([...first, ...second])];
  const owners = [...new Set([...known.owners, ...added.owners])];
  hooks.set(key, { ...best, owners, matcher: { ...best.matcher, firedBy } });
}

/** Returns the arguments for a hook that runs the write itself: the write is an argument, or a property of one. */
function writeArguments({ parameter, yields }: NonNullable<HookCall['through']>, target: string | null): Value[] {
  const write = externalOf(yields, { target, transaction: { kind: 'ambient' } });
  if (typeof parameter === 'number') return [...Array.from({ length: parameter }, () => UNKNOWN), write];
  return [
    ...Array.from({ length: parameter.argument }, () => UNKNOWN),
    { kind: 'object', fields: new Map([[parameter.property, write]]), id: `hook:${yields}:${target ?? ''}` },
  ];
}

function fieldsOf(value: Value): Iterable<readonly [string, Value]> {
  return value.kind === 'object' ? value.fields : [];
}

/** Returns the event names in a string or list. If some are write events, returns only those, reversed: the last one registered names the hook. */
function eventNamesOf(value: Value, { events }: HookCall): readonly (string | null)[] {
  const texts = alternatives(value)
    .flatMap((one) => (one.kind === 'array' ? one.items : [one]))
    .map((one) => (one.kind === 'string' ? one.value : null));
  const writes = texts.filter((text) => text === null || events[text] !== undefined);
  return writes.length > 0 ? writes.toReversed() : texts;
}

/** Records the hooks in class decorators: `@post<Order>('save', notify)`. */
export function noteDecoratorHooks(state: InterpreterState, { file, classes }: FileFacts): void {
  for (const { name, decorators } of classes)
    for (const decorator of decorators) noteDecorator(state, file, decorator, name);
}

function noteDecorator(state: InterpreterState, file: string, decorator: DecoratorFact, target: string | null): void {
  const symbol = state.program.lookup(file, decorator.name);
  const matcher = symbol?.kind === 'external' ? state.catalog.hookCall(`${symbol.module}:*`, symbol.name) : undefined;
  if (symbol?.kind !== 'external' || matcher === undefined) return;
  const frame = moduleFrame(state, file);
  const args = decorator.args.map((arg) => evaluate(state, frame, arg));
  noteHooks(state, file, matcher, { args, method: symbol.name, at: decorator }, target);
}
