import type { ArgumentPath } from '../../adapters/adapter.js';
import type { Subscriber } from '../../core/finding.js';
import { hasIgnoreComment } from '../../core/ignore-comment.js';
import { ANY_JOB, type JobNames } from '../../core/jobs.js';
import { isWithin, type Place, type Span } from '../../core/place.js';
import type { DecoratorFact, FunctionFact } from '../../ir/facts.js';
import type { AnswerUse, Frontend, Signal } from '../../ir/frontend.js';
import type { Workspace } from '../../workspace/workspace.js';
import { childrenOf, hasKind, kindsIn, NO_KINDS, type CallNode, type Emitter, type Node } from '../domain/effects.js';
import { givenTo, UNKNOWN, type FunctionValue, type Value } from '../domain/values.js';
import { guarded } from '../interpreter/budget.js';
import { evaluate } from '../interpreter/evaluate.js';
import { instanceOf } from '../interpreter/instances.js';
import { memberValue } from '../interpreter/members.js';
import { moduleFrame } from '../interpreter/modules.js';
import { functionRef, homeOf, lineAt, type InterpreterState, type Summary } from '../interpreter/state.js';
import { summarizeFunction } from '../interpreter/summaries.js';
import { classNamesIn } from '../models/bus/event-classes.js';
import { forwardedBy } from '../models/bus/forwarded.js';
import { findDecoratedJobs } from '../models/bus/job-names.js';
import { busState } from '../models/bus/state.js';
import { listUnreadSites, NO_FUNCTION, noteSite, type SubscriptionSite } from '../models/bus/subscription-sites.js';
import { scopeCallsOf, type ScopeCalls } from '../models/libraries/scope-calls.js';
import { noteDecoratedCompletions } from '../models/middleware/completed-jobs.js';
import type { Deliver } from '../paths/around.js';
import { spanOf } from '../symbols/keys.js';
import { symbolKey, type ClassRef } from '../symbols/program.js';
import { findUnguardedWrites } from './inbox-coverage.js';
import type { JoinsAtPool } from './joined-pools.js';
import { findScopedWrites } from './inbox-scopes.js';
import { findInboxJobs, findJobBranches } from './job-branches.js';
import { visitSteps } from '../../ir/visit.js';

/** A function that a bus calls with a message. */
export interface Listener extends JobNames {
  readonly value: FunctionValue;
  readonly fact: FunctionFact;
  readonly name: string;
  readonly bus: string;
  readonly destination: string | null;
  readonly emitter: Emitter;
  readonly isLoop?: boolean;
  readonly sandbox?: string | undefined;
}

/** Functions that a bus calls with a message: by decorator, or as a callback. */
export function listenersOf(state: InterpreterState): Listener[] {
  const decorated = [...state.program.files.values()].flatMap(({ file, functions, classes }) => [
    ...functions.flatMap((fact) => fact.decorators.flatMap((decorator) => byDecorator(state, file, fact, decorator))),
    ...classes.flatMap(({ methods, decorators }) =>
      decorators.flatMap((decorator) =>
        methods.flatMap(({ name, id }) =>
          byDecorator(state, file, state.program.functionFact(file, id), decorator, name),
        ),
      ),
    ),
  ]);
  const callbacks = [...busState(state).subscribers.values()].map(
    ({ value, bus, destination: named, source, emitter, jobs, sandbox, isLoop = false }): Listener => {
      const destination = named ?? (source === undefined ? null : busState(state).sources.get(source)) ?? null;
      return { ...namedFunction(state, value), bus, destination, emitter, jobs, sandbox, isLoop };
    },
  );
  return [...decorated, ...callbacks];
}

function namedFunction(state: InterpreterState, value: FunctionValue): Pick<Listener, 'value' | 'fact' | 'name'> {
  const fact = state.program.functionFact(value.file, value.id);
  const { name } = (fact.name === null ? homeOf : functionRef)(state, value.file, fact);
  return { value, fact, name };
}

interface Surroundings {
  readonly joinsAtPool: JoinsAtPool;
  readonly deliver: Deliver;
  readonly frontend: Pick<Frontend, 'findAnswerUse'>;
  readonly workspace: Pick<Workspace, 'read'>;
}

