import type { InterceptorMatcher } from '../../adapters/wiring.js';
import { decoratorsIn } from '../values/composed.js';
import type { DecoratorFact, FunctionFact } from '../facts.js';
import { providedUnder } from '../injection/injection.js';
import type { Machine } from './machine.js';
import { methodOf } from '../values/members.js';
import { symbolKey } from '../program/program.js';
import { instanceOf } from '../values/instances.js';
import { visitExpression, visitSteps } from '../walk-expressions.js';
import { alternatives, type FunctionValue, type Value } from '../values/values.js';

/** A method of the project that a framework calls in place of a handler. */
interface Interceptor {
  readonly value: FunctionValue;
  readonly matcher: InterceptorMatcher;
}

/** Where errors go: `catchError((error) => …)`, `tap({ error: (error) => … })`. */
const ERRORS = /^(?:catchError|error|retryWhen)$/;

/** Whether an interceptor takes what the handler gives: `map((order) => …)`, `const order = await lastValueFrom(next.handle())`. */
export function takesResult({ program }: Machine, { file, id }: FunctionValue, next: string): boolean {
  const { functions } = program.facts(file);
  const inside = functions.filter((fact) => isIn(functions, fact, id));
  const ofErrors = new Set<number>();
  let isWaitedFor = false;
  for (const { body } of inside) {
    visitSteps(body, (e) => {
      if (e.kind === 'call' && e.callee.kind === 'name' && ERRORS.test(e.callee.name))
        for (const arg of e.args) if (arg.kind === 'function') ofErrors.add(arg.id);
      if (e.kind === 'object')
        for (const { name, value } of e.properties)
          if (name !== null && ERRORS.test(name) && value.kind === 'function') ofErrors.add(value.id);
      if (e.kind === 'await')
        visitExpression(e.of, (part) => {
          isWaitedFor ||= part.kind === 'member' && part.name === next;
        });
    });
  }
  return isWaitedFor || inside.some((fact) => fact.id !== id && fact.parameters.length > 0 && !ofErrors.has(fact.id));
}

function isIn(functions: readonly FunctionFact[], fact: FunctionFact, id: number): boolean {
  return fact.id === id || (fact.parent !== null && isIn(functions, functions[fact.parent] as FunctionFact, id));
}

/** The interceptors of a handler, innermost first: its own, those of its class, and those of all. */
export function interceptorsOf(machine: Machine, file: string, fact: FunctionFact): readonly Interceptor[] {
  if (machine.catalog.interceptors.length === 0) return [];
  const ofClass = fact.classId === null ? [] : machine.program.classFact({ file, id: fact.classId }).decorators;
  const named = [fact.decorators, ofClass].flatMap((decorators) =>
    decorators.flatMap((decorator) => namedBy(machine, file, decorator)).toReversed(),
  );
  return isHandler(machine, file, fact)
    ? [
        ...named,
        ...machine.catalog.interceptors.flatMap((matcher) =>
          providedUnder(machine, file, matcher.token).flatMap((value) => methodIn(machine, value, matcher)),
        ),
      ]
    : named;
}

function isHandler(machine: Machine, file: string, { decorators }: FunctionFact): boolean {
  return decorators.some(({ name }) => {
    const symbol = machine.program.lookup(file, name);
    return symbol?.kind === 'external' && machine.catalog.entry(symbolKey(symbol)) !== undefined;
  });
}

function namedBy(machine: Machine, file: string, decorator: DecoratorFact): readonly Interceptor[] {
  return decoratorsIn(machine, file, decorator).flatMap(({ name, args }) => {
    const matcher = machine.catalog.interceptor(name);
    return matcher === undefined
      ? []
      : args.flatMap(alternatives).flatMap((value) => methodIn(machine, value, matcher));
  });
}

function methodIn(machine: Machine, value: Value, matcher: InterceptorMatcher): Interceptor[] {
  const self = value.kind === 'class' ? instanceOf(value.ref) : value;
  const method = self.kind === 'instance' ? methodOf(machine, self.ref, matcher.method) : null;
  return method === null ? [] : [{ value: { kind: 'function', ...method, self, scope: null }, matcher }];
}
