import type { Expression, FunctionFact } from '../../ir/facts.js';
import { visitSteps } from '../../ir/visit.js';
import type { Program } from './program.js';

/** A callee whose name the code does not tell. */
const ANY_NAME = '*';

/**
 * Returns the functions that may reach a call of one of these methods, by a call graph that goes by names alone. It errs
 * towards too many. PHP only: a closure belongs to the function around it, and an object is called through `__invoke`.
 */
export function functionsReaching(program: Program, methods: readonly string[]): ReadonlySet<FunctionFact> {
  if (methods.length === 0) return new Set();
  const users = new Map<string, FunctionFact[]>();
  for (const { file, functions } of program.files.values())
    for (const inner of functions) {
      let fact = inner;
      while (fact.parent !== null) fact = program.functionFact(file, fact.parent);
      const names = new Set<string>();
      visitSteps(inner.body, (e) => addName(names, e));
      for (const name of names) users.getOrInsertComputed(name, () => []).push(fact);
    }
  const found = new Set<FunctionFact>();
  const names = new Set([...methods, ANY_NAME]);
  // A set goes on over what is added to it.
  for (const name of names)
    for (const fact of users.get(name) ?? []) {
      found.add(fact);
      names.add(calledAs(fact));
    }
  return found;
}

function addName(names: Set<string>, e: Expression): void {
  if (e.kind === 'member' && !e.name.startsWith('$')) names.add(e.name);
  if (e.kind === 'new') names.add('__construct');
  if (e.kind !== 'call') return;
  const { callee } = e;
  if (callee.kind === 'index') names.add(ANY_NAME);
  else if (callee.kind === 'super') names.add('__construct');
  else if (callee.kind === 'name' && /^call_user_func|^\$/.test(callee.name)) names.add('__invoke');
  else if (callee.kind === 'name') names.add(callee.name);
  else if (callee.kind !== 'member' || callee.name.startsWith('$')) names.add('__invoke');
}

function calledAs({ name, classId }: FunctionFact): string {
  return classId === null ? `${name?.toLowerCase() ?? ''}()` : (name ?? '');
}
