import { markerOf, publishesUnreached } from './reached.js';
import { oncePerObject } from '../../core/memo.js';
import { groupBy } from '../../core/group.js';
import { isSubscriber } from '../buses/subscribed.js';
import type { Entry, FunctionRef } from '../../core/finding.js';
import { begunElsewhere } from '../run/begun.js';
import { deliveryOf } from '../buses/delivery.js';
import { storedBy } from '../buses/actions.js';
import { privateEmitters } from '../buses/private-emitters.js';
import { leavesToTell, tellersAmong } from '../buses/told-later.js';
import { hasKind, kindsIn, NO_KINDS, type DoubtEffect, type Node, type PublishEffect } from '../effects/effects.js';
import type { FileFacts, FunctionFact, Step } from '../facts.js';
import { isNearLoss, type EntryWalk, type FindingGroups } from './findings.js';
import { noteDecoratorHooks } from '../effects/hook-registrations.js';
import { findHook, withHookedWrite } from '../effects/hooks.js';
import { dispatchedInside } from '../effects/dispatched-inside.js';
import { recordWrites, type SeenWrites } from '../effects/firing-writes.js';
import { closureOf, handOver } from '../run/closures.js';
import { guarded, noteInVain } from '../run/budget.js';
import { functionKey, functionRef, homeOf, spanKey, type Machine, type Summary } from '../run/machine.js';
import { givenByName } from '../injection/injection.js';
import { registersRoutes } from '../injection/registrations.js';
import { isStale, nextEntry } from '../values/lists.js';
import { fieldValue, methodOf } from '../values/members.js';
import { moduleFrame } from '../values/modules.js';
import { symbolKey, type ClassRef } from '../program/program.js';
import { classesWith } from '../values/prototypes.js';
import { runFunction } from '../run/run.js';
import { findStarts, isStartUp } from './start-up.js';
import { collect, runSteps } from '../run/steps.js';
import { instanceOf } from '../values/instances.js';
import { UNKNOWN, type FunctionValue, type Value } from '../values/values.js';
import { flushedBehind } from '../effects/unit-of-work.js';
import { outboxesOf } from '../effects/relays.js';
import { condenser } from '../paths/condense.js';
import { passingOn } from '../paths/passing-on.js';
import type { Around } from '../paths/around.js';
import type { Occurrence } from '../paths/path-state.js';
import { walk } from '../paths/walk.js';
import type { Walk } from '../paths/walk-result.js';
import { visitSteps } from '../walk-expressions.js';
import { followRoutes } from '../middlewares/behind-routes.js';
import { pairsThroughFramework } from '../middlewares/framework-calls.js';
import { followHooks } from '../middlewares/hooked-handlers.js';
import { hookCompletions } from '../middlewares/completed-jobs.js';

interface Candidate {
  readonly value: FunctionValue;
  readonly file: string;
  readonly fact: FunctionFact;
  readonly summary: Summary;
  /** Not all of what it calls was followed. */
  readonly isCut: boolean;
}

/** What the code at the top of a file does. */
interface ModuleRun {
  readonly ref: FunctionRef;
  readonly nodes: readonly Node[];
  readonly isCut: boolean;
}

