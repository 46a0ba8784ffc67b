import { oncePerObject } from '../../core/memo.js';
import type { Expression } from '../../ir/facts.js';
import { dotted, visitFile } from '../../ir/visit.js';
import type { Program } from './program.js';

type Arguments = readonly Expression[];

/** Returns the arguments of each `new` by which the project constructs a package's class. */
export function listConstructions(program: Program, module: string, name: string): readonly Arguments[] {
  return indexConstructions(program).get(`${module}:${name}`) ?? [];
}

const indexConstructions = oncePerObject((program: Program): ReadonlyMap<string, readonly Arguments[]> => {
  const found = new Map<string, Arguments[]>();
  for (const facts of program.files.values())
    visitFile(facts, (e) => {
      if (e.kind !== 'new') return;
      const name = dotted(e.callee);
      const symbol = name === null ? null : program.lookup(facts.file, name);
      if (symbol?.kind === 'external')
        found.getOrInsertComputed(`${symbol.module}:${symbol.name}`, () => []).push(e.args);
    });
  return found;
});
