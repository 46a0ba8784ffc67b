import { orLater, assignedLater } from './later.js';
import {
  isKnown,
  isEmptyMap,
  isTold,
  alternatives,
  externalOf,
  Names,
  union,
  UNKNOWN,
  type Value,
  type Scope,
} from './values.js';
import { memberValue } from './members.js';
import { evaluate } from '../run/evaluate.js';
import { EXPORTED, type Expression } from '../facts.js';
import { assignersAtTop, fillersOf, isEmptied } from '../program/assignments.js';
import { foreignHandle } from '../effects/foreign.js';
import { exportedLater } from './commonjs.js';
import { apart, keepList, lookAt } from './lists.js';
import { onItsOwn } from '../run/budget.js';
import { MODULE, moduleRef, type Frame, type Machine } from '../run/machine.js';
import { declarationOf, declarationsOf } from '../program/declarations.js';
import type { Symbol } from '../program/program.js';
import { runSteps } from '../run/steps.js';
import { mayBeStatement } from './texts.js';
import { filledByType, symbolValue, typeValue } from './typing.js';

/** What a name at the top of a module stands for. */
export function moduleValue(machine: Machine, file: string, name: string): Value {
  return valueOfSymbol(machine, machine.program.lookup(file, name));
}

/** Steps that the variable of a module may take at least: it is evaluated once, for all. */
const LEAST_STEPS = 2_000;

/** The value of a symbol; a variable is evaluated once. It may share its name with a type: `type Order = …; const Order = model('Order', schema)`. */
export function valueOfSymbol(machine: Machine, symbol: Symbol | null): Value {
  if (symbol?.kind === 'external') return exportedValue(machine, symbol);
  if (symbol?.kind !== 'variable' && symbol?.kind !== 'interface' && symbol?.kind !== 'alias')
    return symbolValue(symbol);
  const key = `${symbol.file}#${symbol.name}`;
  const known = machine.variables.get(key);
  // What was not known where a cycle ended may have been assigned since.
  if (known !== undefined)
    return known.kind === 'unknown' ? (machine.assigned.get(key) ?? known) : lookAt(machine.lists, known);
  machine.variables.set(key, UNKNOWN); // a cycle ends here
  const found = onItsOwn(machine, Math.max(machine.budget, LEAST_STEPS), () =>
    apart(machine.lists, () => topLevelValue(machine, symbol.file, symbol.name)),
  );
  const fillers =
    found.kind === 'object' ||
    found.kind === 'array' ||
    found.kind === 'map' ||
    found.kind === 'unknown' ||
    (found.kind === 'external' && found.extra !== null)
      ? fillersOf(machine.program.facts(symbol.file), symbol.name)
      : [];
  const filled: Value = { kind: 'object', fields: new Map(), id: key };
  // What comes out of a package has its own members besides: `store.orders.countAll = …`.
  const value: Value =
    fillers.length === 0
      ? found
      : found.kind !== 'unknown'
        ? asOwn(found, key)
        : (found.foreign ?? '') === ''
          ? filled
          : { kind: 'union', of: [found, filled] };
  // What functions put in there, some function takes out again.
  if (value.kind === 'array' && value.items.length === 0 && isEmptied(machine.program.facts(symbol.file), symbol.name))
    keepList(machine.lists, value, { isEmptied: true });
  machine.variables.set(key, value);
  if (fillers.length > 0) runSteps(machine, moduleFrame(machine, symbol.file), fillers);
  if (isEmptyMap(value)) assignedLater(machine, { file: symbol.file, target: symbol.name, key, self: UNKNOWN });
  return lookAt(machine.lists, value);
}

/** The top of the module makes an equal object. Equal runs are done once, so a helper would fill only one of the two. */
function asOwn(value: Value, id: string): Value {
  return value.kind === 'object' && value.fields.size === 0 ? { ...value, id } : value;
}

