/** Resolves the classes of a Symfony Messenger message and the transports that they are routed to. */
import type { KernelRouting, MessengerSettings, SymfonySettings } from '../../../ir/symfony-settings.js';
import { isInFolder } from '../../../workspace/paths.js';
import { alternatives, UNKNOWN, type Value } from '../../domain/values.js';
import type { Call } from '../../interpreter/calls.js';
import { classesLeftOut, instanceOf } from '../../interpreter/instances.js';
import { invoke } from '../../interpreter/invoke.js';
import { memberValue } from '../../interpreter/members.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { collect } from '../../interpreter/steps.js';
import {
  ancestorsByName,
  ancestorsOf,
  attributeArgument,
  constantText,
  findDescendants,
  nameOf,
  type Ancestor,
} from '../php/classes.js';

/** A class that a message or event may have. */
export interface MessageClass {
  readonly name: string;
  readonly value: Value;
  readonly ancestors: ReadonlyMap<string, Ancestor>;
  /** True if the class is only inferred, as one of those that a declared type allows. */
  readonly isGuess: boolean;
}

/** Returns the classes that a value may have; none if it is unknown. */
export function messageClassesOf(state: InterpreterState, file: string, message: Value): readonly MessageClass[] {
  const values = alternatives(message);
  // Instances guessed from a declared type are a limited sample, so add the type's other implementations and subclasses.
  const others = values.some((each) => each.kind === 'instance' && each.isGuess) ? classesLeftOut(values) : [];
  const classes = [...values, ...others.map((ref) => instanceOf(ref, true))].flatMap(
    (value): readonly MessageClass[] => {
      if (value.kind === 'instance')
        return [
          { name: nameOf(state, value.ref), value, ancestors: ancestorsOf(state, value.ref), isGuess: value.isGuess },
        ];
      return value.kind === 'external'
        ? [{ name: value.module, value, ancestors: ancestorsByName(state, file, value.module), isGuess: false }]
        : [];
    },
  );
  return classes.filter(({ name }, index) => classes.findIndex((other) => other.name === name) === index);
}

/** Whether no object can have exactly this class. Of a package's class, only the name tells. */
export function isAbstractClass({ program }: InterpreterState, { name, value }: MessageClass): boolean {
  if (value.kind === 'instance') return program.classFact(value.ref).isAbstract;
  return !isCreated(value) && /Interface$|\\Abstract\w+$/.test(name);
}

function isCreated(value: Value): boolean {
  return (value.kind === 'instance' && value.isExact === true) || (value.kind === 'external' && value.isMade === true);
}

/** Returns the subclasses that a message may have instead. It has none if its `new` was seen. */
export function findSubclasses(state: InterpreterState, file: string, message: MessageClass): readonly MessageClass[] {
  if (isCreated(message.value) && !isAbstractClass(state, message)) return [];
  return findDescendants(state, message.name).flatMap((ref) => messageClassesOf(state, file, instanceOf(ref, true)));
}

/** Returns the result of `$message->name()`, which a library calls during `call`. The method's effects are discarded. */
export function callGetter(
  state: InterpreterState,
  frame: Frame,
  message: Value,
  [name, call]: readonly [string, Call],
): Value {
  let answer: Value = UNKNOWN;
  collect(frame, () => {
    const method = memberValue(state, frame, message, name);
    const getterCall: Call = { ...call, args: [], fact: { ...call.fact, args: [], argumentNames: undefined } };
    if (method.kind === 'function') answer = invoke(state, frame, method, getterCall, false).value;
  });
  return answer;
}

/** Where a message goes. `sync`: it is handled at once. `same-database`: a Doctrine transport on the default connection. */
export type Destination = 'sync' | 'broker' | 'same-database';

/** Returns the routings of the kernels that may run a file. Code in the folder of an application runs only in that. */
export function routingsOf({ routings }: SymfonySettings, file: string): readonly KernelRouting[] {
  const own = routings.filter(({ folder }) => folder !== null && isInFolder(file, folder));
  return own.length > 0 ? own : routings;
}

/** Returns the transports of a class as Messenger's SendersLocator does: a wildcard and then `#[AsMessage]` are fallbacks. */
export function transportsOf(
  state: InterpreterState,
  { routing }: Pick<MessengerSettings, 'routing'>,
  { name, ancestors }: Pick<MessageClass, 'name' | 'ancestors'>,
): readonly string[] {
  const routed = [...ancestors.keys()].flatMap((type) => routing.get(type) ?? []);
  if (routed.length > 0) return routed;
  const namespaces = name.split('\\').slice(0, -1);
  const wildcards = namespaces.map((_, index) => `${namespaces.slice(0, namespaces.length - index).join('\\')}\\*`);
  const byWildcard = [...wildcards, '*'].map((key) => routing.get(key)).find((names) => names !== undefined);
  return byWildcard ?? [...ancestors.values()].flatMap((ancestor) => attributeTransports(state, ancestor));
}

function attributeTransports(state: InterpreterState, { declaration }: Ancestor): readonly string[] {
  const attribute = declaration?.attributes.find(
    ({ name }) => name === 'Symfony\\Component\\Messenger\\Attribute\\AsMessage',
  );
  const argument = attribute === undefined ? undefined : attributeArgument(attribute, 'transport', 0);
  return (argument?.kind === 'array' ? argument.items : [argument]).flatMap(
    (each) => constantText(state, declaration?.file ?? '', each) ?? [],
  );
}

/** Classifies a transport as synchronous, a broker or the same database. An unknown DSN counts as a broker. */
export function destinationOf(
  { transports }: Pick<MessengerSettings, 'transports'>,
  name: string | null,
  defaultConnection = 'default',
): Destination {
  const configured = name === null ? undefined : transports.get(name);
  // Symfony's `outbox:` option names another transport, which stores the message first.
  const transport = configured?.outbox == null ? configured : transports.get(configured.outbox);
  if (transport?.kind === 'sync') return 'sync';
  return transport?.kind === 'doctrine' && transport.connection === defaultConnection ? 'same-database' : 'broker';
}