/** Those whom messages reach from outside of the process, in the order of the files: they need an inbox. */
export function subscribersOf(state: InterpreterState, surroundings: Surroundings): Subscriber[] {
  const listeners = [...listenersOf(state), ...findInheritedListeners(state)].filter(
    ({ bus }) => !state.catalog.isInProcess(bus),
  );
  const wrappers = new Set(
    listeners.filter(({ value }) => forwardedBy(state, value).length > 0).map(({ fact }) => fact),
  );
  const read = listeners.flatMap((listener) => {
    const taken = findTakenJobs(listener, listeners);
    const own = { ...toSubscriber(state, listener, surroundings), ...taken };
    const workers = forwardedBy(state, listener.value).map(({ value, call }) => ({
      ...toSubscriber(state, { ...listener, ...namedFunction(state, value), isLoop: false }, surroundings),
      ...taken,
      via: call,
    }));
    const writes = workers.some((each) => each.writes);
    // A wrapper that asks the inbox for all, or does work of its own, is the subscriber.
    const asksItself =
      (own.inbox || own.unguardedWrites !== undefined) &&
      !workers.some((each) => each.inbox || each.unguardedWrites !== undefined);
    if (!wrappers.has(listener.fact) || asksItself || (own.writes && !writes)) return own;
    const { span, bus, destination } = own;
    noteSite(state, { span, bus, destination, unread: workers.length === 0 ? NO_FUNCTION : null });
    return workers;
  });
  const unread = listUnreadSites(state)
    .filter(({ span }) => !state.isGenerated(span.file))
    // A loop over a subscription needs no callback.
    .filter(
      ({ span, bus }) => !read.some((each) => each.isLoop === true && each.bus === bus && isWithin(span, each.span)),
    )
    .map((site) => toUnreadSubscriber(state, site, surroundings));
  return [...read, ...unread].sort((a, b) => (a.file < b.file ? -1 : a.file > b.file ? 1 : a.line - b.line));
}

function withoutOtherInboxes(state: InterpreterState, own: Span): ScopeCalls {
  const others = listenersOf(state)
    .map(({ value, fact }) => spanOf(value.file, fact))
    .filter((other) => !isWithin(own, other));
  const keep = (inboxes: ReadonlyMap<string, Span>): Map<string, Span> =>
    new Map([...inboxes].filter(([, inbox]) => !others.some((other) => isWithin(inbox, other))));
  const calls = scopeCallsOf(state);
  return { ...calls, claims: keep(calls.claims), inboxes: keep(calls.inboxes) };
}

function toUnreadSubscriber(
  state: InterpreterState,
  { span, bus, destination, unread }: SubscriptionSite,
  { workspace }: Surroundings,
): Subscriber {
  const { file } = span;
  const line = lineAt(state, file, span.start);
  const idempotent = readIdempotentReason(workspace.read(file)?.split('\n')[line - 2] ?? '');
  return {
    file,
    line,
    bus,
    destination,
    name: '(unread)',
    inbox: false,
    unread: unread ?? NO_FUNCTION,
    ...(idempotent === undefined ? {} : { idempotent }),
    writes: false,
    span,
  };
}

function readIdempotentReason(text: string): string | undefined {
  return /(?:\/\/|\/\*)\s*outboxify-idempotent:[ \t]*(\S.*?)\s*(?:\*\/|$)/m.exec(text)?.[1];
}

/** Finds the method of each decorated class that does not declare it, such as a `@Processor` with a base class. */
function findInheritedListeners(state: InterpreterState): readonly Listener[] {
  return [...state.program.files.values()].flatMap(({ file, classes }) =>
    classes.flatMap(({ id, decorators }) => decorators.flatMap((each) => byInheritance(state, { file, id }, each))),
  );
}

