import { eventOf, pushWrapperPublish } from '../effects/call-publish.js';
import { pushWrapperWrite } from '../effects/call-write.js';
import { callScopeFunction } from '../effects/scope-calls.js';
import type { Call } from './calls.js';
import { spanOf, type Frame, type Machine, type SpecialFunction } from './machine.js';
import { NO_TRANSACTION, UNKNOWN, type Value } from '../values/values.js';

/** Calls a function of the generated outbox code, or a wrapper that the configuration names. */
export function callSpecial(machine: Machine, frame: Frame, special: SpecialFunction, call: Call): Value {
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
    case 'guard':
      frame.nodes.push({ kind: 'guard', ...at, transaction });
      return UNKNOWN;
    case 'store':
      store(second, third);
      return UNKNOWN;
    case 'store-all':
      if (machine.special(frame.file, 'storeAll') !== undefined) return UNKNOWN; // `store` rests on it
      for (const entry of second.kind === 'array' && second.items.length > 0 ? second.items : [UNKNOWN])
        store(fieldOf(entry, 'event'), entry);
      return UNKNOWN;
    case 'publish':
      pushWrapperPublish(machine, frame, special.transport, special.name, call);
      return UNKNOWN;
    case 'write':
      pushWrapperWrite(frame, special.name, call);
      return UNKNOWN;
    default:
      return callScopeFunction(machine, frame, special.kind, call);
  }
}

const fieldOf = (value: Value, name: string): Value =>
  value.kind === 'object' ? (value.fields.get(name) ?? UNKNOWN) : UNKNOWN;
