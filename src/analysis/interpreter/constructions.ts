// Interprets `new C(…)` and `super(…)`: constructors and field initializers.
import type { FunctionRef } from '../../core/finding.js';
import type { CallFact, ClassFact, Expression, FunctionFact } from '../../ir/facts.js';
import { hasPart, visitSteps } from '../../ir/visit.js';
import { kindsIn, NO_KINDS, type Node } from '../domain/effects.js';
import { beginList } from '../domain/lists.js';
import type { InstanceValue, Value } from '../domain/values.js';
import { classKey, spanOf } from '../symbols/keys.js';
import type { ClassRef, Program } from '../symbols/program.js';
import type { Call } from './calls.js';
import { chainOf } from './class-hierarchy.js';
import { evaluate } from './evaluate.js';
import { instanceOf } from './instances.js';
import { fieldValue } from './members.js';
import { moduleFrame } from './modules.js';
import { pushCall } from './push-calls.js';
import { functionRef, type Frame, type InterpreterState } from './state.js';
import { summarizeFunction } from './summaries.js';

/** One constructor call: the class, the new instance and the arguments. */
interface Construction {
  readonly ref: ClassRef;
  readonly self: Value;
  readonly args: readonly Value[];
}

/** Adds the effects of `new`: the field initializers and the constructor. */
export function pushConstruction(
  state: InterpreterState,
  frame: Frame,
  construction: Construction,
  at: Extract<Expression, { kind: 'new' }>,
): void {
  if (mayHaveEffects(state, construction.ref))
    pushConstructorCall(state, frame, construction, {
      ...at,
      kind: 'call',
      awaited: true,
      waited: false,
      discarded: false,
      kept: null,
      tagged: false,
    });
}

/** Returns the value that a constructor returns instead of `this`: `constructor(db) { return db.model('Order'); }`. Null if none or unknown. */
export function constructorReturnValue(
  state: InterpreterState,
  { home }: Frame,
  { ref: { file, id }, self, args }: Construction,
): Value | null {
  const { constructorId } = state.program.classFact({ file, id });
  if (
    constructorId === null ||
    !state.program
      .functionFact(file, constructorId)
      .body.some((step) => step.kind === 'return' && step.value !== null && step.value.kind !== 'this')
  )
    return null;
  const { value } = summarizeFunction(state, {
    value: { kind: 'function', file, id: constructorId, self, scope: null },
    args,
    home,
  });
  return value.kind === 'unknown' || value.kind === 'undefined' ? null : value;
}

/** Returns a fresh instance. Its array fields start empty, whatever was added to those of other instances. */
export function newInstance(state: InterpreterState, ref: ClassRef): InstanceValue {
  const lists = chainOf(state, ref).flatMap((each) =>
    state.program
      .classFact(each)
      .fields.filter(({ isStatic, value }) => !isStatic && value?.kind === 'array' && value.items.length === 0),
  );
  for (const { name } of lists) beginList(state.lists, fieldValue(state, ref, name));
  return lists.length === 0 ? instanceOf(ref) : { ...instanceOf(ref), hasOwnLists: true };
}

/** Adds the effects of `super(…)`: the base constructor, then this class's field initializers. */
export function pushSuper(state: InterpreterState, frame: Frame, call: Call): void {
  const { classRef: ref, self } = frame;
  if (ref === null) return;
  const base = state.program.baseOf(ref);
  if (base?.kind === 'class' && mayHaveEffects(state, base))
    pushConstructorCall(state, frame, { ref: base, self, args: call.args }, call.fact);
  frame.nodes.push(...initializerEffects(state, ref, self));
}

/** Adds a construction's effects to the frame as a call node, if there are any. */
function pushConstructorCall(state: InterpreterState, frame: Frame, construction: Construction, fact: CallFact): void {
  const body = constructionEffects(state, frame.home, construction);
  if (kindsIn(body) === NO_KINDS) return;
  const callee = constructorRef(state, construction.ref);
  pushCall(
    frame,
    fact,
    {
      kind: 'call',
      span: spanOf(frame.file, fact),
      line: fact.line,
      caller: frame.home,
      callee,
      home: callee,
      detached: false,
      body,
      isGuess: false,
      args: fact.args.map((arg) => ({ span: spanOf(frame.file, arg), parameter: null })),
    },
    false,
  );
}