/** Runs every function by itself, then follows the paths of those that nothing in the project calls. */
export function runEntries(machine: Machine, groups: FindingGroups): EntryWalk[] {
  const { modules, candidates, idle } = runFunctions(machine);
  const roots = candidates.filter(
    (c) => !machine.called.has(functionKey(c.file, c.fact.id)) || machine.hooks.has(functionKey(c.file, c.fact.id)),
  );
  const around = aroundOf(machine, candidates);
  const [starts, isPrivate] = [findStarts(machine), privateEmitters(machine)];
  const begun = begunElsewhere(
    machine,
    candidates.map(({ file, fact, summary }) => ({ file, fact, nodes: summary.nodes })),
  );
  const inDispatch = dispatchedInside(machine, [
    ...modules.map(({ nodes }) => nodes),
    ...roots.map(({ summary }) => summary.nodes),
  ]);
  const seenWrites: SeenWrites = new Map();
  /** Functions behind entries, and those of them whose entry was followed to its end. */
  const [reached, followed, withEffects] = [new Set<string>(), new Set<string>(), new Set<string>()];
  const [markReached, markFollowed] = [markerOf(reached, withEffects), markerOf(followed)];
  const note = (file: string, nodes: readonly Node[], isCut: boolean): void =>
    guarded(
      machine,
      file,
      () => {
        markReached(nodes);
        if (!isCut) markFollowed(nodes);
      },
      undefined,
    );
  const walked: EntryWalk[] = [];
  let areHooksReached = false;
  /** Walks an entry; gives whether it was cut short. What it loses behind its largest calls is told all the same. */
  const walkEntry = (
    ref: FunctionRef,
    entry: Entry,
    nodes: readonly Node[],
    { isCut = false, isShared = false },
  ): boolean => {
    const {
      pairs: all,
      writes,
      ...rest
    } = withoutPrivate(walk(nodes, { begun: begun(ref), isShared }, around), (publish) => isPrivate(publish, ref));
    if (!areHooksReached) recordWrites(seenWrites, writes);
    const pairs = all.filter((pair) => !isStartUp(starts, { ref, entry }, pair) && (!isShared || isNearLoss(pair)));
    const paired = pairs.length === all.length ? rest.paired : new Set(pairs.map(({ publish }) => publish));
    const walkedEntry: EntryWalk = {
      ref,
      entry,
      walk: { ...rest, paired },
      atStart: new Set([...rest.paired].filter((publish) => !paired.has(publish))),
      isCut: isCut || rest.isCut,
    };
    groups.add(walkedEntry, pairs);
    if (isShared) return true;
    walked.push(walkedEntry);
    return rest.isCut && walkEntry(ref, entry, nodes, { isShared: true });
  };
  for (const { ref, nodes, isCut } of modules) {
    const isShort = guarded(machine, ref, () => walkEntry(ref, 'unknown', nodes, { isCut }), true);
    note(ref.file, nodes, isCut || isShort);
  }
  const follow = (candidate: Candidate): boolean => {
    const { file, fact, summary } = candidate;
    const isShort = guarded(
      machine,
      functionRef(machine, file, fact),
      () =>
        walkEntry(
          functionRef(machine, file, fact),
          entryOf(machine, file, fact),
          inDispatch(
            file,
            fact,
            flushedBehind(machine, withHookedWrite(machine, { file, fact, nodes: summary.nodes }, seenWrites)),
          ),
          { isCut: candidate.isCut },
        ),
      null,
    );
    // After an error, the callees are left to be followed as entries of their own.
    if (isShort === null) return candidate.isCut;
    const isCut = candidate.isCut || isShort;
    note(file, summary.nodes, isCut);
    // Where another entry stopped short of it, nothing is missing now.
    if (!isCut) machine.cut.delete(functionKey(candidate.file, candidate.fact.start));
    return isCut;
  };
  const isRoot = new Set(roots);
  // A hook takes its transaction from the writes that fire it, so hooks are walked after the other entries.
  const hooks = new Set(
    roots.filter(({ file, fact }) => guarded(machine, file, () => findHook(machine, file, fact), null) !== null),
  );
  roots.filter((root) => !hooks.has(root)).forEach(follow);
  areHooksReached = true;
  hooks.forEach(follow);
  // Events of the types that no caller is seen to give come from elsewhere.
  for (const c of candidates)
    if (machine.choosers.has(functionRef(machine, c.file, c.fact)) && publishesUnreached(c.summary.nodes, reached))
      follow(c);
  let left = MOST_CUT;
  const followRest = (seen: ReadonlySet<string>): void => {
    for (const c of candidates)
      if (left > 0 && !isRoot.has(c) && !seen.has(spanKey(functionRef(machine, c.file, c.fact).span)) && follow(c))
        left -= 1;
  };
  // Functions that only call each other have no entry among them: each is one.
  followRest(new Set(reached));
  // What lies behind an entry that was not followed to its end is followed by itself, as long as that helps.
  followRest(followed);
  // Callers that pass unknown arguments see only unresolved calls, where the declared types show a publish.
  const hasHiddenPublish = ({ file, fact, summary }: Candidate): boolean =>
    !withEffects.has(spanKey(functionRef(machine, file, fact).span)) && publishesUnreached(summary.nodes, reached);
  for (const c of candidates) if (left > 0 && !isRoot.has(c) && hasHiddenPublish(c) && follow(c)) left -= 1;
  addMiddlewares(machine, groups, (ref, nodes) =>
    withoutPrivate(walk(nodes, { begun: begun(ref), isShared: false }, around), (publish) => isPrivate(publish, ref)),
  );
  for (const key of idle) machine.cut.delete(key);
  return walked;
}

