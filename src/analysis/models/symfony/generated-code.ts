/** Models the PHP `Outbox` and `Inbox` classes that outboxify generates. A scope is a callback whose writes and events commit together. */
import type { Protection } from '../../../core/outcome.js';
import { shortName } from '../../../ir/php.js';
import type { Capture, Node } from '../../domain/effects.js';
import { alternatives, union, UNKNOWN, type Value } from '../../domain/values.js';
import { callMember, type Call } from '../../interpreter/calls.js';
import { modelState } from '../../interpreter/model-state.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { collect } from '../../interpreter/steps.js';
import { typeValue } from '../../interpreter/typing.js';
import { spanKey } from '../../symbols/keys.js';
import { scopeCallsOf } from '../libraries/scope-calls.js';
import { phpArrayElements, runCallable } from '../php/functions.js';
import { serviceValue } from './container.js';
import { pushOneOf } from './deliveries.js';
import { siteOf, toTransaction } from './effects.js';
import { openEnvelopes, wrap } from './envelopes.js';
import { messageClassesOf } from './routing.js';

/** What each `scope()` call declares. Keyed by start position, which a chained `->dualPublish(…)` shares. */
const optionsOf = modelState(() => new Map<string, { readonly protection: Protection; readonly joinsHook: boolean }>());

function startOf(frame: Frame, call: Call): string {
  const { file, start } = siteOf(frame, call).span;
  return `${file}:${start}`;
}

/** Evaluates `$outbox->scope()`: records the declared protection, and returns the outbox, since the result has the same scope methods. */
export function openOneWriteScope(state: InterpreterState, frame: Frame, outbox: Value, call: Call): Value {
  const declared = (['gap', 'last-write'] as const).find((name) =>
    call.args.some((each) => each.kind === 'string' && each.value === name),
  );
  const joinsHook = call.fact.argumentNames?.includes('$flush') === true;
  optionsOf(state).set(startOf(frame, call), { protection: declared ?? 'all-writes', joinsHook });
  return outbox;
}

/** Evaluates a call on the generated `Outbox` or `Inbox`. Null for an unknown method. `stage: null`: an outer scope sets the stage. */
export function callGenerated(state: InterpreterState, frame: Frame, call: Call): Value | null {
  const [first = UNKNOWN, second = UNKNOWN, third = UNKNOWN] = call.args;
  const options = optionsOf(state).get(startOf(frame, call));
  const joinsHook = options?.joinsHook === true;
  switch (call.method) {
    case 'store':
    case 'storeForRelay':
      return store(state, frame, call);
    case 'dualPublish':
    case 'storeOnly': {
      const classes = phpArrayElements([first]).flatMap((each) => (each.kind === 'string' ? each.value : []));
      const stage = call.method === 'storeOnly' ? 'outbox-only' : 'dual-publish';
      const capture: Capture = { stage, classes, protection: options?.protection, joinsHook };
      return runScope(state, frame, { work: second, capture, before: [] }, call);
    }
    case 'handleOnce': {
      const guard: Node = { kind: 'guard', ...siteOf(frame, call), transaction: { kind: 'connection' } };
      return runScope(state, frame, { work: third, capture: { stage: null, classes: [] }, before: [guard] }, call);
    }
    case 'skipDuplicates':
      frame.nodes.push({ kind: 'guard', ...siteOf(frame, call), transaction: null });
      return runCallable(state, frame, third, { ...call, args: [] });
    case 'transactional':
      return runScope(
        state,
        frame,
        { work: first, capture: { stage: null, classes: [], joinsDeferred: true, joinsHook }, before: [] },
        call,
      );
    case 'commitSoFar': {
      const { span } = siteOf(frame, call);
      scopeCallsOf(state).commits.set(spanKey(span), span);
      return UNKNOWN;
    }
    case 'afterCommit':
      return runCallable(state, frame, first, { ...call, args: [] });
    case 'publishWith':
      return publishWith(state, frame, call);
    case 'publishThrough':
      return publishThrough(state, frame, call);
    default:
      return null;
  }
}

