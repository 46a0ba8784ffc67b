import type { StoreMatcher } from '../../../adapters/adapter.js';
import { OUTBOX } from '../../../core/finding.js';
import { alternatives, NO_TRANSACTION, UNKNOWN, type Value } from '../../domain/values.js';
import type { Call } from '../../interpreter/calls.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { spanOf } from '../../symbols/keys.js';
import { UNKNOWN_ROUTE } from '../bus/publishes.js';
import { transactionOfValue } from '../orm/request-transactions.js';

/** Adds a `store` effect for a call that stores messages through an outbox library. */
export function pushStore(
  state: InterpreterState,
  frame: Frame,
  { matcher, call }: { readonly matcher: StoreMatcher; readonly call: Call },
): void {
  const at = { span: spanOf(frame.file, call.fact), line: call.fact.line, awaited: call.fact.awaited };
  const handles = alternatives(call.args[matcher.transaction] ?? UNKNOWN).filter((each) => each.kind === 'external');
  const handle = handles.find((each) => each.transaction.kind !== 'none') ?? handles[0];
  const transaction = handle === undefined ? NO_TRANSACTION : transactionOfValue(state, handle);
  const type = destinationOf(call.args[matcher.messages.argument] ?? UNKNOWN, matcher.messages.destination);
  frame.nodes.push({ kind: 'store', ...at, event: null, type, transaction });
  // If the connection is known, add a publish too: outside the write's transaction, storing a message is still a dual write.
  if (handle === undefined) return;
  frame.nodes.push({
    kind: 'publish',
    ...at,
    publisher: frame.home,
    bus: OUTBOX,
    transport: 'same-database',
    joins: transaction,
    ...(handle.isUncertain ? { isHandedIn: true } : {}),
    destination: type,
    route: UNKNOWN_ROUTE,
    isRequest: false,
    isCommand: false,
    message: null,
    messageParameter: null,
    event: null,
  });
}

/** The destination of a message, or of the first in a list. */
function destinationOf(messages: Value, property: string): string | null {
  const message = messages.kind === 'array' ? messages.items[0] : messages;
  const destination = message?.kind === 'object' ? message.fields.get(property) : undefined;
  return destination?.kind === 'string' ? destination.value : null;
}
