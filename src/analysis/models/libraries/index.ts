import { UNKNOWN } from '../../domain/values.js';
import type { Model } from '../../interpreter/model.js';
import type { InterpreterState } from '../../interpreter/state.js';
import { callExternal, callSymbol } from './calls.js';
import { externalInstance, subscribesBase } from './constructions.js';
import { callOutboxEvent, callUnimported } from './outbox-events.js';
import { callPipe } from './pipes.js';
import { noteDecoratedScope, withCapturedArguments } from './scope-calls.js';
import { callSpecial } from './special-calls.js';

/** Calls into packages. Each call is looked up in the adapters and passed to the ORM, bus or other model that handles it. */
export const librariesModel: Model = {
  specialForm: (state, frame, fact) => callPipe(state, frame, fact) ?? callUnimported(state, frame, fact),
  finish: noteDecoratedScope,
  arguments: (state, { file }, call) => withCapturedArguments(state, file, call),
  call(state, frame, target, call) {
    switch (target.kind) {
      case 'method':
        countUse(state, target.receiver.module);
        return (
          callOutboxEvent(state, frame, target.receiver, call) ?? callExternal(state, frame, target.receiver, call)
        );
      case 'export':
        countUse(state, target.module);
        return callSymbol(state, frame, target.module, target.name, call);
      case 'special':
        return callSpecial(state, frame, target.special, call);
      case 'super':
        return subscribesBase(state, frame, call) ? UNKNOWN : null;
      default:
        return null;
    }
  },
  construction(state, frame, { kind, callee, expression, args }) {
    if (kind !== 'library' || callee.kind !== 'symbol') return null;
    countUse(state, callee.module);
    return externalInstance(state, frame, state.catalog.canonical(`${callee.module}:${callee.name}`), expression, args);
  },
};

function countUse(state: InterpreterState, module: string): void {
  const { catalog } = state;
  if (catalog.isBroker(module) || !(catalog.isStore(module) || catalog.isForeign(module))) state.namedUses += 1;
}
