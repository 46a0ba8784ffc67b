/**
 * Chooses the call to capture where the runtime has no broker-specific code (no bus) for a publish. The outbox stores
 * the arguments of that call, and the relay delivers the message by repeating it. There are two candidates:
 * - a method of a client that stacks/repeated-clients.ts lists, such as `inngest.send(event)`;
 * - the project's wrapper around a send that cannot be captured itself (`at: 'entry'`), such as this one:
 *
 *     function publishEvent(event) { amqp.connect(url, (error, connection) => { … }); }
 *
 * A wrapper may return before the broker has the message. `holdsBack` is then the buffer, connection or unawaited send
 * that still has it.
 */
import { isForOutbox, type Publish } from '../../../../core/finding.js';
import { oncePerObject, oncePerPair } from '../../../../core/memo.js';
import { isSameSpan } from '../../../../core/place.js';
import type { ScanResult } from '../../../../core/report.js';
import { ts } from '../../../../core/typescript.js';
import { enclosingFunction, findIn, isFunctionNode, isInside, type FunctionNode } from '../../../../editing/ast.js';
import { bindingNames, identifiersIn, referencedNames } from '../../../../editing/scope.js';
import { isNewPromise } from '../code/bluebird.js';
import type { Code } from '../code/code.js';
import { methodOf } from '../code/method-name.js';
import {
  fileOf,
  isPublish,
  isQuery,
  levelsOf,
  rangeOf,
  type TraceFrame,
  type PublishStep,
  type TraceStep,
} from '../code/steps.js';
import { useOf } from '../code/uses.js';
import { findBusRewriter } from '../stacks/buses.js';
import { findRepeatedClient, type Repeated, type RepeatedClient } from '../stacks/repeated-clients.js';
import { isOfPackage, needsWrapper } from '../stacks/supported.js';
import { toPatterns } from '../values/alternatives.js';
import { findBuffer } from './buffers.js';

/** Traces a function's body without recording refusals or questions. */
export type TraceApart = (root: TraceFrame) => readonly TraceStep[];

/** Returns the `RepeatedClient` that matches a call, if its arguments can be stored in an outbox row. */
export function repeatedClientOf(
  code: Code,
  call: ts.CallExpression,
  frame: TraceFrame | null,
): RepeatedClient | undefined {
  const client = findRepeatedClient(clientTypeOf(code, call), methodOf(call));
  const [first] = call.arguments;
  if (client === undefined || first === undefined || call.arguments.some(ts.isSpreadElement)) return undefined;
  const body = call.arguments[client.bodyAt];
  // pg-boss takes a connection among its options, and Moleculer a context.
  const hasUnstorableOption = call.arguments
    .slice(client.bodyAt + 1)
    .some((each) => /\b(?:db|parentCtx)\s*[:,}]/.test(each.getText()));
  const lacksName = client.needsName === true && toPatterns(code, { node: first, frame }).includes('*');
  if (body === undefined || isFunctionNode(body)) return undefined;
  if (hasUnstorableOption) return undefined;
  if (lacksName) return undefined;
  return client;
}

/** Returns `module:type` of the client that a call is made on, or '' if the callee is not a package's. */
function clientTypeOf(code: Code, call: ts.CallExpression): string {
  const callee = code.resolved(call)?.callee;
  if (callee?.kind !== 'external') return '';
  return `${callee.module}:${callee.type ?? ''}`;
}

/**
 * Recognises a call of a project wrapper, such as `publishEvent(order)`, that only publishes and whose broker call
 * cannot be captured.
 */
export function findPublishWrapper(code: Code, call: ts.CallExpression, trace: TraceApart): Repeated | null {
  return knownWrappers(code.view).getOrInsertComputed(call, () => readWrapper(code, call, trace));
}

const knownWrappers = oncePerObject((_: Code['view']) => new Map<ts.Node, Repeated | null>());

