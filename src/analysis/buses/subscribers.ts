import type { ArgumentPath } from '../../adapters/adapter.js';
import type { Subscriber } from '../../core/finding.js';
import { hasIgnoreComment } from '../../core/ignore-comment.js';
import type { Span } from '../../core/place.js';
import type { Workspace } from '../../workspace/workspace.js';
import { hasKind, kindsIn, NO_KINDS } from '../effects/effects.js';
import type { Deliver } from '../paths/around.js';
import { findAnswerUse, type AnswerUse, type Signal } from '../typescript/answer-ranges.js';
import { parseScript } from '../typescript/parse.js';
import type { Emitter } from './emitters.js';
import { classNamesIn } from './event-classes.js';
import { evaluate } from '../run/evaluate.js';
import type { DecoratorFact, FunctionFact } from '../facts.js';
import { guarded } from '../run/budget.js';
import { functionRef, homeOf, lineAt, spanOf, type Machine, type Summary } from '../run/machine.js';
import { moduleFrame } from '../values/modules.js';
import { symbolKey } from '../program/program.js';
import { runFunction } from '../run/run.js';
import { instanceOf } from '../values/instances.js';
import { givenTo, UNKNOWN, type FunctionValue, type Value } from '../values/values.js';
import { noteDecoratedCompletions } from '../middlewares/completed-jobs.js';
import { forwardedBy } from './forwarded.js';
import { findScopedWrites } from './inbox-scopes.js';
import { findUnguardedWrites } from './inbox-coverage.js';

/** A function that a bus calls with a message. */
export interface Listener {
  readonly value: FunctionValue;
  readonly fact: FunctionFact;
  readonly name: string;
  readonly bus: string;
  readonly destination: string | null;
  readonly emitter: Emitter;
  readonly isLoop?: boolean;
}

/** Functions that a bus calls with a message: by decorator, or as a callback. */
export function listenersOf(machine: Machine): Listener[] {
  const decorated = [...machine.program.files.values()].flatMap(({ file, functions, classes }) => [
    ...functions.flatMap((fact) => fact.decorators.flatMap((decorator) => byDecorator(machine, file, fact, decorator))),
    ...classes.flatMap(({ methods, decorators }) =>
      decorators.flatMap((decorator) =>
        methods.flatMap(({ name, id }) =>
          byDecorator(machine, file, machine.program.functionFact(file, id), decorator, name),
        ),
      ),
    ),
  ]);
  const callbacks = [...machine.subscribers.values()].map(
    ({ value, bus, destination: named, source, emitter, isLoop = false }): Listener => {
      const destination = named ?? (source === undefined ? null : machine.sources.get(source)) ?? null;
      return { ...namedFunction(machine, value), bus, destination, emitter, isLoop };
    },
  );
  return [...decorated, ...callbacks];
}

function namedFunction(machine: Machine, value: FunctionValue): Pick<Listener, 'value' | 'fact' | 'name'> {
  const fact = machine.program.functionFact(value.file, value.id);
  const { name } = (fact.name === null ? homeOf : functionRef)(machine, value.file, fact);
  return { value, fact, name };
}

interface Surroundings {
  readonly deliver: Deliver;
  readonly workspace: Pick<Workspace, 'read'>;
}

/** Those whom messages reach from outside of the process, in the order of the files: they need an inbox. */
export function subscribersOf(machine: Machine, surroundings: Surroundings): Subscriber[] {
  const listeners = listenersOf(machine).filter(({ bus }) => !machine.catalog.isInProcess(bus));
  const wrappers = new Set(
    listeners.filter(({ value }) => forwardedBy(machine, value).length > 0).map(({ fact }) => fact),
  );
  return listeners
    .flatMap((listener) => {
      const own = toSubscriber(machine, listener, surroundings);
      const workers = forwardedBy(machine, listener.value).map(({ value, call }) => ({
        ...toSubscriber(machine, { ...listener, ...namedFunction(machine, value), isLoop: false }, surroundings),
        via: call,
      }));
      const writes = workers.some((each) => each.writes);
      // A wrapper that asks the inbox for all, or does work of its own, is the subscriber.
      const asksItself =
        (own.inbox || own.unguardedWrites !== undefined) &&
        !workers.some((each) => each.inbox || each.unguardedWrites !== undefined);
      return !wrappers.has(listener.fact) || asksItself || (own.writes && !writes) ? own : workers;
    })
    .sort((a, b) => (a.file < b.file ? -1 : a.file > b.file ? 1 : a.line - b.line));
}

