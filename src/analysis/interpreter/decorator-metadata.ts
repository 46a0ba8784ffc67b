// Models reads of decorator metadata, such as Nest's `reflector.get(KEY, context.getHandler())`. A `decorated` value is a handler or
// class with its decorators. As results, `NOTHING` is certainly absent and `THERE` is certainly true.
import type { Asking } from '../../adapters/type-shape.js';
import type { InterceptorMatcher } from '../../adapters/wiring.js';
import type { Expression, FunctionFact } from '../../ir/facts.js';
import { dotted } from '../../ir/visit.js';
import {
  alternatives,
  NOTHING,
  THERE,
  UNKNOWN,
  type ExternalValue,
  type FunctionValue,
  type Value,
} from '../domain/values.js';
import { mayPut } from '../symbols/decorator-keys.js';
import type { ClassRef, Program } from '../symbols/program.js';
import { tokenKey } from '../symbols/tokens.js';
import type { Call } from './calls.js';
import { chainOf } from './class-hierarchy.js';
import { decoratorsIn } from './composed-decorators.js';
import type { Frame, InterpreterState } from './state.js';

/** Returns the results of an interceptor's `context.getHandler()` and `context.getClass()`, by the method names in `tells`. */
export function interceptorContextOf(
  state: InterpreterState,
  { file, self }: FunctionValue,
  fact: FunctionFact,
  { tells }: InterceptorMatcher,
): ReadonlyMap<string, Value> {
  const handlerClass: ClassRef | null =
    self.kind === 'instance' ? self.ref : fact.classId === null ? null : { file, id: fact.classId };
  const classes = handlerClass === null ? [] : chainOf(state, handlerClass);
  const ofClass = classes.flatMap((ref) =>
    state.program.classFact(ref).decorators.map((decorator) => ({ file: ref.file, decorator })),
  );
  return new Map<string, Value>([
    [
      tells.handler,
      { kind: 'decorated', id: `${file}#${fact.id}`, by: fact.decorators.map((decorator) => ({ file, decorator })) },
    ],
    [tells.owner, { kind: 'decorated', id: `${handlerClass?.file ?? ''}#class${handlerClass?.id ?? ''}`, by: ofClass }],
  ]);
}

/** Models `context.getHandler()` and reads of decorator metadata. Null for other calls, or if the result is unknown. */
export function callMetadataReader(
  state: InterpreterState,
  frame: Frame,
  receiver: ExternalValue,
  call: Call,
): Value | null {
  const method = call.method as string;
  const target = receiver.extra?.get(method);
  if (target?.kind === 'decorated') return target;
  const asking = state.catalog.type(`${receiver.module}:${receiver.type}`)?.asksDecorators?.[method];
  return asking === undefined ? null : readDecoratorMetadata(state, frame, asking, call);
}

/** Looks up the metadata key (first argument) on the targets (second). Returns `NOTHING` if no decorator can set it, null if undecided. */
export function readDecoratorMetadata(
  state: InterpreterState,
  frame: Frame,
  asking: Asking,
  { args, fact }: Call,
): Value | null {
  const { program } = state;
  const key = keyOf(program, frame, fact.args[0], args[0]);
  const targets = args[1]?.kind === 'array' ? args[1].items : alternatives(args[1] ?? UNKNOWN);
  if (key === null || targets.length === 0) return null;
  // For each target, whether the key may be set on it. `asking` is `each` for a reader that returns one result per target.
  const maySet = targets.map(
    (each) =>
      each.kind !== 'decorated' || each.by.some(({ file, decorator }) => mayPut(program, { file, decorator }, key)),
  );
  if (asking === 'each') return { kind: 'array', items: maySet.map((isThere) => (isThere ? UNKNOWN : NOTHING)) };
  const first = targets[maySet.indexOf(true)];
  return first === undefined ? NOTHING : first.kind === 'decorated' && isSet(state, first, key) ? THERE : null;
}

/** True if one of the decorators sets the key to `true`: `@Silent()`. */
function isSet(state: InterpreterState, { by }: Extract<Value, { kind: 'decorated' }>, key: string): boolean {
  return by
    .flatMap(({ file, decorator }) => decoratorsIn(state, file, decorator))
    .some(
      ({ name, args: [metadataKey, value] }) =>
        state.catalog.isMarker(name) &&
        metadataKey?.kind === 'string' &&
        `"${metadataKey.value}` === key &&
        value?.kind === 'boolean' &&
        value.value,
    );
}

/** Returns the metadata key; a leading `"` marks a string. Null if it is unknown, or comes from a library whose decorators may set it. */
function keyOf(
  program: Program,
  { file, scope }: Frame,
  e: Expression | undefined,
  value: Value | undefined,
): string | null {
  if (value?.kind === 'string' && value.varies !== true) return `"${value.value}`;
  const name = e === undefined ? null : dotted(e);
  if (e === undefined || name === null || program.lookup(file, name)?.kind === 'external') return null;
  const [head = ''] = name.split('.');
  for (let at: Frame['scope'] | null = scope; at !== null; at = at.parent) if (at.names.has(head)) return null;
  return tokenKey(program, file, e);
}