function readWrapper(code: Code, call: ts.CallExpression, trace: TraceApart): Repeated | null {
  const resolved = code.resolved(call);
  if (resolved?.callee.kind !== 'project' || resolved.effects.read || call.arguments.length === 0) return null;
  const publishes = publishesByFile(code.context.analysis.result, fileOf(call)).filter((each) =>
    passesThrough(each, call),
  );
  const [only, secondCallee] = resolved.callee.functions;
  if (only === undefined || secondCallee !== undefined || publishes.length === 0) return null;
  const fn = code.functionAt(only.span);
  if (fn?.body === undefined || publishes.some(({ isCommand }) => isCommand) || callsItsArguments(fn)) return null;
  const sends = listUncapturableSends(code, fn, publishes);
  const mayFillBuffer = /\.(?:push|unshift|add|set)\(/.test(fn.getText());
  if (sends.length === 0 && !mayFillBuffer) return null;
  const steps = trace({ parent: null, site: null, kind: 'root', fn, statements: [fn.body] });
  // The relay would repeat the wrapper's queries too.
  if (steps.some(isQuery)) return null;
  const traced = steps.filter(isPublish);
  return readSendingWrapper(code, sends, traced) ?? readBufferingWrapper(traced);
}

/** Returns a wrapper's calls of its client, if all are in its own file and none can be captured. Otherwise none. */
function listUncapturableSends(
  code: Code,
  fn: FunctionNode,
  publishes: readonly Publish[],
): readonly ts.CallExpression[] {
  // The call of a package that no adapter knows is captured by itself.
  const sends = publishes.flatMap((publish) => (isOfPackage(publish) ? [] : (code.callAt(publish.span) ?? [])));
  // `lacksBus` goes by the client at the call. A promisified method has none there, so the scan is asked too.
  const lacksBusByScan = publishes.every(needsWrapper);
  const isUncapturable = (send: ts.CallExpression): boolean =>
    fileOf(send) === fileOf(fn) && (lacksBusByScan || lacksBus(code, send) || connectionAround(send) !== null);
  return sends.every(isUncapturable) ? sends : [];
}

/** Recognises a wrapper that makes no other publish than `sends`. */
function readSendingWrapper(
  code: Code,
  sends: readonly ts.CallExpression[],
  traced: readonly PublishStep[],
): Repeated | null {
  const [send] = sends;
  if (send === undefined || !traced.every(({ call }) => sends.includes(call))) return null;
  return { at: 'entry', holdsBack: findHeldBack(code, send) };
}

/** Recognises a wrapper that adds its message to a buffer, and publishes only by draining that. */
function readBufferingWrapper(traced: readonly PublishStep[]): Repeated | null {
  const buffers = traced.map(filledBuffer);
  if (buffers[0] === undefined || buffers.includes(null)) return null;
  return { at: 'entry', holdsBack: buffers[0] };
}

const publishesByFile = oncePerPair(({ findings }: ScanResult, file: string) =>
  findings
    .filter(isForOutbox)
    .map(({ publish }) => publish)
    .filter(({ path }) => path.some(({ span }) => span.file === file)),
);

/** True if `call` is on the call path from a handler to its publish. */
export function passesThrough({ path }: Pick<Publish, 'path'>, call: ts.Node): boolean {
  return path.some(({ span }) => isSameSpan(span, rangeOf(call)));
}

/** True for a send on a package's client that neither stacks/buses.ts nor stacks/repeated-clients.ts can capture. */
export function lacksBus(code: Code, send: ts.CallExpression): boolean {
  const type = clientTypeOf(code, send);
  return (
    type !== '' &&
    findBusRewriter(type, methodOf(send)) === undefined &&
    repeatedClientOf(code, send, null) === undefined
  );
}

/**
 * Returns the call in whose callback a send waits for its connection, as in `amqp.connect(url, () => send(…))`.
 * Otherwise null.
 */
function connectionAround(send: ts.Node): ts.Node | null {
  const isOpener = (node: ts.Node): boolean =>
    ts.isCallExpression(node) &&
    (/^(?:connect|create(?:Confirm)?Channel)$/.test(methodOf(node)) ||
      (/^(?:on|once)$/.test(methodOf(node)) && /^.(?:ready|connect).$/.test(node.arguments[0]?.getText() ?? '')));
  return ts.findAncestor(send, (node) => isFunctionNode(node) && isOpener(node.parent))?.parent ?? null;
}

/** Returns what may still have the message after its wrapper has returned: a connect, or a send that only queues it or is not awaited. */
export function findHeldBack(code: Code, send: ts.CallExpression): ts.Node | null {
  const isAwaited = code.resolved(send)?.awaited === true || isSettledByCallback(send);
  return connectionAround(send) ?? (isAwaited && !/^(?:write|enqueueEvents?)$/.test(methodOf(send)) ? null : send);
}

/**
 * True for `return new Promise((resolve, reject) => { job.save((error) => …); })`, if only that callback resolves, and
 * can reject.
 */
function isSettledByCallback(send: ts.CallExpression): boolean {
  const executor = enclosingFunction(send);
  const callback = send.arguments.find(isFunctionNode);
  if (executor === null || callback === undefined || !isNewPromise(executor.parent)) return false;
  if (!/^(?:awaited|returned)$/.test(useOf(executor.parent).kind)) return false;
  const [resolve = '', reject = ''] = executor.parameters.map(({ name }) => name.getText());
  const resolves = identifiersIn(executor.body ?? executor).filter(({ text }) => text === resolve);
  const resolvesThere = resolves.length > 0 && resolves.every((each) => isInside(each, callback));
  return resolvesThere && referencedNames(callback).has(reject);
}

/** Returns the array or map that a publish drains, if the wrapper adds to it. Null if the wrapper only flushes. */
function filledBuffer(step: PublishStep): ts.Node | null {
  const buffer = findBuffer(step);
  const wrapperText = levelsOf(step).at(-1)?.frame.fn.getText() ?? '';
  const fills = (method: string): boolean => wrapperText.includes(`${buffer?.getText() ?? ''}.${method}(`);
  if (!['push', 'unshift', 'add', 'set'].some(fills)) return null;
  return buffer;
}

/**
 * True if `fn` calls an argument, or a method of one that JSON values lack. That would fail after storage in an outbox
 * row.
 */
function callsItsArguments(fn: FunctionNode): boolean {
  const names = fn.parameters.flatMap(({ name }) => bindingNames(name));
  const isOnArgument = (node: ts.Node): boolean =>
    ts.isCallExpression(node) &&
    names.includes(/^[\w$]+/.exec(node.getText())?.[0] ?? '') &&
    !/^(?:toString|map|forEach|filter|join|slice|includes|trim|to(?:Lower|Upper)Case)$/.test(methodOf(node));
  return findIn(fn, isOnArgument) !== undefined;
}
