// Bounds the calling contexts of costly functions, such as a parser, a builder of queries or a logger. Each text or object that such a
// function is given would be a context of its own, and use up the steps that the service's handlers need.
import type { Catalog } from '../../adapters/catalog.js';
import type { FunctionFact } from '../../ir/facts.js';
import { hasKind, kindsOfCall } from '../domain/effects.js';
import { mayBeStatement } from '../domain/strings.js';
import { allAlternatives, isTold, UNKNOWN, type Value } from '../domain/values.js';
import type { InterpreterState, Summary } from './state.js';

/** What the runs of one function have cost so far. */
export interface Cost {
  runs: number;
  steps: number;
  /** A run has written, used a broker or a container, filled a list or returned a client. Its data may then say which table, queue or event. */
  needsData: boolean;
  /** A run has returned something that is known. */
  hasResult: boolean;
  isRecursive: boolean;
}

/** A function is costly after this many runs of at least this many steps on average. */
const [FEWEST_RUNS, FEWEST_STEPS] = [8, 30];
const FEWEST_STEPS_IF_DATA_IS_NEEDED = 400;

/** So is one that needs no data and returns nothing, after this many runs of any size. */
const MOST_IDLE_RUNS = 32;

export function costOf({ costs }: InterpreterState, fact: FunctionFact): Cost {
  return costs.getOrInsertComputed(fact, () => ({
    runs: 0,
    steps: 0,
    needsData: false,
    hasResult: false,
    isRecursive: false,
  }));
}

/** Makes a run, and adds it to its function's cost. */
export function withCost(state: InterpreterState, cost: Cost, run: () => Summary): Summary {
  const { budget, namedUses } = state;
  const puts = state.lists.log.length;
  const summary = run();
  const kinds = kindsOfCall(summary.nodes);
  cost.runs += 1;
  cost.steps += budget - state.budget;
  cost.hasResult ||= isTold(summary.value);
  cost.needsData ||=
    (['write', 'publish', 'store'] as const).some((kind) => hasKind(kinds, kind)) ||
    state.namedUses > namedUses ||
    state.lists.log.length > puts ||
    !isPlainData(state.catalog, summary.value, 0);
  return summary;
}

/** Returns the arguments with which a function is run: those of a costly one without their plain data, so that its calls share a summary. */
export function widenArguments({ catalog }: InterpreterState, cost: Cost, args: readonly Value[]): readonly Value[] {
  const steps = cost.needsData && !cost.isRecursive ? FEWEST_STEPS_IF_DATA_IS_NEEDED : FEWEST_STEPS;
  const isCostly = cost.runs >= FEWEST_RUNS && cost.steps >= cost.runs * steps;
  if (!isCostly && (cost.runs < MOST_IDLE_RUNS || cost.needsData || cost.hasResult)) return args;
  const widened = args.map((arg) => (arg.kind !== 'undefined' && isPlainData(catalog, arg, 0) ? UNKNOWN : arg));
  // A text beside a function, a class or a service may be the name under which that is registered.
  const mayRegister = allAlternatives(widened).some((arg) =>
    arg.kind === 'external' ? !catalog.isStore(arg.module) : isTold(arg),
  );
  return mayRegister && !cost.isRecursive ? args : widened;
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
