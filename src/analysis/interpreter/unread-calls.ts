// Handles calls into "unread" modules: imports that cannot be resolved or parsed. Such a call becomes a `doubt`, a possible write.
import { isUnread, specifierOf } from '../../ir/modules.js';
import type { Gap } from '../domain/effects.js';
import type { Value } from '../domain/values.js';
import { spanOf } from '../symbols/keys.js';
import type { Call } from './calls.js';
import type { Frame, InterpreterState } from './state.js';

interface Callee {
  readonly module: string;
  readonly name: string;
}

const BUILT_IN_PROTOTYPES: readonly object[] = [String, Number, Array, Date, Map, Set, RegExp, Promise].map(
  ({ prototype }) => prototype,
);

/** Returns the specifier of a module that was not read; undefined for any other. */
export function unreadSpecifier({ missingModules }: InterpreterState, module: string): string | undefined {
  return isUnread(module) ? specifierOf(module) : missingModules.get(module);
}

/** The hint for a publish that depends on an import that was not read. */
export function importGap(specifier: string): Gap {
  return {
    reason: `the import '${specifier}' cannot be resolved or read`,
    fix: "Make it resolvable: add the file, the tsconfig 'paths' or the dependency in package.json.",
  };
}

/** Records the name of a function called on an unread module: the import may be an alias for a function of the project with that name. */
export function recordUnreadCall(state: InterpreterState, { module, name }: Callee): void {
  const specifier = unreadSpecifier(state, module);
  if (specifier !== undefined) state.unreadCalls.getOrInsertComputed(name, () => new Set<string>()).add(specifier);
}

/** Records a possible write for a call into an unread module. Returns false if the module was read, or the call works on plain data: `order.lines.map(…)`. */
export function pushUnreadCall(
  state: InterpreterState,
  frame: Frame,
  { call: { fact, method }, module, name }: Callee & { readonly call: Call },
): boolean {
  const specifier = unreadSpecifier(state, module);
  const isBuiltInMethod = method !== null && BUILT_IN_PROTOTYPES.some((prototype) => method in prototype);
  if (specifier === undefined || (isBuiltInMethod && !fact.waited)) return false;
  frame.nodes.push({
    kind: 'doubt',
    may: 'write',
    isTold: false,
    text: `${name}(…)`,
    span: spanOf(frame.file, fact),
    line: fact.line,
    awaited: fact.awaited,
    gap: importGap(specifier),
  });
  return true;
}

/** As `pushUnreadCall`, for a value that is called without a name at the call: `orders.map(save)`, `store[method]()`. */
export function pushUnreadValue(
  state: InterpreterState,
  frame: Frame,
  { call, value }: { readonly call: Call; readonly value: Value },
): void {
  const module =
    value.kind === 'symbol' || value.kind === 'external'
      ? value.module
      : value.kind === 'unknown'
        ? value.foreign
        : undefined;
  if (module === undefined) return;
  const name = value.kind === 'symbol' ? value.name : '[…]';
  recordUnreadCall(state, { module, name });
  pushUnreadCall(state, frame, { call: { ...call, method: null }, module, name });
}
