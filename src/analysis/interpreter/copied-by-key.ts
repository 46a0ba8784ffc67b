import type { BindingFact, Expression, Step } from '../../ir/facts.js';
import { allSteps, dotted } from '../../ir/visit.js';
import type { Program } from '../symbols/program.js';

/** A loop that copies the members of `source` to `target`. */
export interface KeyCopy {
  readonly target: Expression;
  readonly source: Expression;
}

/**
 * Reads `for (const key in source) target[key] = source[key]`, the same over `Object.keys` or `Object.entries`, and both with
 * `forEach`. Null for any other statement.
 */
export function readKeyCopy(program: Program, file: string, step: Step): KeyCopy | null {
  if (step.kind === 'loop') return step.over === null ? null : findCopy(step.over, step.binding, step.body);
  const call = step.kind === 'expression' ? step.expression : null;
  if (call?.kind !== 'call' || call.callee.kind !== 'member' || call.callee.name !== 'forEach') return null;
  const [callback] = call.args;
  if (callback?.kind !== 'function') return null;
  const { parameters, body } = program.functionFact(file, callback.id);
  return findCopy(call.callee.object, parameters[0]?.binding ?? null, body);
}

/** Finds `target[key] = source[key]` in a loop body, or `target[key] = item` if the loop binds `[key, item]` over `Object.entries(source)`. */
function findCopy(over: Expression, binding: BindingFact | null, body: readonly Step[]): KeyCopy | null {
  const entriesOf = over.kind === 'call' && dotted(over.callee) === 'Object.entries' ? over.args[0] : undefined;
  const [key, item] = (binding?.kind === 'array' ? binding.items : [binding]).map((each) =>
    each?.kind === 'name' ? each.name : null,
  );
  if (key == null) return null;
  const isByKey = (e: Expression): e is Extract<Expression, { kind: 'index' }> =>
    e.kind === 'index' && e.index.kind === 'name' && e.index.name === key;
  for (const step of allSteps(body)) {
    const e = step.kind === 'expression' ? step.expression : step.kind === 'return' ? step.value : null;
    if (e?.kind !== 'assign' || !isByKey(e.target)) continue;
    const isItem = e.value.kind === 'name' && e.value.name === item;
    const source = isByKey(e.value) ? e.value.object : isItem ? entriesOf : undefined;
    if (source !== undefined) return { target: e.target.object, source };
  }
  return null;
}
