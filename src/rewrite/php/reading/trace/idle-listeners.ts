/**
 * Takes those steps of `postFlush` listeners out of a trace which wait for entities that its flushes do not write.
 * A flush writes whatever is pending, so the changes of the function's callers and of other listeners count too.
 */
import { Refusal } from '../../../../editing/refusal.js';
import { sourceOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import { shortName } from '../../../../ir/php.js';
import { withComments } from '../source/layout.js';
import { ancestorsOf, isLoop, type Located } from '../source/nodes.js';
import { classesIn, propertiesOf } from '../source/project.js';
import { callsOf, methodAround } from './call-graph.js';
import { oncePerService, type PhpCode } from './code.js';
import { findCollected, type Collected } from './collecting-listeners.js';
import { EARLIER_EVENTS, flushListeners } from './flush-listeners.js';
import { findChangedEntity } from './row-changes.js';
import { levelsOf, rootOf, type TraceStep } from './steps.js';

/** Returns the steps of a function's whole body, with those of all listeners. */
type Survey = (fn: Located) => readonly TraceStep[];

const MAX_CALLERS = 50;
const CASCADES = /\bcascade\b|orphan-?removal/i;

const collectedAt = oncePerService(() => new Map<PhpNode, Collected | null>());

/** Returns the steps that can run when `fn` flushes. */
export function withoutIdleListeners(
  code: PhpCode,
  fn: Located,
  steps: readonly TraceStep[],
  survey: Survey,
): readonly TraceStep[] {
  if (flushListeners(code, 'postFlush').length === 0) return steps;
  const known = new Map<string, boolean>();
  const mayRun = (step: TraceStep): boolean => {
    const collected = findAwaited(code, step);
    if (collected === null) return true;
    return known.getOrInsertComputed(JSON.stringify(collected), () => mayWrite(code, fn, collected, survey));
  };
  const kept = steps.filter(mayRun);
  return kept.length === steps.length ? steps : kept.map((step, index) => ({ ...step, index }));
}

/** Returns what a step of a `postFlush` listener waits for. Null for any other step. */
function findAwaited(code: PhpCode, step: TraceStep): Collected | null {
  const listeners = flushListeners(code, 'postFlush');
  const levels = levelsOf(step);
  const start = levels.findIndex(({ frame }) => listeners.some(({ node }) => node === frame.fn));
  for (const level of start < 0 ? [] : levels.slice(start)) {
    const collected = collectedAt(code).getOrInsertComputed(level.node, () => findCollected(code, level));
    if (collected !== null) return collected;
  }
  return null;
}

function mayWrite(code: PhpCode, fn: Located, collected: Collected, survey: Survey): boolean {
  const listeners = [...EARLIER_EVENTS, 'postFlush' as const].flatMap((event) => flushListeners(code, event));
  const isSame = (step: TraceStep): boolean => JSON.stringify(findAwaited(code, step)) === JSON.stringify(collected);
  const types = withOwners(code, collected.types);
  const method = methodAround(fn) ?? fn;
  if (types === null || listeners.some(({ node }) => node === method.node)) return true;
  const mayBeCollected = (change: TraceStep): boolean => {
    const entity = findChangedEntity(code, change);
    return entity === null || types.some((type) => overlaps(code, entity, type));
  };
  // A package can change an entity that it is given, as a form does.
  const names = types.map(shortName).join('|');
  const mention = collected.isOfInserts
    ? new RegExp(String.raw`\bnew\s+[\w\\]*\b(?:${names})\b`)
    : new RegExp(names, 'i');
  try {
    const way = listWay(code, method, survey);
    if (way === null) return true;
    const own = way.steps.filter(
      (step) => !levelsOf(step).some(({ frame }) => listeners.some(({ node }) => node === frame.fn)),
    );
    const functions = [...way.functions, ...own.map(({ file, frame }) => ({ file, node: frame.fn }))];
    const isChange = (step: TraceStep): boolean => step.kind === 'change' && !isSame(step);
    return (
      !own.some(isChange) ||
      [...own, ...listeners.flatMap(survey)].filter(isChange).some(mayBeCollected) ||
      functions.some(({ file, node }) => mention.test(sourceOf(file, node)))
    );
  } catch (error) {
    if (error instanceof Refusal) return true;
    throw error;
  }
}

/** Returns a function with all its callers, and their steps up to its end. Null if it has too many. */
function listWay(
  code: PhpCode,
  start: Located,
  survey: Survey,
): { readonly functions: readonly Located[]; readonly steps: readonly TraceStep[] } | null {
  const functions = new Map([[start.node, start]]);
  const steps = [survey(start)];
  for (const callee of functions.values())
    for (const site of callsOf(code, callee).flatMap(({ span }) => code.project.locate(span) ?? [])) {
      const caller = methodAround(site);
      if (caller === undefined || steps.length > MAX_CALLERS) return null;
      const isRepeated = ancestorsOf(site.node).some(isLoop);
      steps.push(survey(caller).filter((step) => isRepeated || rootOf(step).node.start < site.node.end));
      if (!functions.has(caller.node)) functions.set(caller.node, caller);
    }
  return { functions: [...functions.values()], steps: steps.flat() };
}

/** Whether an object of one class can also be of the other. */
function overlaps({ project }: PhpCode, entity: string, type: string): boolean {
  return [entity, ...project.descendants(entity).map(({ name }) => name)].some((each) =>
    project.lineage(each).includes(type),
  );
}

/** Adds the classes whose changes cascade to some types. Null if a mapping file, a trait or a package may hide one. */
function withOwners({ project, context }: PhpCode, start: readonly string[]): readonly string[] | null {
  const types = new Set(start);
  for (const type of types) {
    if (project.findClass(type) === null) return null;
    const family = [type, ...project.descendants(type).map(({ name }) => name)].flatMap(project.lineage);
    const mention = new RegExp(String.raw`\b(?:${family.map(shortName).join('|')})\b`);
    const cascades = (text: string): boolean => CASCADES.test(text) && mention.test(text);
    if (project.mappingFiles.some((path) => cascades(context.workspace.read(path) ?? ''))) return null;
    const owners = ['cascade', 'orphanRemoval']
      .flatMap((word) => project.sourcesMentioning(word))
      .flatMap(classesIn)
      .filter((owner) =>
        propertiesOf(owner).some(({ node }) => cascades(sourceOf(owner.file, withComments(owner.file, node)))),
      );
    if (owners.some(({ node }) => node.type === 'trait_declaration')) return null;
    for (const { name } of owners) types.add(name);
  }
  return [...types];
}
