import type { Catalog } from '../../adapters/catalog.js';
import type { Span } from '../../core/place.js';
import type { Expression, FunctionFact } from '../../ir/facts.js';
import { kindsIn, NO_KINDS } from '../domain/effects.js';
import { alternatives, type Value } from '../domain/values.js';
import type { Observer } from '../interpreter/partial.js';
import type { Program } from '../symbols/program.js';

/** These run a callback and do not keep it. */
export const ITERATING: ReadonlySet<string> = new Set(
  'map flatMap filter find findIndex findLast some every reduce forEach sort toSorted'.split(' '),
);
/** These put their arguments into a collection or take something out, and it may be shared. */
const MUTATING: ReadonlySet<string> = new Set('push unshift splice pop shift set add delete clear assign'.split(' '));
/** They number things within one analysis, or follow from a span. */
const UNSTABLE: ReadonlySet<string> = new Set(['id', 'line', 'readAt']);
const DEEPEST = 5;

interface Side {
  readonly program: Program;
  readonly catalog: Catalog;
  readonly changedFiles: ReadonlySet<string>;
  /** Functions that only this side has. What they return shows in their callers. */
  readonly ownNames: ReadonlySet<string | null>;
  /** Returns an offset as it is after the edit. */
  readonly move: (file: string, offset: number) => number | null;
}

/** Returns an observer, and what it has seen, as texts that are equal for equal behaviour before and after an edit. */
export function observe(side: Side): { readonly observer: Observer; readonly seen: ReadonlySet<string> } {
  const { program, catalog, changedFiles, ownNames, move } = side;
  const seen = new Set<string>();
  const placeOf = (file: string, { start }: Pick<Span, 'start'>): string => `${file}@${String(move(file, start))}`;

  function replacer(this: { readonly kind?: string }, key: string, value: unknown): unknown {
    // A callee's body is seen with its own run.
    if (UNSTABLE.has(key) || (key === 'body' && this.kind === 'call')) return undefined;
    if (typeof value === 'string') return withMovedOffsets(value, side);
    if (typeof value !== 'object' || value === null) return value;
    if (key === 'span' || key === 'owner') return placeOf((value as Span).file, value as Span);
    if (key === 'leftOut') return (value as readonly FunctionFact[]).map(({ name }) => name);
    return value instanceof Map || value instanceof Set ? [...value] : value;
  }

  /** Empty for data of which nothing is known. */
  const describe = (value: Value, depth = 0): string => {
    const all = (values: Iterable<Value>): string =>
      depth >= DEEPEST ? '' : [...values].flatMap((each) => describe(each, depth + 1) || []).join();
    const named = (name: string, values: readonly Value[]): string | [] => {
      const text = all(values);
      return text === '' ? [] : `${name}=(${text})`;
    };
    switch (value.kind) {
      case 'unknown':
      case 'undefined':
        return all(partsOf(value));
      case 'object':
        return [...value.fields].flatMap(([name, field]) => named(name, [field])).join();
      case 'map':
        return all(value.values) + [...value.keyed].flatMap(([name, values]) => named(name, values)).join();
      case 'array':
      case 'union':
        return all(partsOf(value));
      case 'function':
        return `${placeOf(value.file, program.functionFact(value.file, value.id))}(${all(value.preset ?? [])})`;
      case 'class':
      case 'instance':
        return `${value.kind} ${value.ref.file}#${value.ref.id}(${all(partsOf(value))})`;
      case 'external':
        return JSON.stringify({ ...value, extra: null, row: null }, replacer);
      case 'method':
      case 'maker':
      case 'written':
      case 'event':
      case 'resolver':
      case 'decorated':
        return `${value.kind === 'method' ? value.name : value.kind}(${all(partsOf(value))})`;
      default:
        return JSON.stringify(value);
    }
  };

  const isLibrary = (value: Value): boolean =>
    value.kind === 'method' ||
    ((value.kind === 'external' || value.kind === 'symbol') && !catalog.isForeign(value.module) && !isLogger(value));

  const observer: Observer = {
    run(file, fact, { nodes, value }) {
      if (kindsIn(nodes) !== NO_KINDS) seen.add(`${placeOf(file, fact)} does ${JSON.stringify(nodes, replacer)}`);
      const returned = changedFiles.has(file) && !ownNames.has(fact.name) ? describe(value) : '';
      if (returned !== '') seen.add(`${placeOf(file, fact)} returns ${returned}`);
    },
    call(file, e, target, args) {
      const method = e.callee.kind === 'member' ? e.callee.name : '';
      const passed = ITERATING.has(method) ? args.filter((_, at) => e.args[at]?.kind !== 'function') : args;
      const isKept = MUTATING.has(method) || (e.kind === 'new' && target.kind !== 'unknown');
      if (!isKept && !passed.some((arg) => holdsCode(arg)) && !alternatives(target).some(isLibrary)) return;
      seen.add(`${placeOf(file, e)} calls ${method} ${[target, ...args].map((each) => describe(each)).join(';')}`);
    },
    assignment(file: string, e: Expression, value) {
      seen.add(`${placeOf(file, e)} assigns ${value.kind} ${describe(value)}`);
    },
  };
  return { observer, seen };
}

function isLogger(value: Extract<Value, { kind: 'external' | 'symbol' }>): boolean {
  return value.module === '@nestjs/common' && /^Logger\b/.test(value.kind === 'symbol' ? value.name : value.type);
}

/** Allocation sites and promises are named as `orders.ts:120`. */
function withMovedOffsets(text: string, { changedFiles, move }: Side): string {
  let moved = text;
  for (const file of changedFiles)
    moved = moved
      .split(`${file}:`)
      .map((part, at) =>
        at === 0 ? part : part.replace(/^(\d+)(?::\d+)?/, (_, start) => String(move(file, Number(start)))),
      )
      .join(`${file}:`);
  return moved;
}

function partsOf(value: Value): readonly Value[] {
  switch (value.kind) {
    case 'unknown':
      return value.runs ?? [];
    case 'undefined':
      return value.otherwise === undefined ? [] : [value.otherwise];
    case 'object':
      return [...value.fields.values()];
    case 'array':
      return value.items;
    case 'map':
      return [...value.values, ...[...value.keyed.values()].flat()];
    case 'union':
      return value.of;
    case 'instance':
      return [...(value.holds ?? []), ...(value.connections?.values() ?? [])];
    case 'method':
      return [value.object, ...(value.preset ?? [])];
    case 'maker':
    case 'written':
    case 'event':
      return [value.of];
    default:
      return [];
  }
}

const CODE: ReadonlySet<Value['kind']> = new Set([
  'function',
  'class',
  'instance',
  'external',
  'symbol',
  'namespace',
  'resolver',
]);

/** Whether whoever gets a value can call something through it. */
function holdsCode(value: Value, depth = 0): boolean {
  return CODE.has(value.kind) || (depth < DEEPEST && partsOf(value).some((part) => holdsCode(part, depth + 1)));
}
