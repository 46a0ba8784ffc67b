// Reads the names of jobs and processors of Bull and BullMQ. A gate relies on them, so a name in doubt is unknown.
import { mergeJobs, UNNAMED_JOB, type JobNames } from '../../../core/jobs.js';
import type { Expression } from '../../../ir/facts.js';
import { alternatives, mayVary, MOST_ALTERNATIVES, MOST_ITEMS, UNKNOWN, type Value } from '../../domain/values.js';
import type { Call } from '../../interpreter/calls.js';

const UNNAMED: JobNames = { jobs: [UNNAMED_JOB] };

/** Reads `add(name, data)`, `add(data)` and `addBulk([{ name, data }])`. */
export function findAddedJobs({ method, args: [first = UNKNOWN] }: Call): JobNames {
  if (method !== 'addBulk') return first.kind === 'object' || first.kind === 'instance' ? UNNAMED : toNames(first);
  if (first.kind !== 'array' || first.items.length >= MOST_ITEMS) return {};
  return mergeJobs(first.items.map(toNamesOfOptions));
}

/** Reads `process([name], [concurrency], handler)`. */
export function findProcessedJobs({ args: [first = UNKNOWN], fact: { args } }: Call): JobNames {
  return first.kind === 'function' || (args.length === 1 && args[0]?.kind !== 'spread') || args[0]?.kind === 'number'
    ? UNNAMED
    : toNames(first);
}

/** Reads the argument of `@Process()`, `@Process(name)` and `@Process({ name })`. */
export function findDecoratedJobs(written: Expression | undefined, evaluate: (e: Expression) => Value): JobNames {
  if (written === undefined) return UNNAMED;
  if (written.kind === 'object' && written.properties.every(({ name }) => name === 'concurrency')) return UNNAMED;
  const value = evaluate(written);
  return value.kind === 'object' ? toNamesOfOptions(value) : toNames(value);
}

function toNamesOfOptions(options: Value): JobNames {
  return options.kind === 'object' ? toNames(options.fields.get('name') ?? UNKNOWN) : {};
}

function toNames(value: Value): JobNames {
  const all = alternatives(value);
  // A full union may have dropped some.
  if (all.length >= MOST_ALTERNATIVES) return {};
  return mergeJobs(
    all.map((each) => (each.kind === 'string' && each.value !== '' && !mayVary(each) ? { jobs: [each.value] } : {})),
  );
}
