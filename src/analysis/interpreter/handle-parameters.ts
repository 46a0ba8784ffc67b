// Tells apart the transactions that an entry (a function run with no caller) receives through different parameters.
import type { PublishEffect, Transaction, TransactionRef, WriteEffect } from '../domain/effects.js';
import type { Occurrence, Pair } from '../domain/occurrences.js';
import type { ExternalValue } from '../domain/values.js';
import { MODULE } from '../symbols/keys.js';
import type { Call } from './calls.js';
import { passedParameter } from './definitions.js';
import type { Frame, InterpreterState } from './state.js';
import { isOnlyDeclared } from './transaction-handles.js';

/** Gives each handle parameter of an entry its own transaction if several share a type: `move(source: EntityManager, target: EntityManager)`. */
export function tellHandlesApart(state: InterpreterState, { file, scope: { names } }: Frame): void {
  const handles: [string, ExternalValue][] = [];
  for (const [name, value] of names)
    if (value.kind === 'external' && isDeclaredHandle(state, value)) handles.push([name, value]);
  for (const [name, value] of handles) {
    if (!handles.some(([other, { module, type }]) => other !== name && module === value.module && type === value.type))
      continue;
    names.set(name, {
      ...value,
      transaction: {
        kind: 'runner', // whatever the handle has open when it is used
        transaction: transactionOfParameter(state, file, name),
        orAmbient: value.transaction.kind === 'none',
      },
    });
  }
}

/** True for a transaction handle of which only the declared type is known. */
function isDeclaredHandle(
  { catalog }: InterpreterState,
  { module, type, transaction, isUncertain }: ExternalValue,
): boolean {
  return (
    isOnlyDeclared(transaction) || (isUncertain && transaction.kind === 'none' && catalog.isHandle(`${module}:${type}`))
  );
}

/** Returns the placeholder transaction of a parameter. Its span is empty, since the code that opens it is not known. */
function transactionOfParameter({ transactions }: InterpreterState, file: string, parameter: string): Transaction {
  const key = `parameter:${file}:${parameter}`;
  const transaction = transactions.get(key) ?? {
    id: transactions.size + 1,
    site: { style: 'query-runner', span: { file, start: 0, end: 0 }, function: MODULE },
    parent: null,
    parameter,
  };
  transactions.set(key, transaction);
  return transaction;
}

/** Returns the index of the parameter that a call passes as its transaction option: `tx` in `save({ transaction: tx })`. */
export function handleParameterOf(
  { program }: InterpreterState,
  { file, scope }: Frame,
  { call, option }: { readonly call: Call; readonly option: string },
): number | undefined {
  const named = call.fact.args
    .flatMap((arg) => (arg.kind === 'object' ? arg.properties : []))
    .findLast(({ name }) => name === option);
  return named === undefined ? undefined : (passedParameter(program, file, scope, named.value) ?? undefined);
}

/** Whether a write and a stored event are known to get their transactions from different parameters of the entry. */
export function haveDifferentHandleParameters({ write, publish }: Pair): boolean {
  return (
    differ(parameterNameOf(write.effect.transaction), parameterNameOf(publish.effect.joins)) ||
    differ(parameterOfEntry(write), parameterOfEntry(publish))
  );
}

function differ<T>(one: T | undefined, other: T | undefined): boolean {
  return one !== undefined && other !== undefined && one !== other;
}

function parameterNameOf(ref: TransactionRef | undefined): string | undefined {
  return ref?.kind === 'runner' ? ref.transaction.parameter : undefined;
}

/** Follows an effect's handle up the call stack. Returns the index of the entry's parameter that it comes from, if any. */
function parameterOfEntry({ effect, stack }: Occurrence<WriteEffect | PublishEffect>): number | undefined {
  return stack.reduceRight(
    (index, { args }) => (index === undefined ? undefined : (args[index]?.parameter ?? undefined)),
    effect.handleParameter,
  );
}
