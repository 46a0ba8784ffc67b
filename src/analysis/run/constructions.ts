import type { FunctionRef } from '../../core/finding.js';
import { textOf } from './arguments.js';
import type { Call } from './calls.js';
import { kindsIn, NO_KINDS, type Node } from '../effects/effects.js';
import { evaluate } from './evaluate.js';
import type { CallFact, ClassFact, Expression, FunctionFact } from '../facts.js';
import { classKey, functionRef, spanOf, type Frame, type Machine } from './machine.js';
import { pushCall } from './push-calls.js';
import { beginList } from '../values/lists.js';
import { fieldValue } from '../values/members.js';
import { moduleFrame } from '../values/modules.js';
import { chainOf, externalBase } from '../values/heritage.js';
import { noteSubscribers } from '../buses/note-subscribers.js';
import type { ClassRef, Program } from '../program/program.js';
import { runFunction } from './run.js';
import { instanceOf } from '../values/instances.js';
import type { InstanceValue, Value } from '../values/values.js';
import { visitExpression, visitSteps } from '../walk-expressions.js';

interface Made {
  readonly ref: ClassRef;
  readonly self: Value;
  readonly args: readonly Value[];
}

/** Adds what making an instance of a class does: the initial values of its fields, and its constructor. */
export function pushConstruction(
  machine: Machine,
  frame: Frame,
  made: Made,
  at: Extract<Expression, { kind: 'new' }>,
): void {
  if (mayAct(machine, made.ref))
    push(machine, frame, made, {
      ...at,
      kind: 'call',
      awaited: true,
      waited: false,
      discarded: false,
      kept: null,
      tagged: false,
    });
}

/** What a constructor returns in place of the object that was made, `constructor(db) { return db.model('Order'); }`. Null: nothing, or nothing that is known. */
export function givenByConstructor(
  machine: Machine,
  { home }: Frame,
  { ref: { file, id }, self, args }: Made,
): Value | null {
  const { constructorId } = machine.program.classFact({ file, id });
  if (
    constructorId === null ||
    !machine.program
      .functionFact(file, constructorId)
      .body.some((step) => step.kind === 'return' && step.value !== null && step.value.kind !== 'this')
  )
    return null;
  const { value } = runFunction(machine, {
    value: { kind: 'function', file, id: constructorId, self, scope: null },
    args,
    home,
  });
  return value.kind === 'unknown' || value.kind === 'undefined' ? null : value;
}

/** An object that is made just now: its lists are empty, whatever others have put into those of its class. */
export function newInstance(machine: Machine, ref: ClassRef): InstanceValue {
  const lists = chainOf(machine, ref).flatMap((each) =>
    machine.program
      .classFact(each)
      .fields.filter(({ isStatic, value }) => !isStatic && value?.kind === 'array' && value.items.length === 0),
  );
  for (const { name } of lists) beginList(machine.lists, fieldValue(machine, ref, name));
  return lists.length === 0 ? instanceOf(ref) : { ...instanceOf(ref), hasOwnLists: true };
}

/** Adds what `super(…)` does: the constructor of the base, then the initial values of the fields of the class itself. */
export function pushSuper(machine: Machine, frame: Frame, call: Call): void {
  const { classRef: ref, self } = frame;
  if (ref === null) return;
  const base = machine.program.baseOf(ref);
  if (base?.kind === 'class' && mayAct(machine, base))
    push(machine, frame, { ref: base, self, args: call.args }, call.fact);
  frame.nodes.push(...initialised(machine, ref, self));
}

/** Notes the functions that `super(…)` gives a class of a package to call with messages. False: it gives none. */
export function subscribesBase(machine: Machine, frame: Frame, call: Call): boolean {
  const base = frame.classRef === null ? null : externalBase(machine, frame.classRef);
  const name = base === null ? '' : `${base.module}:${base.type}`;
  const subscriber = machine.catalog.subscriberCall(name, '');
  return (
    base !== null &&
    subscriber !== undefined &&
    noteSubscribers(machine, frame, subscriber, { ...base, target: madeFor(machine, name, call.args) }, call)
  );
}

