import type { Expression } from '../../../ir/facts.js';
import { partsOf, visitSteps } from '../../../ir/visit.js';
import { alternatives, mayVary, type Scope } from '../../domain/values.js';
import type { Call } from '../../interpreter/calls.js';
import { definitionOf } from '../../interpreter/definitions.js';
import { evaluate } from '../../interpreter/evaluate.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { collect } from '../../interpreter/steps.js';

/** How many variables are followed to their definitions. */
const MAX_DEPTH = 4;

/** Whether a restart would register the same repeating job: its pattern, key and data are constants, not unknown arguments or database rows. */
export function hasFixedSettings(state: InterpreterState, frame: Frame, call: Call): boolean {
  return [...call.fact.args, ...builderArguments(state, frame, call)].every((e) => isFixed({ state, frame }, e, 0));
}

/** Returns the arguments of the calls that build the job: `create(name).repeatEvery(interval)`, or a separate `job.repeatEvery(interval)`. */
function builderArguments({ program }: InterpreterState, frame: Frame, { receiver }: Call): readonly Expression[] {
  const collected: Expression[] = [];
  const variable = receiver?.kind === 'name' ? receiver.name : null;
  let link = variable === null ? receiver : definitionOf(frame.scope, variable);
  for (; link?.kind === 'call' && link.callee.kind === 'member'; link = link.callee.object)
    collected.push(...link.args);
  visitSteps(program.functionAt(frame.ref.span)?.body ?? [], (e) => {
    if (e.kind !== 'call' || e.callee.kind !== 'member' || !e.callee.name.startsWith('repeat')) return;
    if (e.callee.object.kind === 'name' && e.callee.object.name === variable) collected.push(...e.args);
  });
  return collected;
}

interface Context {
  readonly state: InterpreterState;
  readonly frame: Frame;
}

/** Whether an expression is built only from literals, non-local names, unchanged locals whose definitions are fixed, and parameters that are constant strings. */
function isFixed(context: Context, e: Expression, depth: number): boolean {
  const { scope } = context.frame;
  const root = rootOf(e);
  if (root.kind !== 'name') return partsOf(e).every((part) => isFixed(context, part, depth));
  if (isLocal(scope, root.name) && isAssigned(context, root.name)) return false;
  const definition = definitionOf(scope, root.name);
  if (!isLocal(scope, root.name) || isLiteral(context, e)) return true;
  return (
    definition !== null && definition.kind !== 'await' && depth < MAX_DEPTH && isFixed(context, definition, depth + 1)
  );
}

/** Whether the function changes a variable, or one of its properties, after its definition. */
function isAssigned({ state, frame }: Context, name: string): boolean {
  let found = false;
  visitSteps(state.program.functionAt(frame.ref.span)?.body ?? [], (e) => {
    const root = e.kind === 'assign' ? rootOf(e.target) : null;
    found ||= root?.kind === 'name' && root.name === name;
  });
  return found;
}

function rootOf(e: Expression): Expression {
  return e.kind === 'member' ? rootOf(e.object) : e;
}

/** Whether an expression evaluates to constant strings, such as a literal that a caller passes. Its effects are discarded. */
function isLiteral({ state, frame }: Context, e: Expression): boolean {
  let isText = false;
  collect(frame, () => {
    isText = alternatives(evaluate(state, frame, e)).every((each) => each.kind === 'string' && !mayVary(each));
  });
  return isText;
}

function isLocal({ names, parent }: Scope, name: string): boolean {
  return names.has(name) || (parent !== null && isLocal(parent, name));
}
