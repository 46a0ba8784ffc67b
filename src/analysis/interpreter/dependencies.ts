import { getOrMake } from '../../core/memo.js';
import type { FileFacts, FunctionFact } from '../../ir/facts.js';
import type { Program } from '../symbols/program.js';

/** An outermost function with its closures, or the top level of a file. */
export interface Unit {
  readonly file: string;
  /** Null: the top level. */
  readonly start: number | null;
}

/** Which code each entry of an analysis has read. A run is one function in one calling context. Plain data. */
export interface Dependencies {
  readonly units: readonly Unit[];
  /** For each run, the index of its unit. */
  readonly runs: Int32Array;
  /** Pairs of a run, or `ENTRY`, and a run that it started or whose summary it reused. */
  readonly edges: Int32Array;
  /** Entries that are closures, and so need the runs that made them. */
  readonly closures: readonly number[];
  /** Entries that registered a handler, a listener or a hook. */
  readonly registrars: readonly number[];
  /** Entries that get their arguments from a registration. */
  readonly registered: readonly number[];
  /** Entries that ran out of steps. */
  readonly cut: readonly number[];
  /** Units whose code was read without a run. */
  readonly inspected: readonly number[];
  /** Names of methods and options for which the whole project was searched. */
  readonly sought: readonly string[];
  /** The result of an ORM's hook depends on the writes of every entry. */
  readonly readsAllWrites: boolean;
}

/** Stands for the caller of an entry. */
export const ENTRY = -1;

export function outermost({ functions }: FileFacts, fact: FunctionFact): FunctionFact {
  let outer = fact;
  while (outer.parent !== null) outer = functions[outer.parent] as FunctionFact;
  return outer;
}

/** Records the dependencies while the interpreter runs. */
export class DependencyRecorder {
  /** The run that is under way. */
  current = ENTRY;
  readonly sought = new Set<string>();
  readsAllWrites = false;
  private lastEntry = ENTRY;
  private readonly units: Unit[] = [];
  private readonly indexes = new Map<FunctionFact | string, number>();
  private readonly runs: number[] = [];
  private readonly edges: number[] = [];
  private readonly marks = {
    closures: new Set<number>(),
    registrars: new Set<number>(),
    registered: new Set<number>(),
    cut: new Set<number>(),
  };
  private readonly inspected = new Set<number>();

  constructor(private readonly program: Program) {}

  /** Starts a run of a function, or of the top level. The caller restores `current`. */
  start(file: string, fact: FunctionFact | null): number {
    const run = this.runs.push(this.unitOf(file, fact)) - 1;
    this.reuse(run, fact);
    return (this.current = run);
  }

  reuse(run: number, fact: FunctionFact | null): void {
    this.edges.push(this.current, run);
    if (this.current !== ENTRY) return;
    this.lastEntry = run;
    if (fact !== null && fact.parent !== null) this.marks.closures.add(run);
  }

  markLastEntry(as: 'registrars' | 'registered' | 'cut'): void {
    if (this.lastEntry !== ENTRY) this.marks[as].add(this.lastEntry);
  }

  inspect(file: string, fact: FunctionFact): void {
    this.inspected.add(this.unitOf(file, fact));
  }

  finish(): Dependencies {
    return {
      units: this.units,
      runs: Int32Array.from(this.runs),
      edges: Int32Array.from(this.edges),
      closures: [...this.marks.closures],
      registrars: [...this.marks.registrars],
      registered: [...this.marks.registered],
      cut: [...this.marks.cut],
      inspected: [...this.inspected],
      sought: [...this.sought],
      readsAllWrites: this.readsAllWrites,
    };
  }

  private unitOf(file: string, fact: FunctionFact | null): number {
    const outer = fact === null || fact.parent === null ? fact : outermost(this.program.facts(file), fact);
    return getOrMake(this.indexes, outer ?? file, () => this.units.push({ file, start: outer?.start ?? null }) - 1);
  }
}
