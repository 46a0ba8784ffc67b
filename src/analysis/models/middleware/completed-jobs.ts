import { UNKNOWN, type ExternalValue, type FunctionValue, type Value } from '../../domain/values.js';
import { textOf } from '../../interpreter/arguments.js';
import type { Call } from '../../interpreter/calls.js';
import { closureKey } from '../../interpreter/closures.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { spanKey, spanOf } from '../../symbols/keys.js';
import { symbolKey } from '../../symbols/program.js';
import { busState, type CallbackSubscriber } from '../bus/state.js';
import { noteHooked, type HandlerHook } from './hooked-handlers.js';
import { keepBest, middlewareState } from './middlewares.js';

/** A listener for the jobs of a queue that have succeeded. */
export interface Completion extends HandlerHook {
  readonly bus: string;
  /** The queue's name, or null if unknown. */
  readonly queue: string | null;
}

const LISTEN_METHODS = new Set(['on', 'once', 'addListener']);
/** A completion listener runs after the processor, and receives `(job, result)`. */
const AFTER_JOB = { isBehind: true, given: (result: Value): readonly Value[] => [UNKNOWN, result] };

/** Records a listener for successful jobs: `worker.on('completed', notify)`. */
export function noteCompletion(
  state: InterpreterState,
  frame: Frame,
  { receiver, call }: { readonly receiver: ExternalValue; readonly call: Call },
): void {
  const [completes, value] = [state.catalog.type(`${receiver.module}:${receiver.type}`)?.completes, call.args[1]];
  if (
    value?.kind !== 'function' ||
    !LISTEN_METHODS.has(call.method ?? '') ||
    completes?.events.includes(textOf(call, [0]) ?? '') !== true
  )
    return;
  const [span, queue] = [spanOf(frame.file, call.fact), receiver.target];
  keepBest(middlewareState(state).completions, `${spanKey(span)}:${queue ?? ''}:${closureKey(value)}`, {
    ...AFTER_JOB,
    value,
    span,
    line: call.fact.line,
    bus: completes.bus,
    queue,
  });
}

/** Attaches the completion listeners to their queues' processors as hooks. Call it after all functions have run. */
export function hookCompletions(state: InterpreterState): void {
  for (const completion of middlewareState(state).completions.values())
    for (const { value } of findProcessors(state, completion)) noteHooked(state, value, completion);
}

/** Returns the queue's processors in the same package. If its name is unknown, returns the same file's processor, if there is just one. */
function findProcessors(
  state: InterpreterState,
  { bus, queue, span: { file } }: Completion,
): readonly CallbackSubscriber[] {
  const { subscribers } = busState(state);
  const { packageOf } = state;
  const all = [...subscribers.values()].filter(
    (each) => each.bus === bus && packageOf(each.span.file) === packageOf(file),
  );
  if (queue !== null) return all.filter(({ destination }) => destination === queue);
  const inSameFile = all.filter(({ span }) => span.file === file);
  return inSameFile.length === 1 ? inSameFile : [];
}

/** Records the completion listeners that a decorator declares in a processor's class: `@OnWorkerEvent('completed')`. */
export function noteDecoratedCompletions(
  state: InterpreterState,
  processor: FunctionValue,
  wanted: { readonly decorator: string; readonly event?: string },
): void {
  const [{ program }, { file, self }] = [state, processor];
  for (const { id } of self.kind === 'instance' ? program.classFact(self.ref).methods : []) {
    const decorator = program.functionFact(file, id).decorators.find(({ name, args: [event] }) => {
      const symbol = program.lookup(file, name);
      return (
        symbol?.kind === 'external' &&
        symbolKey(symbol) === wanted.decorator &&
        (wanted.event === undefined || (event?.kind === 'string' && event.value === wanted.event))
      );
    });
    if (decorator !== undefined)
      noteHooked(state, processor, {
        ...AFTER_JOB,
        value: { ...processor, id },
        span: spanOf(file, decorator),
        line: decorator.line,
      });
  }
}
