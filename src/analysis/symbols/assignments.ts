import { EXPORTED, type Expression, type FileFacts, type FunctionFact, type Step } from '../../ir/facts.js';
import { visitSteps } from '../../ir/visit.js';
import { declarationOf } from './declarations.js';

const known = new WeakMap<FileFacts, ReadonlyMap<string, readonly FunctionFact[]>>();

/** Functions of a file that assign to a variable of the module (`name`), to a field (`this.name`) or to a static (`Class.name`), closures counted to the function around them. */
export function assignersOf(facts: FileFacts, target: string): readonly FunctionFact[] {
  return known.getOrInsertComputed(facts, indexOf).get(target) ?? [];
}

/** Whether a function gives a variable of the module (`name`), a field (`this.name`) or a static (`Class.name`) another value; `queue.push(order)` does not. */
export function isReplaced(facts: FileFacts, target: string): boolean {
  let isAssigned = false;
  for (const { body } of facts.functions)
    visitSteps(body, (e) => {
      isAssigned ||= e.kind === 'assign' && nameOf(e.target) === target;
    });
  return isAssigned;
}

const emptied = new WeakMap<FileFacts, ReadonlySet<string>>();

/** Calls that take out of a list. */
const TAKES = new Set(['splice', 'shift', 'pop']);

/** Whether functions take everything out of a list that a variable of the module (`name`) or a field (`this.name`) holds: `name = []`, `name.length = 0`, `name.splice(0)`. */
export function isEmptied(facts: FileFacts, target: string): boolean {
  const index = emptied.getOrInsertComputed(facts, () => {
    const names = new Set<string | null>();
    for (const { name, body } of facts.functions) {
      visitSteps(body, (e) => {
        if (e.kind === 'call' && e.callee.kind === 'member' && TAKES.has(e.callee.name))
          names.add(nameOf(e.callee.object));
        else if (e.kind === 'assign' && e.target.kind === 'member' && e.target.name === 'length')
          names.add(nameOf(e.target.object));
        else if (
          e.kind === 'assign' &&
          e.value.kind === 'array' &&
          e.value.items.length === 0 &&
          name !== 'constructor'
        )
          names.add(nameOf(e.target));
      });
    }
    names.delete(null);
    return names as ReadonlySet<string>;
  });
  return index.has(target);
}

/** `name`, `this.name`, `Class.name`; null: it is something else. */
export function nameOf(e: Expression): string | null {
  return e.kind === 'name'
    ? e.name
    : e.kind !== 'member'
      ? null
      : e.object.kind === 'this'
        ? `this.${e.name}`
        : e.object.kind === 'name'
          ? `${e.object.name}.${e.name}`
          : null;
}

const fillers = new WeakMap<FileFacts, ReadonlyMap<string, readonly Step[]>>();

/** Statements at the top of a module, closures in them included, that put members into an object of the module: `models[name] = …`. */
export function fillersOf(facts: FileFacts, name: string): readonly Step[] {
  return fillers.getOrInsertComputed(facts, fillerIndex).get(name) ?? [];
}

/** Statements at the top of a module, closures in them included, that give a variable of the module its value: `if (url) client = connect(url)`. */
export function assignersAtTop(facts: FileFacts, name: string): readonly Step[] {
  return fillersOf(facts, `=${name}`);
}

function fillerIndex(facts: FileFacts): Map<string, Step[]> {
  const index = new Map<string, Step[]>();
  for (const step of facts.top) {
    if (step.kind === 'declare') continue;
    const note = (expression: Expression): void => {
      if (expression.kind === 'function') visitSteps((facts.functions[expression.id] as FunctionFact).body, note);
      const object = filledBy(expression) ?? filledByHelper(facts, expression);
      const key = exportsSome(expression)
        ? SOME_EXPORT
        : object?.kind === 'name'
          ? object.name
          : expression.kind === 'assign' && expression.target.kind === 'name'
            ? `=${expression.target.name}`
            : null;
      const steps = key === null ? [] : (index.get(key) ?? []);
      if (key !== null && !steps.includes(step)) index.set(key, [...steps, step]);
    };
    visitSteps([step], note);
  }
  return index;
}

