// Evaluates the top-level variables and exports of modules, lazily. `EXPORTED` is the local name of `module.exports` or a default export.
import { EXPORTED, type Expression } from '../../ir/facts.js';
import { apart, keepList, lookAt } from '../domain/lists.js';
import { mayBeStatement } from '../domain/strings.js';
import {
  alternatives,
  externalOf,
  isEmptyMap,
  isKnown,
  isTold,
  Names,
  union,
  UNKNOWN,
  type Scope,
  type Value,
} from '../domain/values.js';
import { assignersAtTop, fillersOf, isEmptied } from '../symbols/assignments.js';
import { declarationOf, declarationsOf } from '../symbols/declarations.js';
import { MODULE, moduleRef, variableKey } from '../symbols/keys.js';
import type { Symbol } from '../symbols/program.js';
import { withOwnBudget } from './budget.js';
import { resolveComputedExport } from './commonjs.js';
import { evaluate } from './evaluate.js';
import { assignedLater, withLaterAssignments } from './late-assignments.js';
import { memberValue } from './members.js';
import type { Frame, InterpreterState } from './state.js';
import { runSteps } from './steps.js';
import { filledByType, symbolValue, typeValue } from './typing.js';
import { foreignHandle } from './unknown-packages.js';

/** Returns the value of a top-level name. */
export function moduleValue(state: InterpreterState, file: string, name: string): Value {
  return valueOfSymbol(state, state.program.lookup(file, name));
}

/** Minimum step budget for a module variable, whose value is computed once and shared by all entries. */
const MIN_STEPS = 2_000;

/** The value of a symbol; a variable is evaluated once. It may share its name with a type: `type Order = …; const Order = model('Order', schema)`. */
export function valueOfSymbol(state: InterpreterState, symbol: Symbol | null): Value {
  if (symbol?.kind === 'external') return exportedValue(state, symbol);
  if (symbol?.kind !== 'variable' && symbol?.kind !== 'interface' && symbol?.kind !== 'alias')
    return symbolValue(symbol);
  const key = variableKey(symbol.file, symbol.name);
  const known = state.variables.get(key);
  // A value memoized as unknown to break a cycle may have been assigned since.
  if (known !== undefined)
    return known.kind === 'unknown' ? (state.assigned.get(key) ?? known) : lookAt(state.lists, known);
  state.variables.set(key, UNKNOWN); // a cycle ends here
  const found = withOwnBudget(state, Math.max(state.budget, MIN_STEPS), () =>
    apart(state.lists, () => topLevelValue(state, symbol.file, symbol.name)),
  );
  // Fillers are the top-level statements that add members to the variable: `models[name] = …`.
  const fillers =
    found.kind === 'object' ||
    found.kind === 'array' ||
    found.kind === 'map' ||
    found.kind === 'unknown' ||
    (found.kind === 'external' && found.extra !== null)
      ? fillersOf(state.program.facts(symbol.file), symbol.name)
      : [];
  const filled: Value = { kind: 'object', fields: new Map(), id: key };
  // A value from a package keeps its own members next to the added ones: `store.orders.countAll = …`.
  const value: Value =
    fillers.length === 0
      ? found
      : found.kind !== 'unknown'
        ? withUniqueId(found, key)
        : (found.foreign ?? '') === ''
          ? filled
          : { kind: 'union', of: [found, filled] };
  // The list is a buffer: some function empties it.
  if (value.kind === 'array' && value.items.length === 0 && isEmptied(state.program.facts(symbol.file), symbol.name))
    keepList(state.lists, value, { isEmptied: true });
  state.variables.set(key, value);
  if (fillers.length > 0) runSteps(state, moduleFrame(state, symbol.file), fillers);
  if (isEmptyMap(value)) assignedLater(state, { file: symbol.file, target: symbol.name, key, self: UNKNOWN });
  return lookAt(state.lists, value);
}

/** Gives an empty object its own id. Calls with equal arguments are memoized, so a helper would otherwise fill only one of two equal objects. */
function withUniqueId(value: Value, id: string): Value {
  return value.kind === 'object' && value.fields.size === 0 ? { ...value, id } : value;
}

/** Returns the value of a package's export. Without an adapter, handles such as `prisma` and `db.knex` are recognised by name. */
function exportedValue(state: InterpreterState, symbol: Extract<Symbol, { kind: 'external' }>): Value {
  const type = state.catalog.exported(`${symbol.module}:${symbol.name}`);
  const name = symbol.name.slice(symbol.name.lastIndexOf('.') + 1);
  if (type === undefined)
    return (/^[a-z]/.test(name) ? foreignHandle(state, symbol.module, name) : null) ?? symbolValue(symbol);
  return externalOf(type);
}

