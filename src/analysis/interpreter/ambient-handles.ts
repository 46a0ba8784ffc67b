import type { ExternalName, OfAdapter } from '../../adapters/adapter.js';
import { getOrMake } from '../../core/memo.js';
import type { Program } from '../symbols/program.js';
import type { InterpreterState } from './state.js';

const imported = new WeakMap<Program, ReadonlySet<string>>();

/** What a handle of the ambient transaction is: the package that the project imports beside it says of which ORM. */
export function handleType({ program }: InterpreterState, { yields, besides = {} }: OfAdapter): ExternalName {
  const modules = getOrMake(imported, program, () => program.importedModules());
  const beside = Object.keys(besides).find((module) => modules.has(module));
  return (beside === undefined ? undefined : besides[beside]) ?? yields;
}
