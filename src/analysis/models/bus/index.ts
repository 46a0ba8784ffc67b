import type { Model } from '../../interpreter/model.js';
import { functionRef } from '../../interpreter/state.js';
import { eventSource, noteOwnListener, publishedArguments } from './project-buses.js';
import { pushOwnPublish, listenersJoinTransaction } from './publishes.js';
import { noteLoop } from './subscriptions.js';

/** Adds a publish when a call enters a bus that the project implements itself, and records loops that consume a subscription. */
export const busModel: Model = {
  enter(state, frame, fn, call) {
    const fact = state.program.functionFact(fn.file, fn.id);
    const event = eventSource(state.program.facts(fn.file), fact);
    const boundCount = fn.preset?.length ?? 0; // the number of arguments fixed by `bind`
    const isOwnBus = event !== null && (event.parameter ?? boundCount) >= boundCount; // the event must not be a bound argument
    if (isOwnBus) {
      const { name } = functionRef(state, fn.file, fact);
      pushOwnPublish(
        state,
        frame,
        name,
        publishedArguments(state, frame, event, call, fn),
        listenersJoinTransaction(state, call),
      );
    }
    noteOwnListener(state, frame, call.fact, fn);
    return isOwnBus ? true : null;
  },
  loop: noteLoop,
};
