import { asWritten } from './constants.js';
import { evaluate } from '../run/evaluate.js';
import type { DecoratorFact, Expression, FunctionFact } from '../facts.js';
import { homeOf, type Machine } from '../run/machine.js';
import { memberValue } from './members.js';
import { moduleFrame, valueOfSymbol } from './modules.js';
import { symbolKey } from '../program/program.js';
import { runFunction } from '../run/run.js';
import { visitSteps } from '../walk-expressions.js';
import { valueAt } from './sites.js';
import { alternatives, externalOf, UNKNOWN, type FunctionValue, type Value } from './values.js';

/** A decorator of a package, and what it is given. */
interface Part {
  readonly name: string;
  readonly args: readonly Value[];
}

const known = new WeakMap<DecoratorFact, Value>();

/** What a decorator of the project is, or what its call gives: a function that is called with what it decorates, or what a package has made of its arguments. */
export function composedOf(machine: Machine, file: string, decorator: DecoratorFact): Value {
  let value = known.get(decorator);
  if (value === undefined) {
    known.set(decorator, UNKNOWN); // a cycle ends here
    known.set(decorator, (value = find(machine, file, decorator)));
  }
  return value;
}

function find(machine: Machine, file: string, decorator: DecoratorFact): Value {
  const named = namedValue(machine, file, decorator.name);
  const fn = alternatives(named).find((each): each is FunctionValue => each.kind === 'function');
  if (!decorator.isCalled || fn === undefined) return named;
  const frame = moduleFrame(machine, file);
  const args = decorator.args.map((arg) => evaluate(machine, frame, arg));
  return runFunction(machine, {
    value: fn,
    args,
    home: homeOf(machine, fn.file, machine.program.functionFact(fn.file, fn.id)),
  }).value;
}

/** What is declared under a name in the project, or is a static of a class: `Tx.required`. Of a package: nothing. */
function namedValue(machine: Machine, file: string, name: string): Value {
  const symbol = machine.program.lookup(file, name);
  const dot = name.lastIndexOf('.');
  const owner = symbol === null && dot > 0 ? machine.program.lookup(file, name.slice(0, dot)) : null;
  if (owner?.kind === 'class')
    return memberValue(machine, moduleFrame(machine, file), valueOfSymbol(machine, owner), name.slice(dot + 1));
  return symbol === null || symbol.kind === 'external' ? UNKNOWN : valueOfSymbol(machine, symbol);
}

/** The decorators of packages that a decorator is, or is composed of: each by its name, with what it is given. */
export function decoratorsIn(machine: Machine, file: string, decorator: DecoratorFact): readonly Part[] {
  const symbol = machine.program.lookup(file, decorator.name);
  if (symbol?.kind !== 'external') return parts(machine, composedOf(machine, file, decorator));
  const name = symbolKey(symbol);
  if (!machine.catalog.makesDecorator(name)) return [];
  const frame = moduleFrame(machine, file);
  return parts(
    machine,
    externalOf(name, {
      extra: new Map(
        decorator.args.map((arg, index) => [
          String(index),
          asWritten(machine, frame, arg, evaluate(machine, frame, arg)),
        ]),
      ),
    }),
  );
}

function parts(machine: Machine, value: Value): readonly Part[] {
  return alternatives(value).flatMap((each) => {
    if (each.kind === 'function') return appliedBy(machine, each);
    if (each.kind !== 'external') return [];
    const name = `${each.module}:${each.type}`;
    const args = [...(each.extra?.values() ?? [])];
    if (machine.catalog.isComposer(name)) return args.flatMap((arg) => parts(machine, arg));
    return machine.catalog.makesDecorator(name) ? [{ name, args }] : [];
  });
}

const applied = new WeakMap<FunctionFact, readonly Part[]>();

/** What a decorator of the project puts on what it is called with: `(target, key, descriptor) => UseInterceptors(Audit)(target, key, descriptor)`. */
function appliedBy(machine: Machine, { file, id }: FunctionValue): readonly Part[] {
  const fact = machine.program.functionFact(file, id);
  const found = applied.get(fact);
  if (found !== undefined) return found;
  applied.set(fact, []); // a cycle ends here
  const target = fact.parameters[0]?.binding;
  const callees: Expression[] = [];
  if (target?.kind === 'name')
    visitSteps(fact.body, (e) => {
      if (e.kind === 'call' && e.args[0]?.kind === 'name' && e.args[0].name === target.name) callees.push(e.callee);
    });
  const result = callees.flatMap((callee) => parts(machine, valueAt(machine, file, fact, callee)));
  applied.set(fact, result);
  return result;
}
