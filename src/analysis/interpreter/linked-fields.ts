// Resolves the `next` field of a chain of responsibility.
import type { Expression, FunctionFact } from '../../ir/facts.js';
import { visitSteps } from '../../ir/visit.js';
import { apart } from '../domain/lists.js';
import { alternatives, UNDEFINED, union, type InstanceValue, type Value } from '../domain/values.js';
import { assignersOf } from '../symbols/assignments.js';
import { classKey } from '../symbols/keys.js';
import type { ClassRef, Program } from '../symbols/program.js';
import { valueAt } from './allocation-sites.js';
import { chainOf } from './class-hierarchy.js';
import type { InterpreterState } from './state.js';

/** Maximum number of linking calls to evaluate. */
const MOST_LINKS = 60;

/** The successor of the last object in a chain: a known, falsy value. */
const NO_SUCCESSOR: Value = { kind: 'string', value: '' };

const followed = new WeakMap<Program, Set<string>>();

/** A field of an instance of `ref`. `owner` is the class that declares it: `ref` or a base. */
interface Field {
  readonly ref: ClassRef;
  readonly owner: ClassRef;
  readonly name: string;
}

/**
 * Returns an object's successor in a chain built by `check.setNext(save).setNext(notify)`, which is more precise than the field's type.
 * Returns `declared` if there is no chain.
 */
export function linkedValue(state: InterpreterState, { ref, owner, name }: Field, declared: Value): Value {
  const implementations = alternatives(declared).filter(
    (value): value is InstanceValue => value.kind === 'instance' && value.isGuess,
  );
  if (
    // In a chain, the field's type has several implementations, and one of them has this field too.
    implementations.length < 2 ||
    !implementations.some((kind) => chainOf(state, kind.ref).some((each) => classKey(each) === classKey(owner)))
  )
    return declared;
  const linkers = assignersOf(state.program.facts(owner.file), `this.${name}`).filter(
    (fact) => fact.classId === owner.id && fact.name !== 'constructor',
  );
  for (const linker of linkers) if (linker.name !== null) followLinks(state, linker.name);
  const next = (of: ClassRef): readonly Value[] =>
    alternatives(state.assigned.get(`${classKey(of)}.${name}`) ?? UNDEFINED).filter(
      (value) => value.kind === 'instance' && !value.isGuess,
    );
  if (![ref, ...implementations.map((kind) => kind.ref)].some((each) => next(each).length > 0)) return declared;
  return next(ref).length === 0 ? NO_SUCCESSOR : union(...next(ref));
}

/** Evaluates the calls of this method name once, to record their field assignments. */
function followLinks(state: InterpreterState, method: string): void {
  const known = followed.get(state.program) ?? new Set();
  followed.set(state.program, known);
  if (known.has(method)) return;
  known.add(method);
  apart(state.lists, () =>
    callsOf(state.program, method).forEach(({ file, home, call }) => valueAt(state, file, home, call)),
  );
}

interface Link {
  readonly file: string;
  readonly home: FunctionFact | null;
  readonly call: Expression;
}

function callsOf(program: Program, method: string): readonly Link[] {
  const links: Link[] = [];
  for (const { file, top, functions } of program.files.values()) {
    const note =
      (home: FunctionFact | null) =>
      (e: Expression): void => {
        if (e.kind === 'call' && e.callee.kind === 'member' && e.callee.name === method && links.length < MOST_LINKS)
          links.push({ file, home, call: e });
      };
    visitSteps(top, note(null));
    for (const fact of functions) visitSteps(fact.body, note(fact));
  }
  return links;
}
