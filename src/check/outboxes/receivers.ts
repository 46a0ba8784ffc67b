import type { Expression } from '../../ir/facts.js';
import { allSteps, visitSteps } from '../../ir/visit.js';
import { chainOf, type Chain } from './call-statements.js';
import { assignedTo, classAround, declaredAs, definitionOf, functionsAround, listOf, type Home } from './homes.js';

/** Generics whose argument is the entity that a receiver is for. */
const FOR_AN_ENTITY =
  /^(?:Repository|EntityRepository|MongoRepository|TreeRepository|Model|ModelStatic|Collection|ReturnModelType|SqlEntityRepository|BaseRepository)$/;

/** Calls whose first argument, where it is a text, names a table. */
const NAMES_TABLE = /^(?:from|into|table|insertInto|selectFrom|updateTable|deleteFrom|getRepository|collection|model)$/;

/** How far a receiver is followed through variables and functions. */
const DEPTH = 4;

/** Names that a chain may have its table from, the surest first. */
export function namesIn(home: Home, chain: Chain): readonly string[] {
  return namesOfChain(home, chain, 0);
}

function namesOfChain(home: Home, { root, links }: Chain, depth: number): readonly string[] {
  const given = links.flatMap(({ name, args }) =>
    args.slice(0, 1).flatMap((arg): string[] => {
      if (arg.kind === 'string') return NAMES_TABLE.test(name) || links[0]?.name === name ? [arg.value] : [];
      return arg.kind === 'name' || arg.kind === 'member' ? [arg.name] : [];
    }),
  );
  return [...given, ...(root === null ? returnedNames(home, links[0]?.name, depth) : namesOf(home, root, depth))];
}

/** What an expression is called, or what it is made from. */
function namesOf(home: Home, e: Expression, depth: number): readonly string[] {
  if (depth > DEPTH) return [];
  if (e.kind === 'await' || e.kind === 'cast') return namesOf(home, e.of, depth);
  if (e.kind === 'choice')
    return [
      ...(e.yieldsFirst ? namesOf(home, e.first, depth + 1) : []),
      ...e.arms.flatMap((arm) => namesOf(home, arm, depth + 1)),
    ];
  if (e.kind === 'call')
    return [
      ...namesOfChain(home, chainOf(e), depth + 1),
      ...(e.callee.kind === 'member' && e.callee.object.kind === 'this'
        ? returnedNames(home, e.callee.name, depth)
        : []),
    ];
  if (e.kind === 'index') return e.index.kind === 'string' ? [e.index.value] : namesOf(home, e.index, depth + 1);
  if (e.kind === 'new') return namesOf(home, e.callee, depth + 1);
  if (e.kind === 'this') return namesOfThis(home);
  if (e.kind !== 'name' && e.kind !== 'member') return [];
  const declared = e.kind === 'name' || e.object.kind === 'this' ? declaredAs(home, e.name) : null;
  if (declared?.type != null || (declared?.injected.length ?? 0) > 0)
    return declaredNames(home, e.name, declared as NonNullable<typeof declared>);
  const made =
    e.kind === 'name'
      ? (listOf(home, e.name) ?? definitionOf(home, e))
      : e.object.kind === 'this'
        ? assignedTo(home, e.name)
        : null;
  const isMade =
    made !== null &&
    made !== e &&
    (made.kind === 'call' ||
      made.kind === 'choice' ||
      made.kind === 'await' ||
      made.kind === 'index' ||
      made.kind === 'member' ||
      (made.kind === 'name' && made.name !== e.name));
  return [...(isMade ? namesOf(home, made, depth + 1) : []), e.name];
}

/** The entity in a declared type or in a decorator, or else the name itself; none for what is a class of the project. */
function declaredNames(
  home: Home,
  name: string,
  { type, injected }: NonNullable<ReturnType<typeof declaredAs>>,
): readonly string[] {
  const [argument] = type?.args ?? [];
  if (type !== null && FOR_AN_ENTITY.test(type.name.split('.').at(-1) ?? ''))
    return [...(argument === undefined ? [] : [argument.name]), ...injected, name];
  if (type?.kind === 'typeof') return [type.name, name];
  const isOwn =
    type !== null &&
    (home.facts.classes.some((each) => each.name === type.name) ||
      home.facts.imports.some(({ local, module }) => local === type.name && module.startsWith('.')));
  return isOwn ? injected : [...injected, name];
}

/** `class OutboxRepository extends Repository<Outbox>`; `outboxSchema.statics.claim = function () { this.find… }`. */
function namesOfThis(home: Home): readonly string[] {
  const cls = classAround(home);
  if (cls !== undefined)
    return cls.base?.kind === 'name' && (FOR_AN_ENTITY.test(cls.base.name) || cls.baseArgs.length > 0)
      ? cls.baseArgs.slice(0, 1).map(({ name }) => name)
      : [];
  const ids = functionsAround(home).map(({ id }) => id);
  const found: string[] = [];
  visitSteps(home.facts.top, (e) => {
    if (
      e.kind === 'assign' &&
      e.value.kind === 'function' &&
      ids.includes(e.value.id) &&
      e.target.kind === 'member' &&
      e.target.object.kind === 'member' &&
      /^(?:statics|methods)$/.test(e.target.object.name) &&
      e.target.object.object.kind === 'name'
    )
      found.push(e.target.object.object.name);
  });
  return found;
}

/** What a function of the file or a method of the class gives: `this.repositoryOf(manager).find(…)`. */
function returnedNames(home: Home, called: string | undefined, depth: number): readonly string[] {
  if (called === undefined || depth > DEPTH) return [];
  const cls = classAround(home);
  const id =
    cls?.methods.find(({ name }) => name === called)?.id ??
    home.facts.functions.find(({ name, parent, classId }) => name === called && parent === null && classId === null)
      ?.id;
  const fact = id === undefined ? undefined : home.facts.functions[id];
  if (fact === undefined) return [];
  return allSteps(fact.body).flatMap((step) =>
    step.kind === 'return' && step.value !== null && step.value.kind !== 'object'
      ? namesOf({ facts: home.facts, fact }, step.value, depth + 1)
      : [],
  );
}
