/** Recognises by name the hooks of ORMs that no adapter describes. */
import { oncePerObject } from '../../../core/memo.js';
import type { FunctionFact } from '../../../ir/facts.js';
import { visitFile } from '../../../ir/visit.js';
import { HOOK_FUNCTION } from '../../heuristics/databases.js';
import type { Program } from '../../symbols/program.js';

/** Returns the hook name from a function's name, decorator or listing (`hooks: { afterChange: [notify] }`), or null. */
export function findHookName(program: Program, fact: FunctionFact): string | null {
  const names = [fact.name ?? '', ...fact.decorators.map(({ name }) => name)];
  return names.find((name) => HOOK_FUNCTION.test(name)) ?? listedHooks(program).get(fact) ?? null;
}

const listedHooks = oncePerObject((program: Program): ReadonlyMap<FunctionFact, string> => {
  const hooks = new Map<FunctionFact, string>();
  for (const facts of program.files.values())
    visitFile(facts, (e) => {
      for (const { name, value } of e.kind === 'object' ? e.properties : []) {
        if (name === null || !HOOK_FUNCTION.test(name)) continue;
        for (const item of value.kind === 'array' ? value.items : [value]) {
          const symbol = item.kind === 'name' ? program.lookup(facts.file, item.name) : null;
          if (item.kind === 'function') hooks.set(program.functionFact(facts.file, item.id), name);
          else if (symbol?.kind === 'function') hooks.set(program.functionFact(symbol.file, symbol.id), name);
        }
      }
    });
  return hooks;
});