function byInheritance(state: InterpreterState, ref: ClassRef, decorator: DecoratorFact): readonly Listener[] {
  const symbol = state.program.lookup(ref.file, decorator.name);
  const matcher = symbol?.kind === 'external' ? state.catalog.subscriberDecorator(symbolKey(symbol)) : undefined;
  if (matcher?.method === undefined || state.catalog.isInProcess(matcher.bus)) return [];
  if (state.program.classFact(ref).methods.some(({ name }) => name === matcher.method)) return [];
  const args = decorator.args.map((arg) => evaluate(state, moduleFrame(state, ref.file), arg));
  const source = { bus: matcher.bus, destination: firstText(args, matcher.destination) };
  const value = memberValue(state, moduleFrame(state, ref.file), instanceOf(ref), matcher.method);
  if (value.kind !== 'function') {
    const unread = `Its class has no method '${matcher.method}' in this project.`;
    noteSite(state, { ...source, span: spanOf(ref.file, decorator), unread });
    return [];
  }
  return [{ ...namedFunction(state, value), ...source, emitter: [] }];
}

/** The processor for `*` gets the jobs that no other takes. Only those of its own class are sure to run in its process. */
function findTakenJobs(
  { jobs, fact, value, destination }: Listener,
  all: readonly Listener[],
): Pick<Subscriber, 'jobs' | 'exceptJobs'> {
  if (jobs === undefined) return {};
  if (!jobs.includes(ANY_JOB)) return { jobs };
  const exceptJobs = all
    .filter((other) => other.value.file === value.file && other.fact.classId === fact.classId)
    .filter((other) => other.fact !== fact && other.destination === destination && other.fact.decorators.length > 0)
    .flatMap((other) => (other.jobs?.length === 1 ? other.jobs : []));
  return exceptJobs.length === 0 ? {} : { exceptJobs };
}

/** What a listener does with a message. */
export function runListener(state: InterpreterState, { value, fact }: Listener): Summary | null {
  const home = homeOf(state, value.file, fact);
  return guarded(
    state,
    value.file,
    () => summarizeFunction(state, { value, args: givenTo(value, []), home, isEntry: true }),
    null,
  );
}

/** `method`: the decorator stands on the class, and this is a method of it. */
function byDecorator(
  state: InterpreterState,
  file: string,
  fact: FunctionFact,
  decorator: DecoratorFact,
  method?: string,
): Listener[] {
  const symbol = state.program.lookup(file, decorator.name);
  const matcher = symbol?.kind === 'external' ? state.catalog.subscriberDecorator(symbolKey(symbol)) : undefined;
  if (matcher === undefined || fact.classId === null || matcher.method !== method) return [];
  const source = matcher.within === undefined ? decorator : decoratorOfClass(state, file, fact.classId, matcher.within);
  const args = (source?.args ?? []).map((arg) => evaluate(state, moduleFrame(state, file), arg));
  const self = instanceOf({ file, id: fact.classId });
  const destinations = [
    firstText(args, matcher.destination),
    ...args.flatMap((arg) => classNamesIn(state, arg)),
  ].filter((name) => name !== null);
  const listener = {
    value: { kind: 'function' as const, file, id: fact.id, self, scope: null },
    fact,
    bus: matcher.bus,
    emitter: [],
    name: functionRef(state, file, fact).name,
    ...(matcher.namesJobs === true
      ? findDecoratedJobs(decorator.args[0], (arg) => evaluate(state, moduleFrame(state, file), arg))
      : {}),
  };
  if (matcher.completed !== undefined) noteDecoratedCompletions(state, listener.value, matcher.completed);
  return (destinations.length > 0 ? destinations : [null]).map((destination) => ({ ...listener, destination }));
}

function decoratorOfClass(state: InterpreterState, file: string, id: number, name: string): DecoratorFact | undefined {
  return state.program.classFact({ file, id }).decorators.find((decorator) => {
    const symbol = state.program.lookup(file, decorator.name);
    return symbol?.kind === 'external' && symbolKey(symbol) === name;
  });
}

function firstText(args: readonly Value[], paths: readonly ArgumentPath[]): string | null {
  for (const path of paths) {
    const value = typeof path === 'number' ? args[path] : fieldOf(args[path.argument], path.property);
    if (value?.kind === 'string' && value.value !== '') return value.value;
  }
  return null;
}

function fieldOf(value: Value | undefined, name: string): Value {
  return value?.kind === 'object' ? (value.fields.get(name) ?? UNKNOWN) : UNKNOWN;
}

