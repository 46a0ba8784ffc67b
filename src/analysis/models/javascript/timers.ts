import type { FunctionFact } from '../../../ir/facts.js';
import { visitSteps } from '../../../ir/visit.js';
import { alternatives, type FunctionValue, type Scope } from '../../domain/values.js';
import type { Call } from '../../interpreter/calls.js';
import { timerArguments, isTimer } from '../../interpreter/language-calls.js';
import type { InterpreterState } from '../../interpreter/state.js';

/**
 * Whether a timer's callback captures no local variable, `setTimeout(() => this.refresh(), 1000)`, and so is a separate, later task.
 * A callback that captures one, `setTimeout(() => this.tell(order), 1000)`, is part of the enclosing function.
 */
export function isSeparateTask(state: InterpreterState, call: Call): boolean {
  const [callback] = call.args;
  return (
    isTimer(call) &&
    timerArguments(call).length === 0 &&
    callback !== undefined &&
    alternatives(callback).every(
      (value) => value.kind === 'function' && value.preset === undefined && !capturesLocals(state, value),
    )
  );
}

function capturesLocals({ program }: InterpreterState, { file, id, scope }: FunctionValue): boolean {
  const captures = (fact: FunctionFact): boolean => {
    let found = false;
    visitSteps(fact.body, (e) => {
      if (e.kind === 'function') found ||= captures(program.functionFact(file, e.id));
      else if (e.kind === 'name') found ||= isInScope(scope, e.name);
    });
    return found;
  };
  return captures(program.functionFact(file, id));
}

function isInScope(scope: Scope | null, name: string): boolean {
  return scope !== null && (scope.names.has(name) || isInScope(scope.parent, name));
}
