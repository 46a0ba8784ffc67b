// Bounds the calling contexts of costly functions, such as a parser or a builder of queries. Each text or object that such a function
// is given would be a context of its own, and use up the steps that the service's handlers need.
import type { Catalog } from '../../adapters/catalog.js';
import type { FunctionFact } from '../../ir/facts.js';
import { hasKind, kindsOfCall } from '../domain/effects.js';
import { mayBeStatement } from '../domain/strings.js';
import { UNKNOWN, type Value } from '../domain/values.js';
import type { InterpreterState, Summary } from './state.js';

/** What the runs of one function have cost so far. */
export interface Cost {
  runs: number;
  steps: number;
  /** A run has written, published or stored. What it is given may then say which table or queue. */
  hasEffects: boolean;
  isRecursive: boolean;
}

/** A function is costly after this many runs of at least this many steps on average. */
const [FEWEST_RUNS, FEWEST_STEPS] = [8, 30];
const FEWEST_STEPS_WITH_EFFECTS = 400;

export function costOf({ costs }: InterpreterState, fact: FunctionFact): Cost {
  return costs.getOrInsertComputed(fact, () => ({ runs: 0, steps: 0, hasEffects: false, isRecursive: false }));
}

export function addRun(cost: Cost, { nodes }: Summary, steps: number): void {
  const kinds = kindsOfCall(nodes);
  cost.runs += 1;
  cost.steps += steps;
  cost.hasEffects ||= hasKind(kinds, 'write') || hasKind(kinds, 'publish') || hasKind(kinds, 'store');
}

/** Returns the arguments with which a function is run: those of a costly one without their plain data, so that its calls share a summary. */
export function widenArguments({ catalog }: InterpreterState, cost: Cost, args: readonly Value[]): readonly Value[] {
  const steps = cost.hasEffects && !cost.isRecursive ? FEWEST_STEPS_WITH_EFFECTS : FEWEST_STEPS;
  if (cost.runs < FEWEST_RUNS || cost.steps < cost.runs * steps) return args;
  return args.map((arg) => (arg.kind !== 'undefined' && isPlainData(catalog, arg, 0) ? UNKNOWN : arg));
}

/** Objects may contain themselves. What lies deeper counts as data. */
const DEEPEST = 3;

function isPlainData(catalog: Catalog, value: Value, depth: number): boolean {
  const areData = (parts: readonly Value[]): boolean =>
    depth >= DEEPEST || parts.every((part) => isPlainData(catalog, part, depth + 1));
  switch (value.kind) {
    case 'string':
    case 'template':
      return !mayBeStatement(value);
    case 'boolean':
    case 'written':
      return true;
    case 'undefined':
      return value.otherwise === undefined;
    case 'unknown':
      return value.runs === undefined;
    case 'external':
      // Its type is of a package without an adapter. The parameter's declared type tells as much.
      return catalog.isForeign(value.module) && value.transaction.kind === 'none';
    case 'union':
      return value.of.every((each) => isPlainData(catalog, each, depth));
    case 'array':
      return areData(value.items);
    case 'object':
      return areData([...value.fields.values()]);
    default:
      return false;
  }
}