/** What a listener does with a message. */
export function runListener(machine: Machine, { value, fact }: Listener): Summary | null {
  const home = homeOf(machine, value.file, fact);
  return guarded(
    machine,
    value.file,
    () => runFunction(machine, { value, args: givenTo(value, []), home, isEntry: true }),
    null,
  );
}

/** `method`: the decorator stands on the class, and this is a method of it. */
function byDecorator(
  machine: Machine,
  file: string,
  fact: FunctionFact,
  decorator: DecoratorFact,
  method?: string,
): Listener[] {
  const symbol = machine.program.lookup(file, decorator.name);
  const matcher = symbol?.kind === 'external' ? machine.catalog.subscriberDecorator(symbolKey(symbol)) : undefined;
  if (matcher === undefined || fact.classId === null || matcher.method !== method) return [];
  const source =
    matcher.within === undefined ? decorator : decoratorOfClass(machine, file, fact.classId, matcher.within);
  const args = (source?.args ?? []).map((arg) => evaluate(machine, moduleFrame(machine, file), arg));
  const self = instanceOf({ file, id: fact.classId });
  const destinations = [
    firstText(args, matcher.destination),
    ...args.flatMap((arg) => classNamesIn(machine, arg)),
  ].filter((name) => name !== null);
  const listener = {
    value: { kind: 'function' as const, file, id: fact.id, self, scope: null },
    fact,
    bus: matcher.bus,
    emitter: [],
    name: functionRef(machine, file, fact).name,
  };
  if (matcher.completed !== undefined) noteDecoratedCompletions(machine, listener.value, matcher.completed);
  return (destinations.length > 0 ? destinations : [null]).map((destination) => ({ ...listener, destination }));
}

function decoratorOfClass(machine: Machine, file: string, id: number, name: string): DecoratorFact | undefined {
  return machine.program.classFact({ file, id }).decorators.find((decorator) => {
    const symbol = machine.program.lookup(file, decorator.name);
    return symbol?.kind === 'external' && symbolKey(symbol) === name;
  });
}

function firstText(args: readonly Value[], paths: readonly ArgumentPath[]): string | null {
  for (const path of paths) {
    const value = typeof path === 'number' ? args[path] : fieldOf(args[path.argument], path.property);
    if (value?.kind === 'string' && value.value !== '') return value.value;
  }
  return null;
}

function fieldOf(value: Value | undefined, name: string): Value {
  return value?.kind === 'object' ? (value.fields.get(name) ?? UNKNOWN) : UNKNOWN;
}

function toSubscriber(machine: Machine, listener: Listener, { deliver, workspace }: Surroundings): Subscriber {
  const { value, fact, bus, destination, name } = listener;
  const summary = runListener(machine, listener);
  const kinds = summary === null ? NO_KINDS : kindsIn(summary.nodes);
  const findUse = (call: Span, signal: Signal): AnswerUse =>
    findAnswerUse(parseScript(call.file, workspace.read(call.file) ?? ''), call, signal);
  const span = spanOf(value.file, fact);
  const scoped = findScopedWrites(span, summary?.nodes ?? [], machine.scopeCalls, deliver);
  const hasGuard = summary !== null && hasKind(kinds, 'guard');
  const asksInbox = hasGuard || scoped.hasInbox;
  const text = workspace.read(span.file)?.slice(span.start, span.end) ?? '';
  const idempotent = /(?:\/\/|\/\*)\s*outboxify-idempotent:[ \t]*(\S.*?)\s*(?:\*\/|$)/m.exec(text)?.[1];
  const unguardedWrites = (
    hasGuard ? findUnguardedWrites(summary.nodes, { deliver, findUse }) : asksInbox ? scoped.unguarded : []
  )
    .map(({ span: { file }, line }) => ({ file, line }))
    .filter(({ file, line }) => !hasIgnoreComment(workspace.read(file), line, 'write-outside-inbox'));
  return {
    file: value.file,
    line: lineAt(machine, value.file, fact.start),
    bus,
    destination,
    name,
    inbox: asksInbox && unguardedWrites.length === 0,
    ...(unguardedWrites.length === 0 ? {} : { unguardedWrites }),
    ...(idempotent === undefined ? {} : { idempotent }),
    ...(listener.isLoop === true ? { isLoop: true } : {}),
    writes: hasKind(kinds, 'write') || scoped.writes,
    span,
  };
}