/** Calls that put the members of their other arguments into the first one. */
const MERGES = new Set(['assign', 'assignIn', 'extend', 'merge', 'defaults']);

/** Whether a call of this name puts the members of its other arguments into the first one. */
export function isMerge(name: string): boolean {
  return MERGES.has(name);
}

/** Calls that put something into what they are called on. */
const PUTS = new Set(['set', 'push', 'unshift', 'add']);

/** What an expression puts something into: `models[name] = …`, `models.set(name, …)`, `Object.assign(models, …)`. */
function filledBy(e: Expression): Expression | null {
  if (e.kind === 'assign')
    return e.target.kind === 'member' || e.target.kind === 'index' ? rootOf(e.target.object) : null;
  if (e.kind !== 'call' || e.callee.kind !== 'member') return null;
  return PUTS.has(e.callee.name)
    ? e.callee.object
    : MERGES.has(e.callee.name) || e.callee.name === 'defineProperty'
      ? (e.args[0] ?? null)
      : null;
}

/** The object that a module makes empty and gives to a function for nothing in return: `const models = {}; register(models);`. */
function filledByHelper(facts: FileFacts, e: Expression): Expression | null {
  const isEmpty = (value: Expression | null): boolean =>
    value?.kind === 'cast' ? isEmpty(value.of) : value?.kind === 'object' && value.properties.length === 0;
  return e.kind === 'call' && e.discarded && e.callee.kind !== 'member'
    ? (e.args.find((arg) => arg.kind === 'name' && isEmpty(declarationOf(facts, arg.name)?.value ?? null)) ?? null)
    : null;
}

/** `schema` of `schema.methods`. */
function rootOf(e: Expression): Expression {
  return e.kind === 'member' && e.object.kind === 'name' ? e.object : e;
}

function indexOf(facts: FileFacts): Map<string, FunctionFact[]> {
  const index = new Map<string, FunctionFact[]>();
  for (const fact of facts.functions) {
    visitSteps(fact.body, (expression) => {
      const target =
        expression.kind === 'assign' ? expression.target : expression.kind === 'call' ? filledBy(expression) : null;
      if (target === null) return;
      const key = exportsSome(expression)
        ? SOME_EXPORT
        : target.kind === 'name'
          ? target.name
          : target.kind !== 'member'
            ? null
            : target.object.kind === 'this'
              ? `this.${target.name}`
              : target.object.kind === 'name' && expression.kind === 'assign'
                ? `${target.object.name}.${target.name}`
                : null;
      if (key === null) return;
      const home = homeFact(facts, fact);
      const list = index.get(key) ?? [];
      if (!list.includes(home)) index.set(key, [...list, home]);
    });
  }
  return index;
}

/** Key of what exports under names made at run time: `module.exports[name] = model`. */
export const SOME_EXPORT = 'exports[]';

/** Whether a module exports under names made at run time. */
export function exportsByName(facts: FileFacts): boolean {
  return fillersOf(facts, SOME_EXPORT).length > 0 || assignersOf(facts, SOME_EXPORT).length > 0;
}

function exportsSome(e: Expression): boolean {
  if (e.kind !== 'assign' || e.target.kind !== 'index') return false;
  const { object } = e.target;
  return object.kind === 'member'
    ? object.name === EXPORTED && object.object.kind === 'name' && object.object.name === 'module'
    : object.kind === 'name' && object.name === EXPORTED;
}

/** The named function around a closure. */
export function homeFact(facts: FileFacts, fact: FunctionFact): FunctionFact {
  let current = fact;
  while (current.parent !== null && current.classId === null) current = facts.functions[current.parent] as FunctionFact;
  return current;
}
