import type { Node, TransactionRef, WriteEffect } from '../domain/effects.js';
import { alternatives, type Value } from '../domain/values.js';
import { OPTIONS_ARGUMENT } from '../heuristics/databases.js';
import type { Call } from './calls.js';
import { awaitedNode } from './push-calls.js';
import type { Frame, InterpreterState } from './state.js';

/** The transaction that a call names, and whether it is one that some caller gives, of whom nothing is known. */
export interface Joined {
  readonly transaction: TransactionRef;
  readonly isHandedIn: boolean;
}

/** The transaction whose handle is in this property of an argument, `{ transaction: t }`, or, without a property, is an argument. Null: the call names none. */
export function joinedTransaction(call: Call, property: string | null): Joined | null {
  const given = call.args
    .flatMap((arg) =>
      alternatives(arg).flatMap((value) =>
        property === null ? [value] : value.kind === 'object' ? (value.fields.get(property) ?? []) : [],
      ),
    )
    .flatMap(alternatives);
  const handle = given.find(isHandle);
  if (handle !== undefined)
    return { transaction: handle.transaction, isHandedIn: handle.isUncertain || isOnlyDeclared(handle.transaction) };
  // A handle that comes from somewhere may be of an open transaction.
  const mayBeHandle = (value: Value): boolean =>
    value.kind === 'unknown' || value.kind === 'external' || value.kind === 'symbol';
  return property !== null && (given.some(mayBeHandle) || isGivenOptions(call))
    ? { transaction: { kind: 'none' }, isHandedIn: true }
    : null;
}

/** Whether the options of a call are those that somebody gives, of whom nothing is known: `order.save(options)`. */
function isGivenOptions({ fact, args }: Call): boolean {
  const last = fact.args.at(-1);
  return last?.kind === 'name' && OPTIONS_ARGUMENT.test(last.name) && args.at(-1)?.kind === 'unknown';
}

/** Whether all that is known of a handle is its declared type: whoever made it may have opened it. */
export function isOnlyDeclared(ref: TransactionRef): boolean {
  return ref.kind === 'runner' && ref.transaction.site.span.end === 0;
}

function isHandle(value: Value): value is Extract<Value, { kind: 'external' }> {
  return value.kind === 'external' && value.transaction.kind !== 'none';
}

/** Whether a value is the handle of a transaction, or has one: who is given it can take part in that. A row that was found or written in it has none. */
export function holdsHandle(state: InterpreterState, given: Value): boolean {
  const isOne = (value: Value): boolean =>
    isHandle(value) &&
    value.isRow !== true &&
    value.module !== 'database' &&
    state.catalog.type(`${value.module}:${value.type}`)?.isEntity !== true;
  const hasOne = (value: Value): boolean =>
    isOne(value) || (value.kind === 'instance' && value.connections !== undefined);
  return alternatives(given).some(
    (value) =>
      hasOne(value) || (value.kind === 'object' && [...value.fields.values()].flatMap(alternatives).some(hasOne)),
  );
}

/** The write is in this transaction after all: what builds it says so behind it, `.insert(…).transacting(trx)`. Gives the write as it is now. */
export function rejoin(frame: Frame, write: WriteEffect, transaction: TransactionRef): WriteEffect {
  return changeWrite(
    frame,
    write,
    (node, joined) => (node.kind === 'unawaited' ? { ...node, body: [joined] } : joined),
    { transaction },
  );
}

/** The write is done when the call behind it returns that nobody waits for: `db.update(orders).set({ state }).run()`. Gives the write as it is now. */
export function doneAtOnce(frame: Frame, write: WriteEffect): WriteEffect {
  return changeWrite(frame, write, (_, done) => done, { awaited: true, isSync: true });
}

/** The write is not done here after all: `db.insert(orders).values(…).prepare()`. Gives the write. */
export function notDone(frame: Frame, write: WriteEffect): WriteEffect {
  return changeWrite(frame, write, () => ({ kind: 'inline', body: [] }), {});
}

function changeWrite(
  frame: Frame,
  write: WriteEffect,
  place: (node: Node, changed: WriteEffect) => Node,
  changes: Partial<WriteEffect>,
): WriteEffect {
  const index = frame.nodes.findLastIndex((node) => awaitedNode(node) === write);
  if (index < 0) return write; // made by another function: its summary is shared
  const changed: WriteEffect = { ...write, ...changes };
  frame.nodes[index] = place(frame.nodes[index] as Node, changed);
  return changed;
}

/** Changes what is known of the variable that a call is made on. */
export function changeReceiver(
  frame: Frame,
  { receiver }: Pick<Call, 'receiver'>,
  change: (known: Value) => Value,
): void {
  if (receiver?.kind !== 'name') return;
  for (let scope: Frame['scope'] | null = frame.scope; scope !== null; scope = scope.parent) {
    const known = scope.names.get(receiver.name);
    if (known === undefined) continue;
    scope.names.set(receiver.name, change(known));
    return;
  }
}
