import type { Catalog } from '../../adapters/catalog.js';
import type { Expression, FileFacts, FunctionFact, Step } from '../../ir/facts.js';
import { dotted, visitFile, visitSteps } from '../../ir/visit.js';
import { SERVER_START } from '../heuristics/control-flow.js';
import { HOOK_FUNCTION } from '../heuristics/databases.js';
import { receiverNames } from '../interpreter/field-based.js';
import { isMerge } from '../interpreter/groups.js';
import type { InterpreterState } from '../interpreter/state.js';
import { specifiersOf } from '../symbols/declarations.js';
import type { Program } from '../symbols/program.js';
import { constantText } from '../symbols/tokens.js';

const POSITIONS: ReadonlySet<string> = new Set(['start', 'end', 'line', 'nameEnd', 'lineStarts']);

/** Returns facts as text, without positions. `numberOf` replaces the ids of functions, which an added closure shifts. */
export function withoutPositions(facts: unknown, numberOf: (id: number) => number = () => 0): string {
  return JSON.stringify(facts, function (this: { readonly kind?: string }, key, value: unknown) {
    if (POSITIONS.has(key) && (typeof value === 'number' || key === 'lineStarts')) return undefined;
    const isFunction = key === 'constructorId' || (key === 'id' && this.kind !== 'class' && !('methods' in this));
    return isFunction && typeof value === 'number' ? numberOf(value) : value;
  });
}

/** Returns the names of a file's imports, and of the declarations that nothing can find but by their names. */
export function plainDeclarations({ imports, functions, top }: FileFacts): readonly string[] {
  const isPlain = ({ parent, classId, decorators, returns, isAccessor }: FunctionFact): boolean =>
    // A function that returns a type of the project may be taken for its factory.
    parent === null && decorators.length === 0 && !isAccessor && (classId !== null || returns?.kind !== 'reference');
  return [
    ...imports.map(({ local }) => local),
    ...functions.filter(isPlain).flatMap(({ name }) => name ?? []),
    ...top.flatMap((step) => constantOf(step) ?? []),
  ];
}

function constantOf(step: Step): string | null {
  if (step.kind !== 'declare' || step.binding.kind !== 'name') return null;
  return ['string', 'number', 'boolean', 'function'].includes(step.value?.kind ?? '') ? step.binding.name : null;
}

/** Returns all that a file declares, apart from the names in `ignored`. Of the bodies, only those of constructors count. */
export function outlineOf(facts: FileFacts, ignored: ReadonlySet<string | null>): string {
  const constructors = new Set(facts.classes.map(({ constructorId }) => constructorId));
  const functions = facts.functions.filter(
    ({ parent, classId, name }) => (parent === null || classId !== null) && !ignored.has(name),
  );
  const numbers = new Map(functions.map(({ id }, index) => [id, index]));
  const outline = {
    ...facts,
    modules: specifiersOf(facts),
    imports: facts.imports.filter(({ local }) => !ignored.has(local)),
    exports: facts.exports.filter(({ name }) => !ignored.has(name)),
    hasNamedExports: facts.exports.some(({ name }) => name !== 'default'),
    declarations: Object.entries(facts.declarations).filter(([name]) => !ignored.has(name)),
    top: facts.top.filter((step) => !ignored.has(constantOf(step))),
    classes: facts.classes.map((cls) => ({ ...cls, methods: cls.methods.filter(({ name }) => !ignored.has(name)) })),
    functions: functions.map((fact) => (constructors.has(fact.id) ? fact : { ...fact, body: fact.body.length > 0 })),
    closures: facts.functions.flatMap(({ parent, name }) => (parent === null ? [] : (name ?? []))),
  };
  return withoutPositions(outline, (id) => numbers.get(id) ?? -1);
}

/**
 * Returns the code in a file's functions that the analysis looks up in indexes of the whole project: allocations,
 * assignments, merges, providers and calls of certain names. Such code matters to entries that never run it.
 */
export function indexedCodeOf(
  project: Pick<InterpreterState, 'program' | 'catalog'>,
  file: string,
  isSought: (name: string) => boolean,
): string {
  const { program } = project;
  const isDeclared = (e: Expression): boolean => e.kind !== 'name' || program.lookup(file, e.name) !== null;
  const indexedPartOf = (e: Expression): unknown => {
    if (e.kind === 'new') return isDeclared(e.callee) ? e : null;
    if (e.kind === 'assign') return isDeclared(e.target) ? e : null;
    if (e.kind === 'object')
      return e.properties.some(
        ({ name }) => name !== null && (name === 'provide' || HOOK_FUNCTION.test(name) || isSought(`${name}:`)),
      )
        ? e
        : null;
    if (e.kind !== 'call') return null;
    if (isMerge(project, file, e)) return e;
    if (e.callee.kind !== 'member') return ['import', 'require'].includes(dotted(e.callee) ?? '') ? e : null;
    return isSought(e.callee.name) || SERVER_START.test(e.callee.name) ? e.callee : null;
  };
  const found: unknown[] = [];
  for (const { name, body } of program.facts(file).functions)
    visitSteps(body, (e) => {
      const part = indexedPartOf(e);
      if (part !== null) found.push(name, part);
    });
  return withoutPositions(found);
}

/** Whether only one version resolves a property by its name, and the project assigns something to that name. */
export function resolvesOtherNames(before: Program, after: Program, catalog: Catalog): boolean {
  const [old, now] = [receiverNames(before, catalog), receiverNames(after, catalog)];
  const differing = [...old, ...now].filter((name) => old.has(name) !== now.has(name));
  if (differing.length === 0) return false;
  const assigned = new Set<string | null>();
  for (const facts of after.files.values())
    visitFile(facts, (e) => {
      if (e.kind !== 'assign') return;
      if (e.target.kind === 'member') assigned.add(e.target.name);
      if (e.target.kind === 'index') assigned.add(constantText(after, facts.file, e.target.index));
    });
  return differing.some((name) => assigned.has(name));
}