/** Returns a top-level variable's value from its initializer, or else its declared type, or else later assignments. `isTold`: the value is known. */
function topLevelValue(state: InterpreterState, file: string, name: string): Value {
  const facts = state.program.facts(file);
  if (
    (name === EXPORTED || name.startsWith(`${EXPORTED}.`)) &&
    facts.exports.some(({ isPerhaps }) => isPerhaps === true)
  )
    return conditionalExport(state, file, name);
  const declaration = declarationOf(facts, name);
  if (declaration === null) return memberOfVariable(state, file, name);
  const value =
    declaration.value === null
      ? UNKNOWN
      : filledByType(state, file, evaluate(state, moduleFrame(state, file), declaration.value), declaration.type);
  if (isTold(value)) {
    const later = isEmptyObject(declaration.value)
      ? assignedLater(state, { file, target: name, key: `${file}#${name}`, self: UNKNOWN })
      : UNKNOWN;
    if (later.kind === 'external' || later.kind === 'instance') return later;
    if (mayBeStatement(value)) runSteps(state, moduleFrame(state, file), assignersAtTop(facts, name));
    return withLaterAssignments(state, value, { file, target: name, key: `${file}#${name}`, self: UNKNOWN });
  }
  const declared = typeValue(state, file, declaration.type);
  if (isTold(declared)) return declared;
  runSteps(state, moduleFrame(state, file), assignersAtTop(facts, name));
  const later = assignedLater(state, { file, target: name, key: `${file}#${name}`, self: UNKNOWN });
  return isKnown(later) ? later : value;
}

/** True for an empty placeholder that is replaced later: `let runner = {} as Runner`. */
function isEmptyObject(e: Expression | null): boolean {
  return e?.kind === 'cast' ? isEmptyObject(e.of) : e?.kind === 'object' && e.properties.length === 0;
}

/** Returns the union of conditional exports: `if (isLive) { module.exports = require('./live'); } else { module.exports = { notify() {} }; }`. */
function conditionalExport(state: InterpreterState, file: string, name: string): Value {
  const frame = moduleFrame(state, file);
  const valuesOf = (each: string): readonly Value[] =>
    declarationsOf(state.program.facts(file), each).map(({ value }) =>
      value === null ? UNKNOWN : evaluate(state, frame, value),
    );
  const wholes =
    name === EXPORTED
      ? []
      : valuesOf(EXPORTED)
          .flatMap(alternatives)
          .map((whole) => memberValue(state, frame, whole, name.slice(EXPORTED.length + 1)));
  return union(...valuesOf(name), ...wholes);
}

/** Resolves a dotted name, `models.Order`, as a member of a variable or of `module.exports`. */
function memberOfVariable(state: InterpreterState, file: string, name: string): Value {
  const dot = name.lastIndexOf('.');
  if (dot < 0) return UNKNOWN;
  const assignedExport = name.startsWith(`${EXPORTED}.`)
    ? resolveComputedExport(state, file, name.slice(EXPORTED.length + 1))
    : UNKNOWN;
  if (isKnown(assignedExport)) return assignedExport;
  const whole = valueOfSymbol(state, { kind: 'variable', file, name: name.slice(0, dot) });
  return union(
    ...alternatives(whole).map((each) => memberValue(state, moduleFrame(state, file), each, name.slice(dot + 1))),
  );
}

/** Returns a frame for evaluating top-level code. Its effects are discarded. */
export function moduleFrame(state: InterpreterState, file: string): Frame {
  const ref = moduleRef(file);
  return {
    file,
    ref,
    home: ref,
    classRef: null,
    self: UNKNOWN,
    returns: [],
    nodes: [],
    reads: false,
    tries: 0,
    at: null,
    registers: false,
    atEnd: [],
    batches: [],
    scope: { parent: null, names: new Names(), parameters: new Map(), definitions: new Map(), isBoundary: true },
  };
}

/** Gives a top-level loop its own scope, so that its closures capture the loop variable. Returns other frames unchanged. */
export function frameOfLoop(frame: Frame): Frame {
  if (frame.ref.name !== MODULE) return frame;
  const scope: Scope = {
    parent: frame.scope,
    names: new Names(),
    parameters: new Map(),
    definitions: new Map(),
    isBoundary: false,
  };
  return { ...frame, scope: { ...scope, ofLoop: { ...scope, parent: frame.scope.ofLoop ?? null, isBoundary: true } } };
}
