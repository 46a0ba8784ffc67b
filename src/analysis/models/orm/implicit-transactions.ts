/** An implicit transaction is one that the ORM opens by itself around a write and its hooks. */
import type { HookEvent, WriteMatcher } from '../../../adapters/adapter.js';
import { oncePerObject, oncePerText } from '../../../core/memo.js';
import type { Expression } from '../../../ir/facts.js';
import { visitFile } from '../../../ir/visit.js';
import type { Call } from '../../interpreter/calls.js';
import type { InterpreterState } from '../../interpreter/state.js';
import type { Program } from '../../symbols/program.js';

/** Whether a call turns the implicit transaction on or off, as `save(order, { transaction: false })` does. Undefined if it does not say. */
export function implicitTransactionOf({ implicitTransactionBy: by }: WriteMatcher, call: Call): boolean | undefined {
  if (by === undefined) return undefined;
  if ('option' in by) return flagIn(call.fact.args.at(-1), by.option);
  for (let link = call.receiver; link?.kind === 'call' && link.callee.kind === 'member'; link = link.callee.object)
    if (link.callee.name === by.method) return booleanOf(link.args[0]);
  return undefined;
}

/** The operations for which the ORM opens a transaction around a hook, in this project's configuration. */
export function implicitTransactionOperations(
  { program }: InterpreterState,
  { implicitTransaction }: HookEvent,
): readonly string[] {
  if (implicitTransaction?.unless === undefined) return implicitTransaction?.of ?? [];
  const { option, drivers } = implicitTransaction.unless;
  const isOn = settingsOf(program)(option) ?? !drivers.some((driver) => program.importedModules().has(driver));
  return isOn ? implicitTransaction.of : [];
}

/** Looks up the first boolean that any object literal in the project gives an option. Null if there is none. */
const settingsOf = oncePerObject((program: Program) =>
  oncePerText((option): boolean | null => {
    let setting: boolean | null = null;
    for (const facts of program.files.values())
      visitFile(facts, (e) => {
        setting ??= flagIn(e, option) ?? null;
      });
    return setting;
  }),
);

function flagIn(options: Expression | undefined, option: string): boolean | undefined {
  return options?.kind === 'object'
    ? booleanOf(options.properties.find(({ name }) => name === option)?.value)
    : undefined;
}

function booleanOf(e: Expression | undefined): boolean | undefined {
  return e?.kind === 'boolean' ? e.value : undefined;
}