/** Runs the top of every module, and every function by itself. `candidates`: those that do something. */
function runFunctions(machine: Machine): {
  readonly modules: readonly ModuleRun[];
  readonly candidates: readonly Candidate[];
  readonly idle: ReadonlySet<string>;
} {
  const ran: Candidate[] = [];
  /** Functions that do nothing to speak of, all that they call included. */
  const idle = new Set<string>();
  const all = { ran, idle };
  const modules = [...machine.program.files.values()].flatMap((facts) =>
    guarded(machine, facts.file, () => runModule(machine, facts), []),
  );
  runPlugIns(machine);
  // What the handlers of requests are given is known before they are run.
  for (const facts of machine.program.files.values())
    for (const value of valuesIn(machine, facts))
      if (registersRoutes(machine.program.functionFact(value.file, value.id))) candidateOf(machine, value);
  for (const facts of machine.program.files.values())
    for (const value of valuesIn(machine, facts)) addCandidate(machine, value, all);
  for (const { value } of machine.subscribers.values()) addCandidate(machine, value, all);
  for (const { value } of machine.hooks.values()) if (value.scope !== null) addCandidate(machine, value, all);
  for (const facts of machine.program.files.values()) handOver(machine, wrappedIn(machine, facts));
  // Running one may hand over more.
  for (const value of machine.handedOver.values())
    if (!isSeenWhole(machine, value) && !isSubscriber(machine, value)) addCandidate(machine, value, all);
  for (const value of machine.notRun.values())
    if (value !== null && !machine.called.has(functionKey(value.file, value.id))) addCandidate(machine, value, all);
  nextEntry(machine.lists);
  // What one takes out of a list, those that were run after it may have put there.
  const candidates = withToldLater(
    machine,
    ran.flatMap((c) => (isStale(c.summary.lists) ? (candidateOf(machine, c.value) ?? []) : c)),
  ).filter(isActive);
  return { modules, candidates, idle };
}

/** Whether those that call a closure show all that it does. */
function isSeenWhole(machine: Machine, { file, id }: FunctionValue): boolean {
  return (
    machine.called.has(functionKey(file, id)) &&
    !machine.choosers.has(functionRef(machine, file, machine.program.functionFact(file, id)))
  );
}

function aroundOf(machine: Machine, candidates: readonly Candidate[]): Around {
  const runsOf = groupBy(candidates, ({ fact }) => fact);
  const isInDoubt = oncePerObject(
    ({ leftOut, may }: DoubtEffect) =>
      leftOut?.some((fact) => runsOf.get(fact)?.some(({ summary }) => hasKind(kindsIn(summary.nodes), may))) ?? true,
  );
  const deliver = deliveryOf(machine);
  return {
    deliver,
    isInDoubt,
    condensed: condenser(isInDoubt),
    passesOn: passingOn(deliver),
    storedBy: storedBy(machine),
    ...outboxesOf(machine),
  };
}

/** Adds what middlewares and hooks publish for handlers. All else that either does, its own walk has told. */
function addMiddlewares(
  machine: Machine,
  groups: FindingGroups,
  walkOf: (ref: FunctionRef, nodes: readonly Node[]) => Walk,
): void {
  hookCompletions(machine);
  for (const {
    value: { file, id },
    nodes,
  } of [...followRoutes(machine), ...followHooks(machine)]) {
    const fact = machine.program.functionFact(file, id);
    const ref = functionRef(machine, file, fact);
    guarded(
      machine,
      ref,
      () => {
        const { pairs, ...rest } = walkOf(ref, nodes);
        groups.add(
          { ref, entry: entryOf(machine, file, fact), walk: rest, atStart: new Set() },
          pairsThroughFramework(nodes, pairs),
        );
      },
      undefined,
    );
  }
}

