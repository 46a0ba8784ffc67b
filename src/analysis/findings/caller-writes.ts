import type { Span } from '../../core/place.js';
import type { BindingFact, Expression, Range } from '../../ir/facts.js';
import { allSteps, expressionsBelow, hasPart, visitExpression, visitSteps } from '../../ir/visit.js';
import type { Pair } from '../domain/occurrences.js';
import type { Program } from '../symbols/program.js';

/** Tells whether the call that leads to a pair's publish is about its write, both in the function at `depth`, down to the helper at `innermost`. */
export type IsAboutWrite = (pair: Pair, depth: number, innermost: number) => boolean;

/** The call is about the write if it is given the write's result, or the very variable that is saved. */
export function isAboutWriteIn(program: Program): IsAboutWrite {
  return ({ write, publish }, depth, innermost) => {
    if (!publish.stack.slice(depth + 1, innermost).every((call) => handsOn(program, call.span))) return false;
    const helper = publish.stack[depth];
    const written = write.stack[depth]?.span ?? write.effect.span;
    if (helper === undefined || written.file !== helper.span.file) return false;
    // Either call may be in a closure, such as that of a scope.
    const body = program
      .facts(written.file)
      .functions.filter((fact) => encloses(fact, written) || encloses(fact, helper.span))
      .flatMap((fact) => fact.body);
    const [ofWrite, given] = [new Set<string>(), new Set<string>()];
    visitSteps(body, (e) => {
      if (e.kind !== 'call') return;
      if (isAt(e, helper.span)) e.args.forEach((arg) => addVariables(given, arg));
      if (isAt(e, written))
        for (const part of [...e.args, ...(e.callee.kind === 'member' ? [e.callee.object] : [])])
          if (part.kind === 'name') ofWrite.add(part.name);
    });
    for (const step of allSteps(body)) {
      if (step.kind !== 'declare' || step.value === null) continue;
      const used = new Set<string>();
      addVariables(used, step.value);
      const isResult = encloses(step.value, written);
      const isDerived = step.value.start > written.end && [...used].some((name) => ofWrite.has(name));
      if (isResult || isDerived) namesOf(step.binding).forEach((name) => ofWrite.add(name));
    }
    return [...given].some((name) => ofWrite.has(name) && program.lookup(written.file, name) === null);
  };
}

/** Whether a wrapper's call is given one of the wrapper's parameters, or something made from one. */
function handsOn(program: Program, call: Span): boolean {
  const around = program.facts(call.file).functions.filter((fact) => encloses(fact, call));
  const body = around.flatMap((fact) => fact.body);
  const received = new Set(around.flatMap(({ parameters }) => parameters.flatMap(({ binding }) => namesOf(binding))));
  const usesReceived = (root: Expression): boolean => hasPart(root, (e) => e.kind === 'name' && received.has(e.name));
  for (const step of allSteps(body)) {
    if (step.kind !== 'declare' && step.kind !== 'loop') continue;
    const value = step.kind === 'loop' ? step.over : step.value;
    if (value !== null && usesReceived(value)) namesOf(step.binding).forEach((name) => received.add(name));
  }
  // A call that takes a closure, such as a scope, hands on what the closure does.
  return expressionsBelow(body).some(
    (e) => e.kind === 'call' && isAt(e, call) && e.args.some((arg) => arg.kind === 'function' || usesReceived(arg)),
  );
}

function encloses(outer: Range, inner: Range): boolean {
  return outer.start <= inner.start && inner.end <= outer.end;
}

function isAt({ start, end }: Range, span: Span): boolean {
  return start === span.start && end === span.end;
}

function addVariables(names: Set<string>, root: Expression): void {
  visitExpression(root, (e) => {
    if (e.kind === 'name') names.add(e.name);
  });
}

function namesOf(binding: BindingFact | null): readonly string[] {
  if (binding === null) return [];
  if (binding.kind === 'name') return [binding.name];
  return (binding.kind === 'array' ? binding.items : binding.properties.map((each) => each.binding)).flatMap(namesOf);
}
