// An ambient transaction is found through the async context, not passed as an argument. Its handle is, for example, `txHost.tx`.
import type { ExternalName, OfAdapter } from '../../adapters/adapter.js';
import type { Program } from '../symbols/program.js';
import type { InterpreterState } from './state.js';

const imported = new WeakMap<Program, ReadonlySet<string>>();

/** Returns the type of the ambient transaction's handle: the entry of `besides` for an ORM package that the project imports, else `yields`. */
export function handleType({ program }: InterpreterState, { yields, besides = {} }: OfAdapter): ExternalName {
  const modules = imported.getOrInsertComputed(program, () => program.importedModules());
  const ormPackage = Object.keys(besides).find((module) => modules.has(module));
  return (ormPackage === undefined ? undefined : besides[ormPackage]) ?? yields;
}
