import { NO_TRANSACTION, UNKNOWN, type Value } from '../../domain/values.js';
import type { Call } from '../../interpreter/calls.js';
import type { Frame, InterpreterState, SpecialFunction } from '../../interpreter/state.js';
import { spanOf } from '../../symbols/keys.js';
import { eventOf, pushWrapperPublish } from '../bus/publishes.js';
import { pushWrapperWrite } from '../orm/writes.js';
import { createOutboxEvent } from './outbox-events.js';
import { callRuntimeTransaction } from './runtime-transaction.js';
import { callScopeFunction } from './scope-calls.js';

/** Evaluates a call of generated outbox code, such as `store(tx, event, { type })`, or of a publisher or writer listed in outboxify.json. */
export function callSpecial(state: InterpreterState, frame: Frame, special: SpecialFunction, call: Call): Value {
  const at = { span: spanOf(frame.file, call.fact), line: call.fact.line, awaited: call.fact.awaited };
  const [first, second = UNKNOWN, third = UNKNOWN] = call.args;
  const transaction = first?.kind === 'external' ? first.transaction : NO_TRANSACTION;
  const store = (event: Value, entry: Value): void => {
    const type = fieldOf(entry, 'type');
    frame.nodes.push({
      kind: 'store',
      ...at,
      event: eventOf(event),
      type: type.kind === 'string' ? type.value : null,
      transaction,
    });
  };
  switch (special.kind) {
    case 'event':
      return { kind: 'event', id: `${at.span.file}:${at.span.start}`, of: first ?? UNKNOWN };
    case 'outbox-event':
      return createOutboxEvent(state, frame, call);
    case 'transaction':
      return callRuntimeTransaction(state, frame, call);
    case 'guard':
      frame.nodes.push({ kind: 'guard', ...at, transaction });
      return UNKNOWN;
    case 'store':
      store(second, third);
      return UNKNOWN;
    case 'store-all':
      if (state.special(frame.file, 'storeAll') !== undefined) return UNKNOWN; // called by the generated `store`, which is counted already
      for (const entry of second.kind === 'array' && second.items.length > 0 ? second.items : [UNKNOWN])
        store(fieldOf(entry, 'event'), entry);
      return UNKNOWN;
    case 'publish':
      pushWrapperPublish(state, frame, special.transport, special.name, call);
      return UNKNOWN;
    case 'write':
      pushWrapperWrite(frame, special.name, call);
      return UNKNOWN;
    default:
      return callScopeFunction(state, frame, special.kind, call);
  }
}

const fieldOf = (value: Value, name: string): Value =>
  value.kind === 'object' ? (value.fields.get(name) ?? UNKNOWN) : UNKNOWN;
