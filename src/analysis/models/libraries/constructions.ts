import type { Expression } from '../../../ir/facts.js';
import { externalOf, type Value } from '../../domain/values.js';
import { allTexts, textOf } from '../../interpreter/arguments.js';
import type { Call } from '../../interpreter/calls.js';
import { externalBase } from '../../interpreter/class-hierarchy.js';
import { withMethods } from '../../interpreter/model-methods.js';
import { withIdentity, type Frame, type InterpreterState } from '../../interpreter/state.js';
import { withTypeArgs } from '../../interpreter/typing.js';
import { jobTransaction } from '../bus/jobs.js';
import { noteSubscribers } from '../bus/subscriptions.js';
import { noteHooks } from '../orm/hook-registrations.js';
import { runnersOf } from './runners.js';
import { streamMethods } from './streams.js';

/** Records the subscribers that `super(…)` passes to a library's class. Returns whether there are any. */
export function subscribesBase(state: InterpreterState, frame: Frame, call: Call): boolean {
  const base = frame.classRef === null ? null : externalBase(state, frame.classRef);
  const name = base === null ? '' : `${base.module}:${base.type}`;
  const subscriber = state.catalog.subscriberCall(name, '');
  return (
    base !== null &&
    subscriber !== undefined &&
    noteSubscribers(state, frame, subscriber, { ...base, target: destinationOfNew(state, name, call.args) }, call)
  );
}

/** Returns the queue or topic that the arguments of a library's constructor name. */
export function destinationOfNew(state: InterpreterState, name: string, args: readonly Value[]): string | null {
  const paths = state.catalog.madeFor(name);
  if (paths !== undefined) return textOf({ args }, paths);
  return args[0]?.kind === 'string' && state.catalog.isForOne(name) ? args[0].value : null;
}

/** Evaluates `new` for the library class `name` (`module:Export`). Returns the instance, and records the hooks and subscribers among its arguments. */
export function externalInstance(
  state: InterpreterState,
  frame: Frame,
  name: string,
  e: Extract<Expression, { kind: 'new' }>,
  args: readonly Value[],
): Value {
  const [first] = args;
  const module = name.slice(0, name.lastIndexOf(':'));
  // An async storage such as `AsyncLocalStorage` has no name, so its `target` is its allocation site.
  const isStorage = state.catalog.type(name)?.keeps !== undefined;
  const typed = withTypeArgs(
    state,
    frame.file,
    externalOf(name, {
      target: isStorage ? `${frame.file}:${e.start}` : destinationOfNew(state, name, args),
      extra:
        first?.kind === 'object' && state.catalog.isCommand(name)
          ? first.fields
          : (streamMethods(module, args) ?? runnersOf(state, module, args)),
    }),
    e.typeArgs,
  );
  const instance = {
    ...(typed.extra === null ? withMethods(state, typed, `${frame.file}:${e.start}`) : typed),
    ...(state.catalog.isForeign(typed.module) ? { isMade: true } : {}),
  };
  const hook = state.catalog.hookCall(name, '');
  // Options come last, whatever a constructor takes before them.
  if (hook !== undefined) noteHooks(state, frame.file, hook, { args: args.slice(-1), method: '', at: e }, null);
  // A job queue may be constructed with a connection, whose transaction its jobs then join.
  const madeIn = state.catalog.type(name)?.madeIn;
  const transaction = madeIn === undefined ? undefined : jobTransaction(state, { args }, madeIn);
  if (transaction !== undefined) return { ...instance, transaction };
  const sqlAt = state.catalog.type(name)?.sqlAt;
  if (sqlAt !== undefined) return { ...instance, sql: allTexts({ args }, [sqlAt]) };
  const subscriber = state.catalog.subscriberCall(name, '');
  const result = withIdentity(state, frame, instance, e);
  if (subscriber !== undefined)
    noteSubscribers(state, frame, subscriber, result, {
      fact: { ...e, kind: 'call', awaited: false, waited: false, discarded: false, kept: null, tagged: false },
      args,
      receiver: null,
      method: null,
    });
  return result;
}
