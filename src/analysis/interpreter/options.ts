// Propagates constant options into a callee, so that `save(order, { notify: false })` skips the callee's `if (options.notify)`.
import { oncePerObject } from '../../core/memo.js';
import type { BindingFact, Expression, FileFacts, FunctionFact } from '../../ir/facts.js';
import { allSteps, boundNames, dotted, visitExpression, visitSteps } from '../../ir/visit.js';
import type { FunctionValue, Options, Scope } from '../domain/values.js';
import type { Call } from './calls.js';
import type { Frame, InterpreterState } from './state.js';
import { isScopeDecorator } from '../symbols/scope-decorator.js';

/** Returns the boolean options of a call, `{ notify: false }`, that the callee never changes. Undefined if there are none. */
export function optionsOf(
  state: InterpreterState,
  frame: Frame,
  { fn, call }: { readonly fn: FunctionValue; readonly call: Call },
): Options | undefined {
  const [{ program }, { file }] = [state, frame];
  const decided = state.model.decideTests(state, frame, fn, call) ?? undefined;
  const fact = program.functionFact(fn.file, fn.id);
  if (fn.preset !== undefined || fn.isGivenList === true || !fact.decorators.every(isScopeDecorator)) return decided;
  let options = decided && new Map(decided);
  call.fact.args.forEach((arg, index) => {
    const [given, parameter] = [call.args[index], fact.parameters[index]];
    // The value must be this very literal: when a library runs a callback, `call.fact` is the library's call, with other arguments.
    if (
      arg.kind !== 'object' ||
      parameter === undefined ||
      given?.kind !== 'object' ||
      given.id !== `${file}:${arg.start}`
    )
      return;
    // A spread or a computed key may override the properties before it.
    const lastDynamic = arg.properties.findLastIndex(({ name, key }) => name === null || key !== undefined);
    for (const { name, value } of arg.properties.slice(lastDynamic + 1)) {
      if (value.kind !== 'boolean') continue;
      for (const localName of namesFor(name as string, parameter.binding, usesIn(program.facts(fn.file))(fact)))
        (options ??= new Map()).set(localName, value.value);
    }
  });
  return options;
}

/** Returns the key under which a condition's known result is stored among the options: its source range. */
export function testKey({ start, end }: Expression): string {
  return `${start}:${end}`;
}

/** Returns the result of a condition if the call site determines it, or else null. */
export function decidedTest(scope: Scope, test: Expression): boolean | null {
  return scope.options?.get(testKey(test)) ?? (scope.parent === null ? null : decidedTest(scope.parent, test));
}

/** Returns the value of the constant option that an expression refers to, `options.notify`, or else null. */
export function optionAt(scope: Scope, e: Expression): boolean | null {
  const head = e.kind === 'member' ? e.object : e;
  if (head.kind !== 'name') return null;
  for (let at: Scope | null = scope; at !== null; at = at.parent)
    if (at.names.has(head.name)) return at.options?.get(dotted(e) as string) ?? null;
  return null;
}

/** How a function and its closures use variables. */
interface Uses {
  /** Variables that are reassigned, mutated or declared twice. */
  readonly changed: ReadonlySet<string>;
  /** Variables that escape, so that other code may mutate them. */
  readonly escaped: ReadonlySet<string>;
  /** Destructurings of a variable: `const { notify } = options`. */
  readonly patterns: readonly { readonly of: string; readonly binding: BindingFact }[];
}

/** Returns the names by which the callee reads an option, `notify` or `options.notify`, unless it may change them. */
function namesFor(option: string, binding: BindingFact, uses: Uses): readonly string[] {
  if (binding.kind === 'object')
    return binding.properties.flatMap(({ key, binding: inner }) =>
      key === option && inner.kind === 'name' && !uses.changed.has(inner.name) ? [inner.name] : [],
    );
  if (binding.kind !== 'name' || uses.changed.has(binding.name) || uses.escaped.has(binding.name)) return [];
  return [
    `${binding.name}.${option}`,
    ...uses.patterns.flatMap((pattern) => (pattern.of === binding.name ? namesFor(option, pattern.binding, uses) : [])),
  ];
}

/** Returns a function's `Uses`, memoized: `usesIn(fileFacts)(functionFact)`. */
export const usesIn = oncePerObject(({ functions }: FileFacts) =>
  oncePerObject((fact: FunctionFact): Uses => {
    const steps = allSteps(fact.body);
    const declared = [...fact.parameters, ...steps].flatMap((each) =>
      'binding' in each && each.binding !== null ? boundNames(each.binding) : [],
    );
    const patterns = steps.flatMap((step) =>
      step.kind === 'declare' && step.binding.kind === 'object' && step.value?.kind === 'name'
        ? [{ of: step.value.name, binding: step.binding, value: step.value }]
        : [],
    );
    const changed = new Set(declared.filter((name, index) => declared.indexOf(name) < index));
    const [handedOn, read] = [new Set<string>(), new Set<Expression>(patterns.map(({ value }) => value))];
    const visit = (e: Expression): void => {
      if (e.kind === 'member') read.add(e.object);
      else if (e.kind === 'name' && !read.has(e)) handedOn.add(e.name);
      else if (e.kind === 'function') visitSteps((functions[e.id] as FunctionFact).body, visit);
      else if (e.kind === 'assign') visitExpression(e.target, (part) => part.kind === 'name' && changed.add(part.name));
    };
    visitSteps(fact.body, visit);
    return { changed, escaped: handedOn, patterns };
  }),
);
