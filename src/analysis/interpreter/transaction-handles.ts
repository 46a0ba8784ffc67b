// Recognises transaction handles (values such as `tx`, through which writes join a transaction), and amends writes already recorded.
import type { Node, TransactionRef, WriteEffect } from '../domain/effects.js';
import { alternatives, type Value } from '../domain/values.js';
import { OPTIONS_ARGUMENT } from '../heuristics/databases.js';
import type { Call } from './calls.js';
import { awaitedNode } from './push-calls.js';
import type { Frame, InterpreterState } from './state.js';

/** The transaction passed to a call, and whether it comes from an unknown caller. */
export interface Joined {
  readonly transaction: TransactionRef;
  readonly isHandedIn: boolean;
}

/** Returns the transaction passed in an option, `{ transaction: t }`, or as an argument if `property` is null. Returns null if none is passed. */
export function joinedTransaction(call: Call, property: string | null): Joined | null {
  const candidates = call.args
    .flatMap((arg) =>
      alternatives(arg).flatMap((value) =>
        property === null ? [value] : value.kind === 'object' ? (value.fields.get(property) ?? []) : [],
      ),
    )
    .flatMap(alternatives);
  const handle = candidates.find(isHandle);
  if (handle !== undefined)
    return { transaction: handle.transaction, isHandedIn: handle.isUncertain || isOnlyDeclared(handle.transaction) };
  // A value of unknown origin in the option may be the handle of a caller's open transaction.
  const mayBeHandle = (value: Value): boolean =>
    value.kind === 'unknown' || value.kind === 'external' || value.kind === 'symbol';
  return property !== null && (candidates.some(mayBeHandle) || passesUnknownOptions(call))
    ? { transaction: { kind: 'none' }, isHandedIn: true }
    : null;
}

/** Whether the last argument is an options object of unknown content: `order.save(options)`. */
function passesUnknownOptions({ fact, args }: Call): boolean {
  const last = fact.args.at(-1);
  return last?.kind === 'name' && OPTIONS_ARGUMENT.test(last.name) && args.at(-1)?.kind === 'unknown';
}

/** Whether a query runner is known only by its declared type, which an empty span marks. Its creator may have opened a transaction. */
export function isOnlyDeclared(ref: TransactionRef): boolean {
  return ref.kind === 'runner' && ref.transaction.site.span.end === 0;
}

function isHandle(value: Value): value is Extract<Value, { kind: 'external' }> {
  return value.kind === 'external' && value.transaction.kind !== 'none';
}

/** Whether a value is or contains a transaction handle, so that a callee can join. A row read or written in the transaction does not count. */
export function holdsHandle(state: InterpreterState, given: Value): boolean {
  // `database` is the pseudo-module of plain rows. An instance has `connections` if it was constructed with, or assigned, a handle.
  const isJoinable = (value: Value): boolean =>
    isHandle(value) &&
    value.isRow !== true &&
    value.module !== 'database' &&
    state.catalog.type(`${value.module}:${value.type}`)?.isEntity !== true;
  const isOrHoldsOne = (value: Value): boolean =>
    isJoinable(value) || (value.kind === 'instance' && value.connections !== undefined);
  return alternatives(given).some(
    (value) =>
      isOrHoldsOne(value) ||
      (value.kind === 'object' && [...value.fields.values()].flatMap(alternatives).some(isOrHoldsOne)),
  );
}

/** Moves a write into the transaction named later in its chain, `.insert(…).transacting(trx)`, and returns the updated write. */
export function moveWriteToTransaction(frame: Frame, write: WriteEffect, transaction: TransactionRef): WriteEffect {
  return changeWrite(
    frame,
    write,
    (node, joined) => (node.kind === 'unawaited' ? { ...node, body: [joined] } : joined),
    { transaction },
  );
}

/** Marks a write as synchronous, `db.update(orders).set({ state }).run()`, and returns the updated write. */
export function markWriteSynchronous(frame: Frame, write: WriteEffect): WriteEffect {
  return changeWrite(frame, write, (_, done) => done, { awaited: true, isSync: true });
}

/** Removes a write that is only prepared, `db.insert(orders).values(…).prepare()`, and returns it. */
export function removePreparedWrite(frame: Frame, write: WriteEffect): WriteEffect {
  return changeWrite(frame, write, () => ({ kind: 'inline', body: [] }), {});
}

function changeWrite(
  frame: Frame,
  write: WriteEffect,
  place: (node: Node, changed: WriteEffect) => Node,
  changes: Partial<WriteEffect>,
): WriteEffect {
  const index = frame.nodes.findLastIndex((node) => awaitedNode(node) === write);
  if (index < 0) return write; // another function's write: its summary is shared, so it must not change
  const changed: WriteEffect = { ...write, ...changes };
  frame.nodes[index] = place(frame.nodes[index] as Node, changed);
  return changed;
}

/** Updates the abstract value of the call's receiver, if that is a variable. */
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
