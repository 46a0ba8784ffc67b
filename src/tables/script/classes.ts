import type { ClassFact } from '../../ir/facts.js';
import type { Module, Runner } from './run.js';

/** A class, and the file that it is in. */
export interface Own {
  readonly fact: ClassFact;
  readonly module: Module;
}

/** How far a class is followed to those that it extends. */
const DEEPEST = 5;

/** A class and those that it extends, the nearest first. */
export function lineage(runner: Runner, own: Own, depth = 0): readonly Own[] {
  const { base } = own.fact;
  const parent = base?.kind === 'name' && depth < DEEPEST ? classNamed(runner, base.name, own.module) : undefined;
  return parent === undefined ? [own] : [own, ...lineage(runner, parent, depth + 1)];
}

/** The class that a name stands for in a file, also where it is imported. */
function classNamed(runner: Runner, name: string, module: Module): Own | undefined {
  const own = module.facts.classes.find((each) => each.name === name);
  if (own !== undefined) return { fact: own, module };
  const imported = module.facts.imports.find(({ local }) => local === name);
  const from = imported === undefined ? null : runner.load(module.facts.file, imported.module);
  if (imported === undefined || from === null) return undefined;
  const exported = from.facts.exports.find((each) => each.name === imported.name);
  if (exported?.module != null) return classNamed(runner, exported.local, from);
  const fact =
    from.facts.classes.find((each) => each.name === (exported?.local ?? imported.name)) ??
    (imported.name === 'default' ? from.facts.classes[0] : undefined);
  return fact === undefined ? undefined : { fact, module: from };
}

/** The classes that `this.x`, `super.x` or `IndexHelper.x` may be about. */
export function classesOf(runner: Runner, name: string, module: Module): readonly Own[] {
  const { self } = runner.shared;
  if (name === 'super') return self.slice(1);
  if (/^(?:this|self|static)$/.test(name)) return [...self, ...module.facts.classes.map((fact) => ({ fact, module }))];
  const named = classNamed(runner, name, module);
  return named === undefined ? [] : lineage(runner, named);
}
