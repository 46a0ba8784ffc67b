import type { ClassFact, Expression, FileFacts, FunctionFact, TypeFact } from '../../ir/facts.js';
import { allSteps, visitExpression, visitSteps } from '../../ir/visit.js';

/** Where an expression stands. */
export interface Home {
  readonly facts: FileFacts;
  /** Null: the top of the module, or a field. */
  readonly fact: FunctionFact | null;
}

/** Calls `visit` for the expressions of each function, of the top of the module, and of the fields; outer ones before those in them. */
export function eachExpression(facts: FileFacts, visit: (home: Home, e: Expression) => void): void {
  const top: Home = { facts, fact: null };
  visitSteps(facts.top, (e) => visit(top, e));
  for (const { fields } of facts.classes)
    for (const { value } of fields) if (value !== null) visitExpression(value, (e) => visit(top, e));
  for (const fact of facts.functions) {
    const home: Home = { facts, fact };
    visitSteps(fact.body, (e) => visit(home, e));
  }
}

/** What a name is declared as in its function, in one around it, or at the top of the file; itself otherwise. */
export function definitionOf({ facts, fact }: Home, e: Expression): Expression {
  if (e.kind === 'cast' || e.kind === 'await') return definitionOf({ facts, fact }, e.of);
  if (e.kind !== 'name') return e;
  for (const steps of [...functionsAround({ facts, fact }).map(({ body }) => body), facts.top]) {
    for (const step of allSteps(steps))
      if (
        step.kind === 'declare' &&
        step.binding.kind === 'name' &&
        step.binding.name === e.name &&
        step.value !== null
      )
        return step.value;
  }
  return e;
}

/** The function, the one that it stands in, and so on. */
export function functionsAround({ facts, fact }: Home): readonly FunctionFact[] {
  const found: FunctionFact[] = [];
  for (let at = fact; at !== null; at = at.parent === null ? null : (facts.functions[at.parent] ?? null))
    found.push(at);
  return found;
}

export function classAround(home: Home): ClassFact | undefined {
  const classId = functionsAround(home).find((each) => each.classId !== null)?.classId;
  return classId == null ? undefined : home.facts.classes[classId];
}

/** The declared type of a parameter or field, and the names in its decorators: `@InjectModel(Outbox.name) private readonly model: Model<OutboxDocument>`. */
export function declaredAs(
  home: Home,
  name: string,
): { readonly type: TypeFact | null; readonly injected: readonly string[] } | null {
  const cls = classAround(home);
  const constructor = cls?.constructorId == null ? undefined : home.facts.functions[cls.constructorId];
  const field = cls?.fields.find((each) => each.name === name);
  const parameter = [
    ...(constructor?.parameters ?? []),
    ...functionsAround(home).flatMap(({ parameters }) => parameters),
  ].find(({ binding }) => binding.kind === 'name' && binding.name === name);
  const found =
    field?.type != null || (field !== undefined && field.decorators.length > 0) ? field : (parameter ?? field);
  if (found === undefined) return null;
  const injected = found.decorators.flatMap(({ args }) =>
    args
      .slice(0, 1)
      .flatMap((arg) =>
        arg.kind === 'string'
          ? [arg.value]
          : arg.kind === 'name'
            ? [arg.name]
            : arg.kind === 'member' && arg.object.kind === 'name'
              ? [arg.name === 'name' ? arg.object.name : arg.name]
              : [],
      ),
  );
  return { type: found.type, injected };
}

/** What a field of the class is set to, where it is declared or in a function: `this.events = db.collection('outbox')`. */
export function assignedTo(home: Home, name: string): Expression | null {
  const cls = classAround(home);
  if (cls === undefined) return null;
  const declared = cls.fields.find((each) => each.name === name)?.value;
  if (declared != null) return declared;
  let found: Expression | null = null;
  for (const { id } of cls.methods.concat(
    cls.constructorId === null ? [] : [{ name: 'constructor', id: cls.constructorId }],
  )) {
    visitSteps(home.facts.functions[id]?.body ?? [], (e) => {
      if (
        e.kind === 'assign' &&
        e.target.kind === 'member' &&
        e.target.object.kind === 'this' &&
        e.target.name === name
      )
        found ??= e.value;
    });
  }
  return found;
}

const ITERATES = /^(?:forEach|map|flatMap|each|eachSeries|eachLimit|mapSeries|filter|some|every)$/;

/** The list that a variable is an element of: `for (const event of events)`, `events.forEach((event) => …)`. */
export function listOf(home: Home, name: string): Expression | null {
  for (const fact of functionsAround(home)) {
    for (const step of allSteps(fact.body))
      if (step.kind === 'loop' && step.over !== null && step.binding?.kind === 'name' && step.binding.name === name)
        return step.over;
    const isFirst = fact.parameters[0]?.binding.kind === 'name' && fact.parameters[0].binding.name === name;
    const outer = fact.parent === null ? home.facts.top : (home.facts.functions[fact.parent]?.body ?? []);
    let list: Expression | null = null;
    if (isFirst) {
      visitSteps(outer, (e) => {
        if (
          e.kind === 'call' &&
          e.callee.kind === 'member' &&
          ITERATES.test(e.callee.name) &&
          e.args.some((arg) => arg.kind === 'function' && arg.id === fact.id)
        )
          list = e.callee.object;
      });
    }
    if (list !== null) return list;
  }
  return null;
}
