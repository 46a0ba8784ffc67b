import type { Analysis } from '../../analysis/analysis.js';
import type { Expression, FileFacts, FunctionFact } from '../../ir/facts.js';
import { visitSteps } from '../../ir/visit.js';
import type { ResolvedCall } from '../../core/finding.js';
import { lineAt, type Span } from '../../core/place.js';
import type { Statement } from './statement.js';
import { getSyntaxTree, type SyntaxTree } from './syntax-tree.js';

/** A function or method with the closures in it. */
export interface Unit {
  readonly key: string;
  readonly file: string;
  readonly fact: FunctionFact;
  /** What it calls, in the order of the text. */
  readonly calls: readonly ResolvedCall[];
}

/** How far calls are followed from a statement up to what runs it. */
const LEVELS = 4;

/** The functions of a project and who calls whom. */
export class Units {
  private readonly units = new Map<string, Unit>();
  private readonly callers = new Map<string, Set<string>>();
  private readonly callees = new Map<string, Set<string>>();

  constructor(
    private readonly facts: ReadonlyMap<string, FileFacts>,
    calls: ReturnType<Analysis['calls']>,
  ) {
    const callsOf = new Map<string, ResolvedCall[]>();
    for (const call of calls) {
      const key = this.keyAt(call.span.file, call.span.start, call.span.end);
      if (key !== null) callsOf.set(key, [...(callsOf.get(key) ?? []), call]);
    }
    for (const { file, functions } of facts.values()) {
      for (const fact of functions) {
        if (fact.parent === null)
          this.units.set(`${file}#${fact.id}`, {
            key: `${file}#${fact.id}`,
            file,
            fact,
            calls: (callsOf.get(`${file}#${fact.id}`) ?? []).sort(
              (a, b) => a.span.start - b.span.start || b.span.end - a.span.end,
            ),
          });
      }
    }
    for (const unit of this.units.values())
      for (const call of unit.calls) for (const key of this.calledBy(call)) this.link(unit.key, key);
  }

  private link(from: string, to: string): void {
    if (from === to) return;
    this.callees.set(from, (this.callees.get(from) ?? new Set()).add(to));
    this.callers.set(to, (this.callers.get(to) ?? new Set()).add(from));
  }

  /** The outermost function around a place; null: the top of the module. */
  private keyAt(file: string, start: number, end: number): string | null {
    const fact = this.facts
      .get(file)
      ?.functions.find((each) => each.parent === null && each.start <= start && each.end >= end);
    return fact === undefined ? null : `${file}#${fact.id}`;
  }

  private calledBy({ callee }: ResolvedCall): readonly string[] {
    return callee.kind !== 'project'
      ? []
      : callee.functions.flatMap(({ span }) => this.keyAt(span.file, span.start, span.end) ?? []);
  }

  /** The function that a statement is in. */
  of({ at: { file, functionId } }: Pick<Statement, 'at'>): Unit | null {
    let fact = functionId === null ? undefined : this.facts.get(file)?.functions[functionId];
    while (fact !== undefined && fact.parent !== null) fact = this.facts.get(file)?.functions[fact.parent];
    return fact === undefined ? null : (this.units.get(`${file}#${fact.id}`) ?? null);
  }

  /** Whether a call runs this statement, itself or through what it calls. */
  runs(call: ResolvedCall, statement: Statement): boolean {
    const { file, start } = statement.at;
    if (call.span.file === file && call.span.start <= start && call.span.end >= start) return true;
    const unit = this.of(statement);
    return unit !== null && this.calledBy(call).some((key) => this.reaches(key, unit.key));
  }

  /** The function and those that it runs, the nearest first. */
  within({ key }: Unit): readonly Unit[] {
    const found = [key];
    for (let from = 0, depth = 0; depth < LEVELS && from < found.length; depth += 1) {
      const next = new Set(found.slice(from).flatMap((each) => [...(this.callees.get(each) ?? [])]));
      from = found.length;
      found.push(...[...next].filter((callee) => !found.includes(callee)));
    }
    return found.flatMap((each) => this.units.get(each) ?? []);
  }

  /** The outermost function around a place. */
  at({ file, start, end }: Span): Unit | null {
    const key = this.keyAt(file, start, end);
    return key === null ? null : (this.units.get(key) ?? null);
  }

  /** Calls `visit` for every expression of a function, those in its closures included. */
  visit(unit: Unit, visit: (e: Expression) => void): void {
    for (const body of this.bodiesOf(unit)) visitSteps(body, visit);
  }

  /** The steps of a function, and of each closure in it. */
  bodiesOf({ file, fact }: Unit): readonly FunctionFact['body'][] {
    return (this.facts.get(file)?.functions ?? []).flatMap(({ start, end, body }) =>
      start >= fact.start && end <= fact.end ? [body] : [],
    );
  }

  /** Returns the syntax tree of the file that contains the function. */
  treeOf({ file }: Unit): SyntaxTree {
    const facts = this.facts.get(file);
    if (facts === undefined) throw new Error(`No facts for '${file}'.`);
    return getSyntaxTree(facts);
  }

  /** Names of the parameters of a function. */
  parametersOf(file: string, id: number): readonly string[] {
    return (
      this.facts
        .get(file)
        ?.functions[id]?.parameters.flatMap(({ binding }) => (binding.kind === 'name' ? [binding.name] : [])) ?? []
    );
  }

  /** Functions that call this one. */
  callersOf({ key }: Unit): readonly Unit[] {
    return [...(this.callers.get(key) ?? [])].flatMap((each) => this.units.get(each) ?? []);
  }

  /** The line of an offset. */
  lineAt(file: string, offset: number): number {
    return lineAt(this.facts.get(file)?.lineStarts ?? [], offset);
  }

  private reaches(from: string, to: string): boolean {
    let level = new Set([from]);
    for (let depth = 0; depth <= LEVELS && level.size > 0; depth += 1) {
      if (level.has(to)) return true;
      level = new Set([...level].flatMap((key) => [...(this.callees.get(key) ?? [])]));
    }
    return false;
  }

  /** The functions that run a statement, the nearest first: its own, those that call it, and so on. */
  around(statement: Statement): readonly Unit[] {
    const own = this.of(statement);
    const found: Unit[] = own === null ? [] : [own];
    for (const unit of found) {
      if (found.length > 200) break;
      for (const caller of this.callersOf(unit)) if (!found.includes(caller)) found.push(caller);
    }
    return found;
  }
}