/** What an entry does, without the events that only it hears itself. */
function withoutPrivate(found: Walk, isPrivate: (publish: Occurrence<PublishEffect>) => boolean): Walk {
  const own = new Set(found.publishes.filter(isPrivate));
  const isHeard = (publish: Occurrence<PublishEffect>): boolean => !own.has(publish);
  return own.size === 0
    ? found
    : {
        ...found,
        publishes: found.publishes.filter(isHeard),
        paired: new Set([...found.paired].filter(isHeard)),
        pairs: found.pairs.filter(({ publish }) => isHeard(publish)),
      };
}

/** Runs those again that leave something to be told later, now that it is known who does. */
function withToldLater(machine: Machine, candidates: readonly Candidate[]): readonly Candidate[] {
  machine.tellers = tellersAmong(
    machine,
    candidates,
    ({ file, id }) => entryOf(machine, file, machine.program.functionFact(file, id)) === 'cron',
  );
  if (machine.tellers.size === 0) return candidates;
  for (const [key, summary] of machine.summaries) if (leavesToTell(machine, summary)) machine.summaries.delete(key);
  return candidates.flatMap((c) => (leavesToTell(machine, c.summary) ? (candidateOf(machine, c.value) ?? []) : c));
}

/** Entries behind one that was cut short, and that are too large themselves: with so many of them, the code is no use in parts either. */
const MOST_CUT = 10;

/** The code at the top of a module, when it does anything. Tasks that it starts and does not wait for run side by side: each is one for itself. */
function runModule(machine: Machine, facts: FileFacts): ModuleRun[] {
  const frame = moduleFrame(machine, facts.file);
  const before = machine.cuts;
  noteDecoratorHooks(machine, facts);
  const tasks: (readonly Node[])[] = [];
  for (const step of facts.top) {
    if (!startsTask(step)) runSteps(machine, frame, [step]);
    else tasks.push(collect(frame, () => runSteps(machine, frame, [step])));
  }
  handOver(machine, [...frame.scope.names.values()]);
  return [frame.nodes, ...tasks]
    .filter((nodes) => kindsIn(nodes) !== NO_KINDS)
    .map((nodes) => ({ ref: frame.ref, nodes, isCut: machine.cuts > before }));
}

/** Whether a statement at the top of a module calls a function, on a condition perhaps, and goes on before that is done; or has one made: `const place = handler(…)`. */
function startsTask(step: Step): boolean {
  if (step.kind === 'declare' && step.value?.kind === 'call') return !step.value.waited && step.value.kept === null;
  if (step.kind !== 'if' && !(step.kind === 'expression' && step.expression.kind === 'call')) return false;
  let isAwaited = false;
  visitSteps([step], (e) => {
    isAwaited ||= e.kind === 'await';
  });
  return !isAwaited;
}

function addCandidate(
  machine: Machine,
  value: FunctionValue,
  { ran, idle }: { readonly ran: Candidate[]; readonly idle: Set<string> },
): void {
  const candidate = candidateOf(machine, value);
  if (candidate === null) return;
  if (candidate.summary.lists !== undefined || isActive(candidate)) ran.push(candidate);
  else if (!candidate.isCut) idle.add(functionKey(candidate.file, candidate.fact.start));
}

/** Runs the functions that a framework gives the application, and those that these register in their turn: what they put on it, and whom they give it to, is known then for all others. */
function runPlugIns(machine: Machine): void {
  const isApplication = (given: Value): boolean =>
    given.kind === 'external' &&
    Object.keys(machine.catalog.type(`${given.module}:${given.type}`)?.puts ?? {}).length > 0;
  // A map goes on over what is added while it is gone through.
  for (const [key, given] of machine.handlers) {
    const [file, id] = [key.slice(0, key.lastIndexOf('#')), Number(key.slice(key.lastIndexOf('#') + 1))];
    if (given.some(isApplication))
      candidateOf(machine, closureOf(machine, file, id) ?? { kind: 'function', file, id, self: UNKNOWN, scope: null });
  }
}

/** Whether it does anything that the walk looks at. */
function isActive({ summary }: Candidate): boolean {
  return kindsIn(summary.nodes) !== NO_KINDS;
}

