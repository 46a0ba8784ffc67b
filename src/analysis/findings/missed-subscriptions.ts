// Looks for the subscriptions that no entry has run. A gate relies on the list of subscribers, so a call that may
// subscribe is either read or listed as unread.
import type { CallSubscriber } from '../../adapters/catalog.js';
import type { Expression, FileFacts } from '../../ir/facts.js';
import { dotted, hasPart, visitFile } from '../../ir/visit.js';
import { alternatives, UNKNOWN, type Value } from '../domain/values.js';
import { textOf, writtenAt } from '../interpreter/arguments.js';
import { guarded } from '../interpreter/budget.js';
import { evaluate } from '../interpreter/evaluate.js';
import { instanceOf } from '../interpreter/instances.js';
import { moduleFrame } from '../interpreter/modules.js';
import type { Frame, InterpreterState } from '../interpreter/state.js';
import { noteNestProcessors } from '../models/bus/nest-processors.js';
import { isKnownSite, noteSite } from '../models/bus/subscription-sites.js';
import { spanOf } from '../symbols/keys.js';
import { symbolKey } from '../symbols/program.js';

type Invocation = Extract<Expression, { kind: 'call' | 'new' }>;

const NOT_RUN = 'The scan did not reach this subscription.';
const UNKNOWN_CLIENT = 'It looks like a subscription, but the scan cannot tell where its client comes from.';

/** Emitters, streams and routers have these methods too, so they say nothing about an unknown receiver. */
const COMMON_METHOD = /^(?:on|addListener|subscribe|listen|handle|register|define|init)$/;

export function noteMissedSubscriptions(state: InterpreterState): void {
  const modules = [...state.program.importedModules()];
  const matchers = state.catalog.subscriberCalls.filter(
    ({ bus, on }) =>
      !state.catalog.isInProcess(bus) && on.some((type) => modules.some((module) => type.startsWith(`${module}:`))),
  );
  const files = [...state.program.files.values()].filter(({ file }) => !state.isGenerated(file));
  for (const facts of files) guarded(state, facts.file, () => noteNestProcessors(state, facts), undefined);
  if (matchers.length === 0) return;
  for (const facts of files) runFields(state, facts);
  for (const facts of files) {
    const visit = (e: Expression): void => {
      if (isInvocation(e) && !isKnownSite(state, spanOf(facts.file, e))) noteIfSubscribing(state, facts, e, matchers);
    };
    guarded(state, facts.file, () => visitFile(facts, visit), undefined);
  }
}

function isInvocation(e: Expression): e is Invocation {
  return (e.kind === 'call' || e.kind === 'new') && e.args.length > 0;
}

/** The interpreter evaluates a field when it is read, and nothing needs to read a worker. */
function runFields(state: InterpreterState, { file, classes }: FileFacts): void {
  for (const { id, fields } of classes)
    for (const { value, isStatic } of fields) {
      if (value === null || !hasPart(value, isInvocation)) continue;
      const ref = { file, id };
      const self: Value = isStatic ? { kind: 'class', ref } : instanceOf(ref);
      guarded(state, file, () => evaluate(state, { ...moduleFrame(state, file), classRef: ref, self }, value), null);
    }
}

function noteIfSubscribing(
  state: InterpreterState,
  facts: FileFacts,
  call: Invocation,
  matchers: readonly CallSubscriber[],
): void {
  const { callee, args } = call;
  const span = spanOf(facts.file, call);
  const peek = (e: Expression): Value =>
    hasPart(e, ({ kind }) => kind === 'call') ? UNKNOWN : evaluate(state, frameAt(state, facts, call), e);
  const note = ({ bus, destination }: CallSubscriber, unread: string, target: string | null = null): void =>
    noteSite(state, { span, bus, unread, destination: textOf({ args: args.map(peek) }, destination) ?? target });

  const imported = findImportedMatcher(state, facts, call);
  if (imported !== undefined && matchers.includes(imported))
    return note(imported, NOT_RUN, args[0]?.kind === 'string' ? args[0].value : null);
  if (call.kind !== 'call' || callee.kind !== 'member') return;
  for (const matcher of matchers.filter((each) => each.call.includes(callee.name))) {
    const resolved = state.calls.get(call)?.callee.kind;
    if (resolved === 'project' || resolved === 'external') return;
    const callbacks = matcher.callback.flatMap((path) => writtenAt(args, path) ?? []);
    const isOtherEvent = matcher.events?.includes(args[0]?.kind === 'string' ? args[0].value : '') === false;
    if (callbacks.length === 0 || isOtherEvent) continue;
    for (const client of alternatives(peek(callee.object))) {
      if (client.kind === 'external' && matcher.on.some((type) => type === `${client.module}:${client.type}`))
        return note(matcher, NOT_RUN, client.target);
      const mayBeClient = client.kind === 'unknown' && !COMMON_METHOD.test(callee.name);
      if (mayBeClient && callbacks.some((each) => peek(each).kind === 'function')) return note(matcher, UNKNOWN_CLIENT);
    }
  }
}

/** Matches a library's class or function: `new Worker(…)`, `Consumer.create(…)`. */
function findImportedMatcher(
  { program, catalog }: InterpreterState,
  { file }: FileFacts,
  { kind, callee }: Invocation,
): CallSubscriber | undefined {
  const name = dotted(callee);
  const symbol = name === null ? null : program.lookup(file, name);
  if (symbol?.kind !== 'external') return undefined;
  if (kind === 'new') return catalog.subscriberCall(symbolKey(symbol), '');
  return catalog.subscriberCall(`${symbol.module}:*`, symbol.name);
}

/** Returns a frame that knows the module and the class around a call, but no local variable. */
function frameAt(state: InterpreterState, { file, classes }: FileFacts, call: Invocation): Frame {
  const id = classes.findLast(({ start, end }) => start <= call.start && call.end <= end)?.id;
  const frame = moduleFrame(state, file);
  return id === undefined ? frame : { ...frame, classRef: { file, id }, self: instanceOf({ file, id }) };
}
