import { getOrMake } from '../../core/memo.js';
import type { CallFact } from '../../ir/facts.js';
import { dotted, visitFile } from '../../ir/visit.js';
import { symbolKey } from '../symbols/program.js';
import type { InterpreterState } from './state.js';

/** A call of a member of its own, somewhere in a file. */
export function ownCall(file: string, name: string): string {
  return `${file}#this.${name}`;
}

/** A call of a member of something else with one thing made for it, somewhere in a file. */
export function callWithOne(file: string, name: string): string {
  return `${file}#.${name}(one)`;
}

const staticCalls = new WeakMap<InterpreterState['program'], ReadonlySet<string>>();

/**
 * Whether some file calls a static method of a type of a package, or calls it with a text: `sequelize:Sequelize.useCLS`, `mongoose:default.set('debug')`;
 * or a member of this name on anything: `.mergeObjectContext`.
 */
export function isCalledAnywhere(state: InterpreterState, name: string): boolean {
  state.dependencies.sought.add(name.slice(name.lastIndexOf('.') + 1).replace(/\(.*/, ''));
  return getOrMake(staticCalls, state.program, () => staticCallsOf(state)).has(name);
}

function staticCallsOf({ program, catalog }: InterpreterState): Set<string> {
  const names = new Set<string>();
  for (const facts of program.files.values()) {
    visitFile(facts, (expression) => {
      if (expression.kind !== 'call' || expression.callee.kind !== 'member') return;
      names.add(`.${expression.callee.name}`);
      if (expression.callee.object.kind === 'this') names.add(ownCall(facts.file, expression.callee.name));
      else if (isGivenOne(expression)) names.add(callWithOne(facts.file, expression.callee.name));
      const object = dotted(expression.callee.object);
      const symbol = object === null ? null : program.lookup(facts.file, object);
      if (symbol?.kind !== 'external') return;
      const name = `${catalog.canonical(symbolKey(symbol))}.${expression.callee.name}`;
      const [first] = expression.args;
      names.add(name).add(first?.kind === 'string' ? `${name}('${first.value}')` : name);
    });
  }
  return names;
}

/** Whether a call is given just one thing, which is no class: `order.apply(new OrderPlaced())`, not `consumer.apply(Logging)`. */
function isGivenOne({ args: [first, ...others] }: CallFact): boolean {
  return others.length === 0 && (first?.kind === 'new' || (first?.kind === 'name' && /^[a-z]/.test(first.name)));
}
