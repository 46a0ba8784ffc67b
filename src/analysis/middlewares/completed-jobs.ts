import { textOf } from '../run/arguments.js';
import type { Call } from '../run/calls.js';
import { closureKey } from '../run/closures.js';
import { spanKey, spanOf, type CallbackSubscriber, type Frame, type Machine } from '../run/machine.js';
import { symbolKey } from '../program/program.js';
import { UNKNOWN, type ExternalValue, type FunctionValue, type Value } from '../values/values.js';
import { noteHooked, type HandlerHook } from './hooked-handlers.js';
import { keepBest } from './middlewares.js';

/** A listener for the jobs of a queue that have succeeded. */
export interface Completion extends HandlerHook {
  readonly bus: string;
  /** Null: its name is not known. */
  readonly queue: string | null;
}

const LISTENS = new Set(['on', 'once', 'addListener']);
const BEHIND_JOB = { isBehind: true, given: (result: Value): readonly Value[] => [UNKNOWN, result] };

/** Notes a call that listens for jobs which have succeeded: `worker.on('completed', tell)`. */
export function noteCompletion(
  machine: Machine,
  frame: Frame,
  { receiver, call }: { readonly receiver: ExternalValue; readonly call: Call },
): void {
  const [completes, value] = [machine.catalog.type(`${receiver.module}:${receiver.type}`)?.completes, call.args[1]];
  if (
    value?.kind !== 'function' ||
    !LISTENS.has(call.method ?? '') ||
    completes?.events.includes(textOf(call, [0]) ?? '') !== true
  )
    return;
  const [span, queue] = [spanOf(frame.file, call.fact), receiver.target];
  keepBest(machine.middlewares.completions, `${spanKey(span)}:${queue ?? ''}:${closureKey(value)}`, {
    ...BEHIND_JOB,
    value,
    span,
    line: call.fact.line,
    bus: completes.bus,
    queue,
  });
}

/** Makes those listeners hooks of the processors of their queues. To be done when every function has been run. */
export function hookCompletions(machine: Machine): void {
  for (const completion of machine.middlewares.completions.values())
    for (const { value } of findProcessors(machine, completion)) noteHooked(machine, value, completion);
}

/** Those of the queue in the same package; where its name is not known, the only one that the same file sets up. */
function findProcessors(
  { subscribers, packageOf }: Machine,
  { bus, queue, span: { file } }: Completion,
): readonly CallbackSubscriber[] {
  const all = [...subscribers.values()].filter(
    (each) => each.bus === bus && packageOf(each.span.file) === packageOf(file),
  );
  if (queue !== null) return all.filter(({ destination }) => destination === queue);
  const near = all.filter(({ span }) => span.file === file);
  return near.length === 1 ? near : [];
}

/** Notes the methods beside a processor that a decorator makes such listeners: `@OnWorkerEvent('completed')`. */
export function noteDecoratedCompletions(
  machine: Machine,
  processor: FunctionValue,
  wanted: { readonly decorator: string; readonly event?: string },
): void {
  const [{ program }, { file, self }] = [machine, processor];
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
      noteHooked(machine, processor, {
        ...BEHIND_JOB,
        value: { ...processor, id },
        span: spanOf(file, decorator),
        line: decorator.line,
      });
  }
}