/** Returns the place and name of a class's constructor, or of the class itself if it declares none. */
function constructorRef(state: InterpreterState, { file, id }: ClassRef): FunctionRef {
  const { constructorId, name, line, start, end } = state.program.classFact({ file, id });
  if (constructorId !== null) return functionRef(state, file, state.program.functionFact(file, constructorId));
  return { file, line, span: { file, start, end }, className: name, name: `${name ?? '(anonymous)'}.constructor` };
}

/** Returns the effects of a construction, in order: an implicit base constructor, the field initializers, the constructor body. */
function constructionEffects(
  state: InterpreterState,
  home: FunctionRef,
  { ref, self, args }: Construction,
): readonly Node[] {
  const key = `new:${classKey(ref)}`;
  if (state.running.has(key)) return [];
  state.running.add(key);
  const { constructorId } = state.program.classFact(ref);
  const base = state.program.baseOf(ref);
  const inherited =
    base?.kind === 'class'
      ? constructorId === null
        ? constructionEffects(state, home, { ref: base, self, args })
        : []
      : [];
  // In a class with a constructor and a base, `pushSuper` runs the field initializers instead.
  const initializers = constructorId !== null && base?.kind === 'class' ? [] : initializerEffects(state, ref, self);
  const body =
    constructorId === null
      ? []
      : summarizeFunction(state, {
          value: { kind: 'function', file: ref.file, id: constructorId, self, scope: null },
          args,
          home,
        }).nodes;
  state.running.delete(key);
  return [...inherited, ...initializers, ...body];
}

/** Returns the effects of a class's field initializers, memoized. */
function initializerEffects(state: InterpreterState, ref: ClassRef, self: Value): readonly Node[] {
  const key = `fields:${classKey(ref)}`;
  const known = state.summaries.get(key);
  if (known !== undefined) return known.nodes;
  const constructorFn = constructorRef(state, ref);
  const frame: Frame = {
    ...moduleFrame(state, ref.file),
    ref: constructorFn,
    home: constructorFn,
    classRef: ref,
    self,
  };
  state.summaries.set(key, { nodes: [], value: self, reads: false }); // a cycle ends here
  for (const { isStatic, value } of state.program.classFact(ref).fields)
    if (!isStatic && value !== null && containsCall(value)) evaluate(state, frame, value);
  state.summaries.set(key, { nodes: frame.nodes, value: self, reads: false });
  return frame.nodes;
}

const mayHaveEffectsCache = new WeakMap<Program, Map<string, boolean>>();

/** True if the constructors or field initializers contain a call or `new`, and so may have effects. */
function mayHaveEffects(state: InterpreterState, ref: ClassRef): boolean {
  const known = mayHaveEffectsCache.getOrInsertComputed(state.program, () => new Map<string, boolean>());
  const key = classKey(ref);
  return known.getOrInsertComputed(key, () =>
    chainOf(state, ref).some((each) =>
      callsWhenConstructed(state.program.classFact(each), (id) => state.program.functionFact(each.file, id)),
    ),
  );
}

function callsWhenConstructed({ constructorId, fields }: ClassFact, functionOf: (id: number) => FunctionFact): boolean {
  if (fields.some(({ isStatic, value }) => !isStatic && value !== null && containsCall(value))) return true;
  if (constructorId === null) return false;
  const { body, parameters } = functionOf(constructorId);
  let result = parameters.some(({ defaultValue }) => defaultValue !== null && containsCall(defaultValue));
  visitSteps(body, (e) => {
    result ||= isCallOrNew(e) && !(e.kind === 'call' && e.callee.kind === 'super');
  });
  return result;
}

function containsCall(expression: Expression): boolean {
  return hasPart(expression, isCallOrNew);
}

function isCallOrNew({ kind }: Expression): boolean {
  return kind === 'call' || kind === 'new';
}