function toSubscriber(
  state: InterpreterState,
  listener: Listener,
  { deliver, workspace, frontend, joinsAtPool }: Surroundings,
): Subscriber {
  const { value, fact, bus, destination, name } = listener;
  const summary = runListener(state, listener);
  const kinds = summary === null ? NO_KINDS : kindsIn(summary.nodes);
  const findUse = (call: Span, signal: Signal): AnswerUse =>
    frontend.findAnswerUse(workspace.read(call.file) ?? '', call, signal);
  const span = spanOf(value.file, fact);
  const scoped = findScopedWrites(span, summary?.nodes ?? [], scopeCallsOf(state), { deliver, joinsAtPool });
  const hasGuard = summary !== null && hasKind(kinds, 'guard');
  const isFlushed = state.model.entry(state, value, [])?.isFlushed === true;
  const isInline = state.isJavaScript && (fact.name === null || listener.isLoop === true);
  const asksWithoutOthers = (): boolean =>
    findScopedWrites(span, summary?.nodes ?? [], withoutOtherInboxes(state, span), { deliver, joinsAtPool }).hasInbox;
  // The inbox of another subscriber that it calls was never meant to guard its own writes.
  const asksInbox = hasGuard || (scoped.hasInbox && (scoped.unguarded.length === 0 || asksWithoutOthers()));
  const text = workspace.read(span.file)?.slice(span.start, span.end) ?? '';
  const idempotent = readIdempotentReason(text);
  const isReported = ({ file, line }: Place): boolean =>
    !hasIgnoreComment(workspace.read(file), line, 'write-outside-inbox');
  const branches = bus === 'bullmq' ? findJobBranches(state, value) : [];
  const inboxJobs = findInboxJobs(scoped.hasInbox ? branches : [], (branch) => {
    const others = branches.filter((each) => each !== branch).map((each) => each.span);
    const own = findScopedWrites(
      branch.span,
      summary?.nodes ?? [],
      scopeCallsOf(state),
      { deliver, joinsAtPool },
      others,
    );
    return own.hasInbox && !own.unguarded.some(({ span: { file }, line }) => isReported({ file, line }));
  });
  const unguardedWrites = (
    hasGuard ? findUnguardedWrites(summary.nodes, { deliver, findUse }) : asksInbox ? scoped.unguarded : []
  )
    .map(({ span: { file }, line }) => ({ file, line }))
    .filter(isReported);
  return {
    file: value.file,
    line: lineAt(state, value.file, fact.start),
    bus,
    destination,
    name,
    inbox: asksInbox && unguardedWrites.length === 0 && inboxJobs === null,
    ...(inboxJobs === null || inboxJobs.length === 0 ? {} : { inboxJobs }),
    ...(branches.length === 0 ? {} : { branches }),
    ...(listener.sandbox === undefined ? {} : { sandbox: listener.sandbox }),
    ...(unguardedWrites.length === 0 || inboxJobs !== null ? {} : { unguardedWrites }),
    ...(idempotent === undefined ? {} : { idempotent }),
    ...(state.isJavaScript ? forwardingOf(listener, summary?.nodes ?? []) : {}),
    ...(listener.isLoop === true ? { isLoop: true } : {}),
    ...(isInline && /^[\w$.]+$/.test(name) ? { isInline } : {}),
    writes: hasKind(kinds, 'write') || scoped.writes || (isFlushed && hasKind(kinds, 'staged')),
    span,
  };
}

function forwardingOf({ fact, value }: Listener, nodes: readonly Node[]): Pick<Subscriber, 'forwardsTo'> {
  let count = 0;
  visitSteps(fact.body, ({ kind }) => void (count += Number(kind === 'call')));
  if (count !== 1 || fact.decorators.length > 0) return {};
  const callsIn = (body: readonly Node[]): readonly CallNode[] =>
    body.flatMap((node) => (node.kind === 'call' ? node : childrenOf(node).flatMap(callsIn)));
  const [call, other] = callsIn(nodes);
  if (call?.callee.file !== value.file || other !== undefined) return {};
  return { forwardsTo: { name: call.callee.name, span: call.callee.span } };
}
