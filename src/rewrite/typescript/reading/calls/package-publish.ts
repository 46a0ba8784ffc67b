/**
 * Recognises a publish for which the runtime has no broker-specific code. The outbox then stores the arguments of the
 * call, and the relay delivers the message by repeating that call:
 *
 *     await capture(callBus(…), companyBus).publish('placed', order);
 *
 * The step's `repeated` says which call is captured: a method of a client in stacks/repeated-clients.ts
 * (`at: 'client'`), or the project's own function around the client (`at: 'entry'`). It is missing for a package that
 * no adapter knows.
 */
import type { Finding } from '../../../../core/finding.js';
import { isSameSpan } from '../../../../core/place.js';
import { ts } from '../../../../core/typescript.js';
import { unwrap } from '../../../../editing/ast.js';
import type { Code } from '../code/code.js';
import { getCallee } from '../code/method-name.js';
import { rangeOf, isStoredCall, type PublishStep } from '../code/steps.js';
import { callBusRewriter } from '../stacks/buses.js';
import { isOfPackage } from '../stacks/supported.js';
import { follow } from '../values/constants.js';
import { findPassedPublisher } from '../values/passed-publishers.js';
import { findPublishWrapper, repeatedClientOf, type TraceApart } from './repeated-calls.js';

/**
 * Returns the publish step for a call that the relay (which sends the outbox's rows) has to repeat, or null for any
 * other call.
 */
export function findPackagePublish(
  code: Code,
  findings: readonly Finding[],
  { call, frame }: Pick<PublishStep, 'call' | 'frame'>,
  trace: TraceApart,
): PublishStep | null {
  const resolved = code.resolved(call);
  const isSameCallee = ({ publish }: Finding): boolean =>
    isOfPackage(publish) &&
    (isSameSpan(publish.span, rangeOf(call)) ||
      (resolved?.callee.kind === 'external' && resolved.callee.module === publish.bus));
  if (resolved?.effects.publish !== true) return null;
  const callee = getCallee(call);
  if (!ts.isPropertyAccessExpression(callee) && !ts.isIdentifier(callee)) return null;
  const [client, method] = ts.isIdentifier(callee) ? [callee, callee.text] : [callee.expression, callee.name.text];
  const wrapped = unwrap(ts.isIdentifier(callee) ? call.expression : client);
  const isCaptured = code.generatedName(wrapped) === 'capture';
  const step = { kind: 'publish', node: call, call, client, method, bus: callBusRewriter, isCaptured, frame } as const;
  // A trace without findings may be cached for other handlers.
  const chosen = findings.length === 0 ? [] : (code.context.storedCalls ?? []);
  if (isCapturedWith(code, 'storedCall', call) || chosen.some((span) => isSameSpan(span, rangeOf(call))))
    return { ...step, repeated: { at: 'function' } };
  if (resolved.effects.write) return null;
  // A bound or promisified method, as in `const send = promisify(…); send(event)`, has no client at its call.
  const isBound = ({ publish }: Finding): boolean =>
    ts.isIdentifier(callee) && !publish.isCommand && isSameSpan(publish.span, rangeOf(call));
  if (findings.some(isSameCallee)) return step;
  // A call that an earlier rewrite has captured is a publish in every handler that reaches it, and each of those needs
  // its route.
  const hasCallBus = isCapturedWith(code, 'callBus', call);
  // So is a call that the rewrite of another handler will capture, hence the findings of the whole scan.
  const allFindings = findings.length === 0 ? [] : code.context.analysis.result.findings;
  const knownClient = repeatedClientOf(code, call, frame);
  const isAtCall = ({ publish }: Finding): boolean => isSameSpan(publish.span, rangeOf(call));
  if (knownClient !== undefined && (hasCallBus || allFindings.some(isAtCall)))
    return { ...step, repeated: { at: 'client', client: knownClient } };
  if (hasCallBus || findings.some(isBound)) return step;
  const repeated = allFindings.length === 0 ? null : findPublishWrapper(code, call, trace);
  if (repeated === null) return null;
  return { ...step, repeated };
}

/** True if a rewrite has wrapped a call with this bus. */
export function isCapturedWith(code: Code, bus: 'callBus' | 'storedCall', call: ts.CallExpression): boolean {
  const callee = getCallee(call);
  const wrapped = unwrap(ts.isPropertyAccessExpression(callee) ? callee.expression : call.expression);
  return [wrapped, call.parent.parent].some((node) => capturesWith(code, bus, node, call));
}

/** True if `node` is `capture(bus(…), client)`, or a `captureCall(bus(…), () => call)` around `call`. */
function capturesWith(code: Code, bus: string, node: ts.Node, call: ts.Node): boolean {
  if (!ts.isCallExpression(node) || node.arguments[0]?.getText().startsWith(`${bus}(`) !== true) return false;
  const wrapper = node === call.parent.parent ? 'captureCall' : 'capture';
  return code.generatedName(node) === wrapper;
}

/** Returns the object that a publish is made on, without its `capture`. For a plain function, the function. */
export function calledObject(code: Code, { client }: PublishStep): ts.Expression {
  const receiver = unwrap(client);
  if (!ts.isCallExpression(receiver) || code.generatedName(receiver) !== 'capture') return client;
  return receiver.arguments[1] ?? client;
}

/** True for a publish such as `send(event)`, which has no receiver. Its `client` is then the function itself. */
export function isPlainFunction({ client, call }: PublishStep): boolean {
  return client === getCallee(call);
}

/** Returns the destination stored in the call's outbox rows, such as `EventPublisher.publish`. */
export function callName(code: Code, step: PublishStep): string {
  const written = findWrittenName(code, step);
  if (written !== undefined) return written;
  // Parameters of one name may stand for different publishers.
  const passed = findPassedPublisher(code, step)?.name.text;
  if (passed !== undefined) return passed === step.method ? passed : `${passed}.${step.method}`;
  if (isPlainFunction(step)) return step.method;
  const object = calledObject(code, step);
  const { node } = follow(code, { node: object, frame: null });
  const owner =
    object.kind === ts.SyntaxKind.ThisKeyword && isStoredCall(step)
      ? ts.findAncestor(object, ts.isClassLike)
      : undefined;
  const named = ts.isNewExpression(node) ? node.expression : (owner?.name ?? object);
  const name = named.getText().replace(/^this\.|\([^]*/g, '');
  return `${name}.${step.method}`;
}

/** A patch by hand may give `storedCall` any name. */
function findWrittenName(code: Code, { call, client }: PublishStep): string | undefined {
  const wrapper = [unwrap(client), unwrap(call.expression), call.parent.parent].find((node) =>
    capturesWith(code, 'storedCall', node, call),
  );
  const bus = wrapper !== undefined && ts.isCallExpression(wrapper) ? wrapper.arguments[0] : undefined;
  const name = bus !== undefined && ts.isCallExpression(bus) ? bus.arguments[0] : undefined;
  return name !== undefined && ts.isStringLiteralLike(name) ? name.text : undefined;
}