/** Evaluates `$outbox->store($message, $stamps)`. Returns an envelope marked with this call, which links a later dispatch to it. */
function store(state: InterpreterState, frame: Frame, call: Call): Value {
  const site = siteOf(frame, call);
  const event = spanKey(site.span);
  const envelope = wrap(call.args[0] ?? UNKNOWN, call.args.slice(1, 2), event);
  const classes = openEnvelopes(envelope).flatMap(({ message }) => messageClassesOf(state, frame.file, message));
  const flag = call.args[call.fact.argumentNames?.indexOf('$alsoSends') ?? 3];
  const alsoSends = flag?.kind === 'boolean' && flag.value;
  const dispatch = call.method === 'storeForRelay' ? 'is-left-out' : alsoSends ? 'sends' : 'gets-id';
  const ahead = call.fact.args[0]?.kind === 'new' ? undefined : ({ dispatch, home: frame.home.span } as const);
  for (const type of classes.length === 0 ? [null] : classes.map(({ name }) => shortName(name)))
    frame.nodes.push({ kind: 'store', ...site, event, type, ahead, transaction: { kind: 'connection' } });
  return envelope;
}

/** Runs a scope's callback `work` in a transaction, after the effects in `before`. `capture` says which messages the scope stores. */
function runScope(
  state: InterpreterState,
  frame: Frame,
  { work, capture, before }: { readonly work: Value; readonly capture: Capture; readonly before: readonly Node[] },
  call: Call,
): Value {
  let result: Value = UNKNOWN;
  const body = collect(frame, () => {
    result = runCallable(state, frame, work, { ...call, args: [] });
  });
  const site = { style: 'callback', span: siteOf(frame, call).span, function: frame.home.name } as const;
  // Record scopes whose `$keep` argument, named or positional, may be true: they keep their work after an error.
  const keep = call.args[call.fact.argumentNames?.indexOf('$keep') ?? (call.method === 'transactional' ? 3 : 4)];
  if (keep !== undefined && !(keep.kind === 'boolean' && !keep.value))
    scopeCallsOf(state).keeping.set(spanKey(site.span), site.span);
  frame.nodes.push(toTransaction(state, site, { body: [...before, ...body], capture }));
  return result;
}

/** `publishThrough(EventBus::class, 'publish', $events)` is a call of that method, whose publishes the scope around it stores. */
function publishThrough(state: InterpreterState, frame: Frame, call: Call): Value {
  const [port, method, messages = UNKNOWN] = call.args;
  if (port?.kind !== 'string' || method?.kind !== 'string') return UNKNOWN;
  const configured = serviceValue(state, { file: frame.file }, port.value);
  const type = { kind: 'reference', name: port.value, module: port.value, args: [] } as const;
  const service = configured.kind === 'unknown' ? typeValue(state, frame.file, type) : configured;
  const inner: Call = { ...call, method: method.value, args: [union(...phpArrayElements([messages]))] };
  return callCaptured(state, frame, { service, classes: 'all' }, inner);
}

/** `publishWith(Route::class, $producer, 'publish', $body)` is `$producer->publish($body)`. */
function publishWith(state: InterpreterState, frame: Frame, call: Call): Value {
  const [, service = UNKNOWN, method, ...args] = call.args;
  if (method?.kind !== 'string') return UNKNOWN;
  const fact = { ...call.fact, args: call.fact.args.slice(3), argumentNames: call.fact.argumentNames?.slice(3) };
  return callCaptured(state, frame, { service, classes: 'call' }, { ...call, fact, method: method.value, args });
}

/** Calls a service and captures its publishes: always for `all`, and for `call` only in a scope that lists `ClientCall`. */
function callCaptured(
  state: InterpreterState,
  frame: Frame,
  { service, classes }: { readonly service: Value; readonly classes: 'all' | 'call' },
  call: Call,
): Value {
  const body = collect(frame, () =>
    pushOneOf(
      frame,
      alternatives(service).map((each) => collect(frame, () => callMember(state, frame, each, call))),
    ),
  );
  const site = { style: 'callback', span: siteOf(frame, call).span, function: frame.home.name } as const;
  frame.nodes.push(toTransaction(state, site, { body, capture: { stage: null, classes } }));
  return UNKNOWN;
}
