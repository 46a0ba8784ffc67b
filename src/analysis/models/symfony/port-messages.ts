/** Records the message classes passed at each call site, such as `OrderPlaced` in `$port->publish(new OrderPlaced())`. */
import type { Span } from '../../../core/place.js';
import { union } from '../../domain/values.js';
import type { Call } from '../../interpreter/calls.js';
import { modelState } from '../../interpreter/model-state.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { spanKey, spanOf } from '../../symbols/keys.js';
import { phpArrayElements } from '../php/functions.js';
import { libraryTypeOf } from './library-types.js';
import { messageClassesOf } from './routing.js';

const passedClasses = modelState(() => ({ isNeeded: false, classes: new Map<string, Set<string>>() }));

/** Turns recording on if the project imports a broker client. A client takes bytes, so only calls of its wrapper (port) show the class. */
export function enableClassRecording(state: InterpreterState): void {
  passedClasses(state).isNeeded = [...state.program.importedModules()].some((name) =>
    /^(?:amqp|enqueue)/.test(libraryTypeOf(name) ?? ''),
  );
}

export function notePassedClasses(state: InterpreterState, frame: Frame, call: Call): void {
  if (!passedClasses(state).isNeeded || call.args.length === 0) return;
  const known = passedClasses(state).classes.getOrInsertComputed(
    spanKey(spanOf(frame.file, call.fact)),
    () => new Set<string>(),
  );
  for (const { name } of messageClassesOf(state, frame.file, union(...call.args, ...phpArrayElements(call.args))))
    known.add(name);
}

/** Returns the classes of the arguments recorded at a call site. */
export function classesPassedAt(state: InterpreterState, span: Span): readonly string[] {
  return [...(passedClasses(state).classes.get(spanKey(span)) ?? [])].sort();
}