/** What a package exports: an object of one of its types, or what can be called or made; of a package without an adapter, `prisma`, `db.knex` and the like are what they are called. */
function exportedValue(machine: Machine, symbol: Extract<Symbol, { kind: 'external' }>): Value {
  const type = machine.catalog.exported(`${symbol.module}:${symbol.name}`);
  const name = symbol.name.slice(symbol.name.lastIndexOf('.') + 1);
  if (type === undefined)
    return (/^[a-z]/.test(name) ? foreignHandle(machine, symbol.module, name) : null) ?? symbolValue(symbol);
  return externalOf(type);
}

function topLevelValue(machine: Machine, file: string, name: string): Value {
  const facts = machine.program.facts(file);
  if (
    (name === EXPORTED || name.startsWith(`${EXPORTED}.`)) &&
    facts.exports.some(({ isPerhaps }) => isPerhaps === true)
  )
    return exportedPerhaps(machine, file, name);
  const declaration = declarationOf(facts, name);
  if (declaration === null) return memberOfVariable(machine, file, name);
  const value =
    declaration.value === null
      ? UNKNOWN
      : filledByType(machine, file, evaluate(machine, moduleFrame(machine, file), declaration.value), declaration.type);
  if (isTold(value)) {
    const later = isEmptyObject(declaration.value)
      ? assignedLater(machine, { file, target: name, key: `${file}#${name}`, self: UNKNOWN })
      : UNKNOWN;
    if (later.kind === 'external' || later.kind === 'instance') return later;
    if (mayBeStatement(value)) runSteps(machine, moduleFrame(machine, file), assignersAtTop(facts, name));
    return orLater(machine, value, { file, target: name, key: `${file}#${name}`, self: UNKNOWN });
  }
  const declared = typeValue(machine, file, declaration.type);
  if (isTold(declared)) return declared;
  runSteps(machine, moduleFrame(machine, file), assignersAtTop(facts, name));
  const later = assignedLater(machine, { file, target: name, key: `${file}#${name}`, self: UNKNOWN });
  return isKnown(later) ? later : value;
}

/** `let runner = {} as Runner`: it only keeps the place of what is made later. */
function isEmptyObject(e: Expression | null): boolean {
  return e?.kind === 'cast' ? isEmptyObject(e.of) : e?.kind === 'object' && e.properties.length === 0;
}

/** All that a module may export under a name: `if (isLive) { module.exports = require('./live'); } else { module.exports = { tell() {} }; }`. */
function exportedPerhaps(machine: Machine, file: string, name: string): Value {
  const frame = moduleFrame(machine, file);
  const valuesOf = (each: string): readonly Value[] =>
    declarationsOf(machine.program.facts(file), each).map(({ value }) =>
      value === null ? UNKNOWN : evaluate(machine, frame, value),
    );
  const wholes =
    name === EXPORTED
      ? []
      : valuesOf(EXPORTED)
          .flatMap(alternatives)
          .map((whole) => memberValue(machine, frame, whole, name.slice(EXPORTED.length + 1)));
  return union(...valuesOf(name), ...wholes);
}

/** `models.Order` of what a module exports as a whole. */
function memberOfVariable(machine: Machine, file: string, name: string): Value {
  const dot = name.lastIndexOf('.');
  if (dot < 0) return UNKNOWN;
  const put = name.startsWith(`${EXPORTED}.`) ? exportedLater(machine, file, name.slice(EXPORTED.length + 1)) : UNKNOWN;
  if (isKnown(put)) return put;
  const whole = valueOfSymbol(machine, { kind: 'variable', file, name: name.slice(0, dot) });
  return union(
    ...alternatives(whole).map((each) => memberValue(machine, moduleFrame(machine, file), each, name.slice(dot + 1))),
  );
}

/** A frame for code at the top of a module, whose effects nobody looks at. */
export function moduleFrame(machine: Machine, file: string): Frame {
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

/** A loop at the top of a module has a scope of its own, and functions that are made there know its items; from any other frame, that one. */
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
