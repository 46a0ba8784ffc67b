// Models a field that holds the open transaction: `db.transaction((trx) => { this.open = trx; … })`. By its type alone, it would
// pass for the pool, and for a field that is always set. So it is a slot of the async context while that callback runs.
import { oncePerObject } from '../../core/memo.js';
import type { Expression, FileFacts } from '../../ir/facts.js';
import { visitSteps } from '../../ir/visit.js';
import { UNDEFINED, type Value } from '../domain/values.js';
import { TRANSACTION_METHOD } from '../heuristics/databases.js';
import { assignersOf, nameOf } from '../symbols/assignments.js';
import { memberKey } from '../symbols/keys.js';
import type { ClassRef } from '../symbols/program.js';
import type { InterpreterState } from './state.js';

const SLOT = 'field ';

/** Returns the targets, such as `this.open`, in which a transaction's callback stores its parameter. */
const listTargets = oncePerObject((facts: FileFacts): ReadonlySet<string | null> => {
  const callbacks: number[] = [];
  for (const { body } of facts.functions)
    visitSteps(body, (e) => {
      if (e.kind === 'call' && opensTransaction(e))
        callbacks.push(...e.args.flatMap((each) => (each.kind === 'function' ? each.id : [])));
    });
  const targets = new Set<string | null>();
  for (const { parameters, body } of callbacks.flatMap((id) => facts.functions[id] ?? [])) {
    const binding = parameters[0]?.binding;
    if (binding?.kind !== 'name') continue;
    visitSteps(body, (e) => {
      if (e.kind !== 'assign') return;
      if (nameOf(e.value.kind === 'cast' ? e.value.of : e.value) === binding.name) targets.add(nameOf(e.target));
    });
  }
  return targets;
});

/** Also true for `prisma.$transaction(…)` and `db.transaction().execute(…)`. */
function opensTransaction(e: Expression): boolean {
  if (e.kind !== 'call' || e.callee.kind !== 'member') return false;
  return TRANSACTION_METHOD.test(e.callee.name.replace('$', '')) || opensTransaction(e.callee.object);
}

function isTransactionField({ program }: InterpreterState, ref: ClassRef, name: string): boolean {
  return listTargets(program.facts(ref.file)).has(`this.${name}`);
}

/** Notes an assignment. Does nothing for any other field, or for a value that is no transaction. */
export function setTransactionField(state: InterpreterState, ref: ClassRef, name: string, value: Value): void {
  if (value.kind !== 'external' || value.transaction.kind === 'none' || !isTransactionField(state, ref, name)) return;
  state.asyncContext.values = new Map(state.asyncContext.values).set(SLOT + memberKey(ref, name), value);
}

/** Returns the open transaction, or `undefined` in the method that is about to open it. Null if neither is known. */
export function readTransactionField(state: InterpreterState, ref: ClassRef, name: string): Value | null {
  if (!isTransactionField(state, ref, name)) return null;
  const open = state.asyncContext.values.get(SLOT + memberKey(ref, name));
  if (open !== undefined) return open;
  const { caller, program } = state;
  const setters = assignersOf(program.facts(ref.file), `this.${name}`).filter(({ classId }) => classId === ref.id);
  const opener = setters.find(({ id }) => caller?.file === ref.file && caller.id === id);
  if (opener === undefined || setters.some((each) => each.name === 'constructor')) return null;
  // A method that opens the transaction on the field itself has the pool there.
  let isReceiver = false;
  visitSteps(opener.body, (e) => {
    isReceiver ||= e.kind === 'member' && nameOf(e.object) === `this.${name}`;
  });
  return isReceiver ? null : UNDEFINED;
}

/** Called at the end of a function, with the slots that it began with. */
export function restoreTransactionFields({ asyncContext }: InterpreterState, before: ReadonlyMap<string, Value>): void {
  if (asyncContext.values === before) return;
  const others = [...asyncContext.values].filter(([slot]) => !slot.startsWith(SLOT));
  asyncContext.values = new Map([...others, ...[...before].filter(([slot]) => slot.startsWith(SLOT))]);
}
