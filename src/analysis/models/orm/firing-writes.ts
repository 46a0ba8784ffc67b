/** Finds the writes that fire an ORM hook, to decide whether the hook runs inside a transaction. */
import type { WriteEffect } from '../../domain/effects.js';
import type { Occurrence } from '../../domain/occurrences.js';
import type { InterpreterState } from '../../interpreter/state.js';
import { isOnlyDeclared } from '../../interpreter/transaction-handles.js';
import type { Hook } from './hooks.js';
import { implicitTransactionOperations } from './implicit-transactions.js';

/** `batch`: one of a list of queries that is sent as a transaction, whose results arrive after the commit. */
type Enclosure = 'transaction' | 'batch' | 'none';

interface SeenWrite {
  readonly effect: WriteEffect;
  readonly enclosure: Enclosure;
}

/** The writes found so far in the entry points' effects, once for each call site, entity and enclosure. */
export type SeenWrites = Map<string, SeenWrite>;

/** Adds the writes found in one entry point's effects. */
export function recordWrites(seen: SeenWrites, writes: readonly Occurrence<WriteEffect>[]): void {
  for (const write of writes) {
    const [{ effect }, enclosure] = [write, enclosureOf(write)];
    const { file, start, end } = effect.span;
    seen.getOrInsertComputed(`${file}:${start}:${end}:${effect.target ?? ''}:${enclosure}`, () => ({
      effect,
      enclosure,
    }));
  }
}

function enclosureOf({ effect, transaction }: Occurrence<WriteEffect>): Enclosure {
  if (transaction === null) return namesTransaction(effect) ? 'transaction' : 'none';
  return effect.transaction.kind === 'none' && transaction.site.style === 'callback' ? 'batch' : 'transaction';
}

/** Whether an unseen caller passes the write a transaction. Passing a connection or manager does not imply one. */
function namesTransaction(write: WriteEffect): boolean {
  const { transaction: ref } = write;
  // A handle that is known only by its declared type, such as a parameter `trx: Transaction`.
  const isDeclaredHandle = ref.kind === 'runner' && ref.orAmbient !== true && isOnlyDeclared(ref);
  return write.isHandedIn && (isDeclaredHandle || 'handleParameter' in write);
}

/**
 * Whether a hook runs inside a transaction. If only some of the writes that fire it are in one, returns true if the
 * ORM opens a transaction for the hook's usual operation, and otherwise follows the majority of the writes.
 */
export function runsInTransaction(state: InterpreterState, seen: SeenWrites, hook: Hook): boolean {
  const implicit = implicitTransactionOperations(state, hook.matcher);
  const isUsuallyInside = implicit.includes(hook.matcher.firedBy?.[0] ?? '');
  const writes = firingWrites([...seen.values()], hook, isUsuallyInside);
  const inside = writes.filter(
    ({ effect, enclosure }) =>
      enclosure === 'transaction' ||
      (enclosure === 'batch' && hook.runsWrite !== true) ||
      (effect.hasImplicitTransaction ?? implicit.includes(effect.operation)),
  ).length;
  return isUsuallyInside ? inside > 0 || writes.length === 0 : inside > writes.length - inside;
}

/** Returns the writes that fire a hook: matched by entity and operation, else by operation (entity unknown), else, unless `isExact`, by entity. */
function firingWrites(all: readonly SeenWrite[], { matcher, entities }: Hook, isExact: boolean): readonly SeenWrite[] {
  const ofOrm = all.filter(({ effect }) => effect.orm === matcher.orm);
  const isOfEntity = ({ effect }: SeenWrite): boolean =>
    entities.length === 0 || entities.includes(effect.target ?? '');
  const firing = ofOrm.filter(
    ({ effect }) =>
      matcher.firedBy?.some((name) => name === effect.operation || name === effect.receiver?.type) ?? true,
  );
  const matches = [
    firing.filter(isOfEntity),
    firing.filter(({ effect }) => effect.target === null),
    isExact || entities.length === 0 ? [] : ofOrm.filter(isOfEntity),
  ];
  return matches.find((writes) => writes.length > 0) ?? [];
}
