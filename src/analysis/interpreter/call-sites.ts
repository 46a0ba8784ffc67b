// A syntactic index of the project's method calls, to ask whether a call occurs anywhere.
import type { CallFact } from '../../ir/facts.js';
import { dotted, visitFile } from '../../ir/visit.js';
import { symbolKey } from '../symbols/program.js';
import { listOwnFiles, type InterpreterState } from './state.js';

/** Returns the `isCalledAnywhere` key for `this.name(…)` in a file. */
export function thisCallKey(file: string, name: string): string {
  return `${file}#this.${name}`;
}

/** Returns the `isCalledAnywhere` key for a call such as `other.name(new Event())` in a file. */
export function instanceArgumentKey(file: string, name: string): string {
  return `${file}#.${name}(one)`;
}

const callIndexes = new WeakMap<InterpreterState['program'], ReadonlySet<string>>();

/**
 * True if some file has this call. `name` is a package's static method, optionally with its first argument (`sequelize:Sequelize.useCLS`,
 * `mongoose:default.set('debug')`), a method on any receiver (`.mergeObjectContext`), a function (`outboxEvent()`),
 * or a key from `thisCallKey` or `instanceArgumentKey`.
 */
export function isCalledAnywhere(state: InterpreterState, name: string): boolean {
  return callIndexes.getOrInsertComputed(state.program, () => indexCalls(state)).has(name);
}

function indexCalls(state: InterpreterState): Set<string> {
  const { program, catalog } = state;
  const names = new Set<string>();
  for (const facts of listOwnFiles(state)) {
    visitFile(facts, (expression) => {
      if (expression.kind !== 'call') return;
      if (expression.callee.kind === 'name') names.add(`${expression.callee.name}()`);
      if (expression.callee.kind !== 'member') return;
      names.add(`.${expression.callee.name}`);
      if (expression.callee.object.kind === 'this') names.add(thisCallKey(facts.file, expression.callee.name));
      else if (hasOneInstanceArgument(expression)) names.add(instanceArgumentKey(facts.file, expression.callee.name));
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

/** True if the only argument looks like an instance: `order.apply(new OrderPlaced())`, not `consumer.apply(Logging)`. */
function hasOneInstanceArgument({ args: [first, ...others] }: CallFact): boolean {
  return others.length === 0 && (first?.kind === 'new' || (first?.kind === 'name' && /^[a-z]/.test(first.name)));
}