function candidateOf(machine: Machine, given: FunctionValue): Candidate | null {
  // A framework may call what an object has, `{ handler() { … } }`, on something else.
  const isOpen = given.self.kind === 'unknown' || given.self.kind === 'object';
  const value = isOpen
    ? { ...given, self: machine.owners.get(functionKey(given.file, given.id)) ?? given.self }
    : given;
  const fact = machine.program.functionFact(value.file, value.id);
  const home = homeOf(machine, value.file, fact);
  const before = machine.cuts;
  const summary = guarded(
    machine,
    value.file,
    () =>
      runFunction(machine, {
        value,
        args:
          machine.hooks.get(functionKey(value.file, value.id))?.value.preset ??
          givenByName(machine, value.file, fact) ??
          machine.handlers.get(functionKey(value.file, value.id)) ??
          [],
        home,
        isEntry: true,
      }),
    null,
  );
  if (machine.budget <= 0 && !hasKind(kindsIn(summary?.nodes ?? []), 'publish')) noteInVain(machine, value.file);
  if (summary !== null) handOver(machine, [summary.value]);
  return summary === null ? null : { value, file: value.file, fact, summary, isCut: machine.cuts > before };
}

/** The functions of a file, as each class has them. */
function valuesIn(machine: Machine, { file, functions }: FileFacts): readonly FunctionValue[] {
  return functions
    .filter((fact) => fact.hasBody && (fact.parent === null || fact.classId !== null))
    .flatMap((fact) =>
      selvesOf(machine, file, fact).map((self) => ({
        kind: 'function' as const,
        file,
        id: fact.id,
        self,
        scope: null,
      })),
    );
}

/** What the fields of classes hold that a call makes of a function: `place = announced(async (order) => …)`. */
function wrappedIn(machine: Machine, { file, classes }: FileFacts): readonly Value[] {
  return classes.flatMap(({ id, fields }) =>
    fields
      .filter(
        ({ value, isStatic }) =>
          !isStatic && value?.kind === 'call' && value.args.some(({ kind }) => kind === 'function'),
      )
      .map(({ name }) => guarded(machine, file, () => fieldValue(machine, { file, id }, name), UNKNOWN)),
  );
}

/** What `this` may be: an instance of each class that can be made and has the function, by itself or from a base. */
function selvesOf(machine: Machine, file: string, fact: FunctionFact): readonly Value[] {
  const owners = fact.classId === null ? classesWith(machine, file, fact.id) : [];
  if (fact.classId === null)
    return owners.length === 0
      ? [machine.owners.get(functionKey(file, fact.id)) ?? UNKNOWN]
      : owners.map((cls) => instanceOf(cls));
  const ref = { file, id: fact.classId };
  if (fact.isStatic) return [{ kind: 'class', ref }];
  const isOverridden = (cls: ClassRef): boolean => {
    const method = fact.name === null ? null : methodOf(machine, cls, fact.name);
    return method !== null && (method.file !== file || method.id !== fact.id);
  };
  const classes = machine.program.concreteClasses({ kind: 'class', ...ref }).filter((cls) => !isOverridden(cls));
  return (classes.length > 0 ? classes : [ref]).map((cls) => instanceOf(cls));
}

/** Who calls a function that nothing in the project calls, by its decorators and those of its class. */
function entryOf(machine: Machine, file: string, fact: FunctionFact): Entry {
  const find = (decorators: FunctionFact['decorators'], isClass: boolean): Entry | null => {
    for (const decorator of decorators) {
      const symbol = machine.program.lookup(file, decorator.name);
      const matcher = symbol?.kind === 'external' ? machine.catalog.entry(symbolKey(symbol)) : undefined;
      if (matcher !== undefined && (!isClass || matcher.method === fact.name)) return matcher.entry;
    }
    return null;
  };
  const ofClass = fact.classId === null ? [] : machine.program.classFact({ file, id: fact.classId }).decorators;
  return (
    find(fact.decorators, false) ??
    find(ofClass, true) ??
    (isSubscriber(machine, { file, id: fact.id }) ? 'subscriber' : 'unknown')
  );
}