/** What the arguments of a constructor of a package name: the one queue or topic that is worked with. */
export function madeFor(machine: Machine, name: string, args: readonly Value[]): string | null {
  const paths = machine.catalog.madeFor(name);
  if (paths !== undefined) return textOf({ args }, paths);
  return args[0]?.kind === 'string' && machine.catalog.isForOne(name) ? args[0].value : null;
}

function push(machine: Machine, frame: Frame, made: Made, fact: CallFact): void {
  const body = constructed(machine, frame.home, made);
  if (kindsIn(body) === NO_KINDS) return;
  const callee = makerOf(machine, made.ref);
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

/** The constructor of a class, or the class where it has none. */
function makerOf(machine: Machine, { file, id }: ClassRef): FunctionRef {
  const { constructorId, name, line, start, end } = machine.program.classFact({ file, id });
  if (constructorId !== null) return functionRef(machine, file, machine.program.functionFact(file, constructorId));
  return { file, line, span: { file, start, end }, className: name, name: `${name ?? '(anonymous)'}.constructor` };
}

function constructed(machine: Machine, home: FunctionRef, { ref, self, args }: Made): readonly Node[] {
  const key = `new:${classKey(ref)}`;
  if (machine.running.has(key)) return [];
  machine.running.add(key);
  const { constructorId } = machine.program.classFact(ref);
  const base = machine.program.baseOf(ref);
  const before =
    base?.kind === 'class' ? (constructorId === null ? constructed(machine, home, { ref: base, self, args }) : []) : [];
  // `super(…)` sets the fields of a class that has a constructor and a base.
  const own = constructorId !== null && base?.kind === 'class' ? [] : initialised(machine, ref, self);
  const body =
    constructorId === null
      ? []
      : runFunction(machine, {
          value: { kind: 'function', file: ref.file, id: constructorId, self, scope: null },
          args,
          home,
        }).nodes;
  machine.running.delete(key);
  return [...before, ...own, ...body];
}

/** What the initial values of the fields of a class do. */
function initialised(machine: Machine, ref: ClassRef, self: Value): readonly Node[] {
  const key = `fields:${classKey(ref)}`;
  const known = machine.summaries.get(key);
  if (known !== undefined) return known.nodes;
  const maker = makerOf(machine, ref);
  const frame: Frame = { ...moduleFrame(machine, ref.file), ref: maker, home: maker, classRef: ref, self };
  machine.summaries.set(key, { nodes: [], value: self, reads: false }); // a cycle ends here
  for (const { isStatic, value } of machine.program.classFact(ref).fields)
    if (!isStatic && value !== null && acts(value)) evaluate(machine, frame, value);
  machine.summaries.set(key, { nodes: frame.nodes, value: self, reads: false });
  return frame.nodes;
}

const acting = new WeakMap<Program, Map<string, boolean>>();

/** Whether making an instance of a class may do more than keep what it is given. */
function mayAct(machine: Machine, ref: ClassRef): boolean {
  let known = acting.get(machine.program);
  if (known === undefined) acting.set(machine.program, (known = new Map<string, boolean>()));
  const key = classKey(ref);
  let result = known.get(key);
  if (result === undefined) {
    result = chainOf(machine, ref).some((each) =>
      classActs(machine.program.classFact(each), (id) => machine.program.functionFact(each.file, id)),
    );
    known.set(key, result);
  }
  return result;
}

function classActs({ constructorId, fields }: ClassFact, functionOf: (id: number) => FunctionFact): boolean {
  if (fields.some(({ isStatic, value }) => !isStatic && value !== null && acts(value))) return true;
  if (constructorId === null) return false;
  const { body, parameters } = functionOf(constructorId);
  let result = parameters.some(({ defaultValue }) => defaultValue !== null && acts(defaultValue));
  visitSteps(body, (e) => {
    result ||= isAct(e) && !(e.kind === 'call' && e.callee.kind === 'super');
  });
  return result;
}

function acts(expression: Expression): boolean {
  let result = false;
  visitExpression(expression, (e) => {
    result ||= isAct(e);
  });
  return result;
}

function isAct({ kind }: Expression): boolean {
  return kind === 'call' || kind === 'new';
}
