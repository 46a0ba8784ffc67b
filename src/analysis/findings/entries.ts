import type { Entry, FunctionRef } from '../../core/finding.js';
import { oncePerObject } from '../../core/memo.js';
import { phaseCounter, type OnProgress } from '../../core/progress.js';
import type { FileFacts, FunctionFact, Step } from '../../ir/facts.js';
import { expressionsBelow } from '../../ir/visit.js';
import { hasKind, kindsIn, NO_KINDS, type DoubtEffect, type Node, type PublishEffect } from '../domain/effects.js';
import { isStale, nextEntry } from '../domain/lists.js';
import type { Occurrence } from '../domain/occurrences.js';
import { UNKNOWN, type FunctionValue, type Value } from '../domain/values.js';
import { LOOKUP_FUNCTION } from '../heuristics/bookkeeping.js';
import { guarded } from '../interpreter/budget.js';
import { closureOf, handOver } from '../interpreter/closures.js';
import { instanceOf } from '../interpreter/instances.js';
import { fieldValue, methodOf } from '../interpreter/members.js';
import { moduleFrame } from '../interpreter/modules.js';
import { classesUsingAsMethod } from '../interpreter/prototypes.js';
import { registersRoutes } from '../interpreter/registrations.js';
import { functionRef, homeOf, type InterpreterState, type Summary } from '../interpreter/state.js';
import { collect, runSteps } from '../interpreter/steps.js';
import { summarizeFunction } from '../interpreter/summaries.js';
import { addsToDeferredList, findDeferredPublishers, withLateSend } from '../models/bus/deferred-publishes.js';
import { outboxesOf } from '../models/bus/relays.js';
import { busState } from '../models/bus/state.js';
import { isSubscriber } from '../models/bus/subscribed.js';
import { resolveInjectedArguments } from '../models/injection/injection.js';
import { outboxEventsOf } from '../models/libraries/outbox-events.js';
import { followRoutes } from '../models/middleware/behind-routes.js';
import { hookCompletions } from '../models/middleware/completed-jobs.js';
import { pairsThroughFramework } from '../models/middleware/framework-calls.js';
import { followHooks } from '../models/middleware/hooked-handlers.js';
import { middlewareState } from '../models/middleware/middlewares.js';
import { recordWrites, type SeenWrites } from '../models/orm/firing-writes.js';
import { noteDecoratorHooks } from '../models/orm/hook-registrations.js';
import { findHook, ormHooks, withHookedWrite } from '../models/orm/hooks.js';
import { withPossibleFlush } from '../models/orm/unit-of-work.js';
import type { Around } from '../paths/around.js';
import { condenser, mayPublish } from '../paths/condense.js';
import { followingHandlersOnce } from '../paths/known-handlers.js';
import { followingLookupsOnce } from '../paths/lookups.js';
import { passingOn } from '../paths/passing-on.js';
import type { Walk } from '../paths/walk-result.js';
import { walk } from '../paths/walk.js';
import { functionKey, spanKey } from '../symbols/keys.js';
import { symbolKey, type ClassRef } from '../symbols/program.js';
import { storedBy } from './actions.js';
import { dispatchedInside } from './command-transactions.js';
import { deliveryOf } from './delivery.js';
import { isNearLoss, type EntryWalk, type FindingGroups } from './findings.js';
import { begunElsewhere } from './open-transactions.js';
import { privateEmitters } from './private-emitters.js';
import { markerOf, publishesUnreached } from './reached.js';
import { findStarts, findStartUpRule } from './start-up.js';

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
export function runEntries(state: InterpreterState, groups: FindingGroups, onProgress?: OnProgress): EntryWalk[] {
  const { modules, candidates, idle } = runFunctions(state, onProgress);
  state.model.conclude(state);
  const framed = oncePerObject(({ value, summary }: Candidate) => state.model.entry(state, value, summary.nodes));
  const roots = candidates.filter(
    (c) =>
      !state.called.has(functionKey(c.file, c.fact.id)) ||
      ormHooks(state).has(functionKey(c.file, c.fact.id)) ||
      framed(c)?.isAlways === true,
  );
  const around = aroundOf(state, candidates);
  const [starts, isPrivate] = [findStarts(state), privateEmitters(state)];
  const begun = begunElsewhere(
    state,
    candidates.map(({ file, fact, summary }) => ({ file, fact, nodes: summary.nodes })),
  );
  const inDispatch = dispatchedInside(state, [
    ...modules.map(({ nodes }) => nodes),
    ...roots.map(({ summary }) => summary.nodes),
  ]);
  const seenWrites: SeenWrites = new Map();
  /** Functions behind entries, and those of them whose entry was followed to its end. */
  const [reached, followed, withEffects] = [new Set<string>(), new Set<string>(), new Set<string>()];
  const [markReached, markFollowed] = [markerOf(reached, withEffects), markerOf(followed)];
  const markUnfollowed = markerOf(state.unfollowed);
  const note = (file: string, nodes: readonly Node[], isCut: boolean): void =>
    guarded(
      state,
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
    const hiddenBy = new Map(rest.hiddenBy);
    const pairs = all.filter((pair) => {
      const rule = findStartUpRule({ starts, disabled: state.disabledHeuristics }, { ref, entry }, pair);
      if (rule !== undefined) hiddenBy.set(pair.publish, rule);
      return rule === undefined && (!isShared || isNearLoss(pair));
    });
    const paired = pairs.length === all.length ? rest.paired : new Set(pairs.map(({ publish }) => publish));
    const walkedEntry: EntryWalk = {
      ref,
      entry,
      walk: { ...rest, paired, hiddenBy },
      atStart: new Set([...rest.paired].filter((publish) => !paired.has(publish))),
      isCut: isCut || rest.isCut,
    };
    groups.add(walkedEntry, pairs.map(withLateSend));
    if (isShared) return true;
    walked.push(walkedEntry);
    if (rest.isCut) markUnfollowed(nodes);
    return rest.isCut && walkEntry(ref, entry, nodes, { isShared: true });
  };
  for (const { ref, nodes, isCut } of modules) {
    const isShort = guarded(state, ref, () => walkEntry(ref, 'unknown', nodes, { isCut }), true);
    note(ref.file, nodes, isCut || isShort);
  }
  const follow = (candidate: Candidate): boolean => {
    const { file, fact, summary } = candidate;
    // The hooks of JavaScript's ORMs learn their transactions from the writes that are walked. Elsewhere only a publish needs a walk.
    if (!state.isJavaScript && !mayPublish(summary.nodes, around.isInDoubt)) {
      note(file, summary.nodes, candidate.isCut);
      return candidate.isCut;
    }
    const isShort = guarded(
      state,
      functionRef(state, file, fact),
      () =>
        walkEntry(
          functionRef(state, file, fact),
          framed(candidate)?.entry ?? entryOf(state, file, fact),
          framed(candidate)?.nodes ??
            inDispatch(
              file,
              fact,
              withPossibleFlush(state, withHookedWrite(state, { file, fact, nodes: summary.nodes }, seenWrites)),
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
    if (!isCut) state.cut.delete(functionKey(candidate.file, candidate.fact.start));
    return isCut;
  };
  const isRoot = new Set(roots);
  // A hook takes its transaction from the writes that fire it, so hooks are walked after the other entries.
  const hooks = new Set(
    roots.filter(({ file, fact }) => guarded(state, file, () => findHook(state, file, fact), null) !== null),
  );
  const count = phaseCounter(onProgress, 'paths', () => roots.length - hooks.size);
  for (const root of roots.filter((each) => !hooks.has(each))) {
    count(root.file);
    follow(root);
  }
  areHooksReached = true;
  hooks.forEach(follow);
  // Events of the types that no caller is seen to give come from elsewhere.
  for (const c of candidates)
    if (state.choosers.has(functionRef(state, c.file, c.fact)) && publishesUnreached(c.summary.nodes, reached))
      follow(c);
  /** For each service, how many of the entries below were cut short as well. */
  const cutAgain = new Map<string, number>();
  const followWithinLimit = (c: Candidate, isNeeded: (c: Candidate) => boolean): void => {
    const service = state.serviceOf(c.file);
    const count = cutAgain.get(service) ?? 0;
    if (count < MOST_CUT && !isRoot.has(c) && isNeeded(c) && follow(c)) cutAgain.set(service, count + 1);
  };
  const followRest = (seen: ReadonlySet<string>): void => {
    for (const c of candidates)
      followWithinLimit(c, ({ file, fact }) => !seen.has(spanKey(functionRef(state, file, fact).span)));
  };
  // Functions that only call each other have no entry among them: each is one.
  followRest(new Set(reached));
  // What lies behind an entry that was not followed to its end is followed by itself, as long as that helps.
  followRest(followed);
  // Callers that pass unknown arguments see only unresolved calls, where the declared types show a publish.
  const hasHiddenPublish = ({ file, fact, summary }: Candidate): boolean =>
    !withEffects.has(spanKey(functionRef(state, file, fact).span)) && publishesUnreached(summary.nodes, reached);
  for (const c of candidates) followWithinLimit(c, hasHiddenPublish);
  addMiddlewares(state, groups, (ref, nodes) =>
    withoutPrivate(walk(nodes, { begun: begun(ref), isShared: false }, around), (publish) => isPrivate(publish, ref)),
  );
  for (const key of idle) state.cut.delete(key);
  return walked;
}

/** Runs the top of every module, and every function by itself. `candidates`: those that do something. */
function runFunctions(
  state: InterpreterState,
  onProgress?: OnProgress,
): {
  readonly modules: readonly ModuleRun[];
  readonly candidates: readonly Candidate[];
  readonly idle: ReadonlySet<string>;
} {
  const ran: Candidate[] = [];
  /** Functions that do nothing to speak of, all that they call included. */
  const idle = new Set<string>();
  const all = { ran, idle };
  const files = [...state.program.files.values()];
  const countModule = phaseCounter(onProgress, 'modules', () => files.length);
  const countFile = phaseCounter(onProgress, 'functions', () => files.length);
  const countCallback = phaseCounter(onProgress, 'callbacks', () => state.handedOver.size);
  const modules = files.flatMap((facts) => {
    countModule(facts.file);
    return guarded(state, facts.file, () => runModule(state, facts), []);
  });
  runPlugIns(state);
  // What the handlers of requests are given is known before they are run.
  for (const facts of state.isJavaScript ? files : [])
    for (const value of valuesIn(state, facts))
      if (registersRoutes(state.program.functionFact(value.file, value.id))) candidateOf(state, value);
  for (const facts of files) {
    countFile(facts.file);
    for (const value of valuesIn(state, facts)) addCandidate(state, value, all);
  }
  for (const { value } of busState(state).subscribers.values()) addCandidate(state, value, all);
  for (const { value } of ormHooks(state).values()) if (value.scope !== null) addCandidate(state, value, all);
  for (const facts of files) handOver(state, wrappedIn(state, facts));
  // Running one may hand over more.
  for (const value of state.handedOver.values()) {
    countCallback(value.file);
    if (!isSeenWhole(state, value) && !isSubscriber(state, value)) addCandidate(state, value, all);
  }
  for (const value of state.notRun.values())
    if (value !== null && !state.called.has(functionKey(value.file, value.id))) addCandidate(state, value, all);
  nextEntry(state.lists);
  // What one takes out of a list, those that were run after it may have put there.
  const candidates = withToldLater(
    state,
    ran.flatMap((c) => (isStale(c.summary.lists) ? (candidateOf(state, c.value) ?? []) : c)),
  ).filter(isActive);
  return { modules, candidates, idle };
}

/** Whether those that call a closure show all that it does. */
function isSeenWhole(state: InterpreterState, { file, id }: FunctionValue): boolean {
  return (
    state.called.has(functionKey(file, id)) &&
    !state.choosers.has(functionRef(state, file, state.program.functionFact(file, id)))
  );
}

function aroundOf(state: InterpreterState, candidates: readonly Candidate[]): Around {
  const runsOf = Map.groupBy(candidates, ({ fact }) => fact);
  const isInDoubt = oncePerObject(
    ({ leftOut, may }: DoubtEffect) =>
      leftOut?.some((fact) => runsOf.get(fact)?.some(({ summary }) => hasKind(kindsIn(summary.nodes), may))) ?? true,
  );
  const deliver = deliveryOf(state);
  return {
    deliver,
    hasOutboxEvents: outboxEventsOf(state).size > 0,
    isInDoubt,
    bodyToFollow: state.isJavaScript
      ? followingHandlersOnce()
      : state.disabledHeuristics.has(LOOKUP_FUNCTION.id)
        ? ({ body }) => body
        : followingLookupsOnce(),
    condensed: condenser(isInDoubt),
    passesOn: passingOn(deliver),
    storedBy: storedBy(state),
    ...outboxesOf(state),
  };
}

/** Adds what middlewares and hooks publish for handlers. All else that either does, its own walk has told. */
function addMiddlewares(
  state: InterpreterState,
  groups: FindingGroups,
  walkOf: (ref: FunctionRef, nodes: readonly Node[]) => Walk,
): void {
  hookCompletions(state);
  for (const {
    value: { file, id },
    nodes,
  } of [...followRoutes(state), ...followHooks(state)]) {
    const fact = state.program.functionFact(file, id);
    const ref = functionRef(state, file, fact);
    guarded(
      state,
      ref,
      () => {
        const { pairs, ...rest } = walkOf(ref, nodes);
        groups.add(
          { ref, entry: entryOf(state, file, fact), walk: rest, atStart: new Set() },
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
        privateEvents: [...own],
        publishes: found.publishes.filter(isHeard),
        paired: new Set([...found.paired].filter(isHeard)),
        pairs: found.pairs.filter(({ publish }) => isHeard(publish)),
      };
}

/** Runs those again that leave something to be told later, now that it is known who does. */
function withToldLater(state: InterpreterState, candidates: readonly Candidate[]): readonly Candidate[] {
  busState(state).deferredPublishers = findDeferredPublishers(state, candidates, {
    isTimed: ({ file, id }) => entryOf(state, file, state.program.functionFact(file, id)) === 'cron',
    isAtEnd: (value) => state.model.runsAtEnd(state, value) ?? isMiddleware(state, value),
  });
  if (busState(state).deferredPublishers.size === 0) return candidates;
  for (const summaries of [state.summaries, ...[...state.accounts.values()].map(({ givenUp }) => givenUp)])
    for (const [key, summary] of summaries) if (addsToDeferredList(state, summary)) summaries.delete(key);
  return candidates.flatMap((c) => (addsToDeferredList(state, c.summary) ? (candidateOf(state, c.value) ?? []) : c));
}

/** Entries behind one that was cut short, and that are too large themselves: with so many of them, the code is no use in parts either. */
const MOST_CUT = 10;

/** The code at the top of a module, when it does anything. Tasks that it starts and does not wait for run side by side: each is one for itself. */
function runModule(state: InterpreterState, facts: FileFacts): ModuleRun[] {
  const frame = moduleFrame(state, facts.file);
  const before = state.cuts;
  noteDecoratorHooks(state, facts);
  const tasks: (readonly Node[])[] = [];
  for (const step of facts.top) {
    if (!startsTask(step)) runSteps(state, frame, [step]);
    else tasks.push(collect(frame, () => runSteps(state, frame, [step])));
  }
  handOver(state, [...frame.scope.names.values()]);
  return [frame.nodes, ...tasks]
    .filter((nodes) => kindsIn(nodes) !== NO_KINDS)
    .map((nodes) => ({ ref: frame.ref, nodes, isCut: state.cuts > before }));
}

/** Whether a statement at the top of a module calls a function, on a condition perhaps, and goes on before that is done; or has one made: `const place = handler(…)`. */
function startsTask(step: Step): boolean {
  if (step.kind === 'declare' && step.value?.kind === 'call') return !step.value.waited && step.value.kept === null;
  if (step.kind !== 'if' && !(step.kind === 'expression' && step.expression.kind === 'call')) return false;
  return !expressionsBelow([step]).some((e) => e.kind === 'await');
}

function addCandidate(
  state: InterpreterState,
  value: FunctionValue,
  { ran, idle }: { readonly ran: Candidate[]; readonly idle: Set<string> },
): void {
  const candidate = candidateOf(state, value);
  if (candidate === null) return;
  if (candidate.summary.lists !== undefined || isActive(candidate)) ran.push(candidate);
  else if (!candidate.isCut) idle.add(functionKey(candidate.file, candidate.fact.start));
}

/** Runs the functions that a framework gives the application, and those that these register in their turn: what they put on it, and whom they give it to, is known then for all others. */
function runPlugIns(state: InterpreterState): void {
  const isApplication = (given: Value): boolean =>
    given.kind === 'external' &&
    Object.keys(state.catalog.type(`${given.module}:${given.type}`)?.puts ?? {}).length > 0;
  // A map goes on over what is added while it is gone through.
  for (const [key, given] of state.handlers) {
    const [file, id] = [key.slice(0, key.lastIndexOf('#')), Number(key.slice(key.lastIndexOf('#') + 1))];
    if (given.some(isApplication))
      candidateOf(state, closureOf(state, file, id) ?? { kind: 'function', file, id, self: UNKNOWN, scope: null });
  }
}

/** Whether it does anything that the walk looks at. */
function isActive({ summary }: Candidate): boolean {
  return kindsIn(summary.nodes) !== NO_KINDS;
}

function candidateOf(state: InterpreterState, given: FunctionValue): Candidate | null {
  // A framework may call what an object has, `{ handler() { … } }`, on something else.
  const isOpen = given.self.kind === 'unknown' || given.self.kind === 'object';
  const value = isOpen ? { ...given, self: state.owners.get(functionKey(given.file, given.id)) ?? given.self } : given;
  const fact = state.program.functionFact(value.file, value.id);
  const home = homeOf(state, value.file, fact);
  const before = state.cuts;
  const key = functionKey(value.file, value.id);
  const run = (): Summary => {
    const args =
      ormHooks(state).get(key)?.value.preset ??
      resolveInjectedArguments(state, value.file, fact) ??
      state.handlers.get(key) ??
      [];
    return summarizeFunction(state, { value, args, home, isEntry: true });
  };
  const summary = guarded(state, value.file, run, null);
  if (state.budget <= 0 && !hasKind(kindsIn(summary?.nodes ?? []), 'publish')) state.account.exhausted += 1;
  if (summary !== null) handOver(state, [summary.value]);
  return summary === null ? null : { value, file: value.file, fact, summary, isCut: state.cuts > before };
}

/** The functions of a file, as each class has them. */
function valuesIn(state: InterpreterState, { file, functions }: FileFacts): readonly FunctionValue[] {
  if (state.isScopeRuntime(file)) return [];
  return functions
    .filter(
      (fact) => fact.hasBody && (fact.parent === null || fact.classId !== null) && state.slice?.has(fact) !== false,
    )
    .flatMap((fact) =>
      selvesOf(state, file, fact).map((self) => ({
        kind: 'function' as const,
        file,
        id: fact.id,
        self,
        scope: null,
      })),
    );
}

/** What the fields of classes hold that a call makes of a function: `place = announced(async (order) => …)`. */
function wrappedIn(state: InterpreterState, { file, classes }: FileFacts): readonly Value[] {
  return classes.flatMap(({ id, fields }) =>
    fields
      .filter(
        ({ value, isStatic }) =>
          !isStatic && value?.kind === 'call' && value.args.some(({ kind }) => kind === 'function'),
      )
      .map(({ name }) => guarded(state, file, () => fieldValue(state, { file, id }, name), UNKNOWN)),
  );
}

const MOST_SUBCLASSES = 50;

/** What `this` may be: an instance of each class that can be made and has the function, by itself or from a base. */
function selvesOf(state: InterpreterState, file: string, fact: FunctionFact): readonly Value[] {
  const owners = fact.classId === null ? classesUsingAsMethod(state, file, fact.id) : [];
  if (fact.classId === null)
    return owners.length === 0
      ? [state.owners.get(functionKey(file, fact.id)) ?? UNKNOWN]
      : owners.map((cls) => instanceOf(cls));
  const ref = { file, id: fact.classId };
  if (fact.isStatic) return [{ kind: 'class', ref }];
  const isOverridden = (cls: ClassRef): boolean => {
    const method = fact.name === null ? null : methodOf(state, cls, fact.name);
    return method !== null && (method.file !== file || method.id !== fact.id);
  };
  const classes = state.program.concreteClasses({ kind: 'class', ...ref }).filter((cls) => !isOverridden(cls));
  // A base controller's helpers would run once more for each of hundreds of subclasses, whose own methods call them anyway.
  // Only a console command's `execute` is protected and called by the framework.
  const selves =
    fact.isHidden === true && fact.name !== 'execute' && classes.length > MOST_SUBCLASSES
      ? classes.slice(0, 1)
      : classes;
  return (selves.length > 0 ? selves : [ref]).map((cls) => instanceOf(cls));
}

/** Who calls a function that nothing in the project calls, by its decorators and those of its class. */
function entryOf(state: InterpreterState, file: string, fact: FunctionFact): Entry {
  const find = (decorators: FunctionFact['decorators'], isClass: boolean): Entry | null => {
    for (const decorator of decorators) {
      const symbol = state.program.lookup(file, decorator.name);
      const matcher = symbol?.kind === 'external' ? state.catalog.entry(symbolKey(symbol)) : undefined;
      if (matcher !== undefined && (!isClass || matcher.method === fact.name)) return matcher.entry;
    }
    return null;
  };
  const ofClass = fact.classId === null ? [] : state.program.classFact({ file, id: fact.classId }).decorators;
  return (
    find(fact.decorators, false) ??
    find(ofClass, true) ??
    (isSubscriber(state, { file, id: fact.id }) ? 'subscriber' : isRoute(state, file, fact) ? 'http' : 'unknown')
  );
}

/** Whether a framework runs the function around each handler: a middleware or a hook. */
function isMiddleware(state: InterpreterState, { file, id }: FunctionValue): boolean {
  for (const { value } of middlewareState(state).used.values()) if (value.file === file && value.id === id) return true;
  return false;
}

/** Whether a router was given the function: `router.post('/orders', place)`. */
function isRoute(state: InterpreterState, file: string, fact: FunctionFact): boolean {
  for (const { value } of middlewareState(state).routes.values())
    if (value.file === file && value.id === fact.id) return true;
  return false;
}
