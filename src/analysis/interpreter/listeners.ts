import { dotted } from '../../ir/visit.js';
import { allAlternatives, alternatives, type Value } from '../domain/values.js';
import type { Call } from './calls.js';
import type { Outcome } from './record-call.js';
import { packageOf } from './registrations.js';
import type { InterpreterState } from './state.js';

/** What a function listens to, on an emitter that is not the project's. */
export interface Listening {
  /** The listener's file. */
  readonly file: string;
  /** Null: the name is not known. */
  readonly event: string | null;
  /** The emitter's package; null: it is not known. */
  readonly module: string | null;
  /** The emitter as it is written. */
  readonly receiver: string;
  /** The emitter is a request or its response. */
  readonly isOfRequest: boolean;
}

const LISTENS = /^(?:on|once|addListener|prependListener|prependOnceListener)$/;
const OF_REQUEST = /(?:^|\.)(?:res|response|req|request|reply\.raw)$/;

/**
 * Records the listeners that `emitter.on('event', fn)` or `onFinished(res, fn)` adds, unless the callee is project code.
 * `object` is the receiver, or the callee if there is none.
 */
export function noteListeners(
  state: InterpreterState,
  call: Call,
  { object, outcomes }: { readonly object: Value; readonly outcomes: readonly Outcome[] },
): void {
  const isOnFinished = call.method === null && packageOf(object) === 'on-finished';
  if (!isOnFinished && !LISTENS.test(call.method ?? '')) return;
  if (outcomes.some(({ callee }) => callee.kind === 'project')) return;
  const [event, ...rest] = call.args;
  const receiver = (call.receiver === null ? null : dotted(call.receiver)) ?? '';
  const modules = [
    ...outcomes.map(({ callee }) => (callee.kind === 'external' ? callee.module : undefined)),
    ...alternatives(object).map(packageOf),
  ];
  const listening: Omit<Listening, 'file'> = {
    event: isOnFinished ? 'finish' : event?.kind === 'string' ? event.value : null,
    module: modules.find((module) => module !== undefined && module !== '') ?? null,
    receiver,
    isOfRequest: isOnFinished || OF_REQUEST.test(receiver) || outcomes.some((each) => isResponse(state, each)),
  };
  for (const value of allAlternatives(rest))
    if (value.kind === 'function') {
      const fact = state.program.functionFact(value.file, value.id);
      if ((state.listeners.get(fact)?.module ?? null) === null)
        state.listeners.set(fact, { ...listening, file: value.file });
    }
}

/** True if the receiver is a response: its adapter lists the events that end it (`endsWith`), such as `finish`. */
function isResponse({ catalog }: InterpreterState, { callee }: Outcome): boolean {
  return callee.kind === 'external' && catalog.type(`${callee.module}:${callee.type}`)?.endsWith !== undefined;
}
