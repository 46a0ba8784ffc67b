/**
 * Captures a publish through a client for which the runtime has no dedicated bus:
 *
 *   client.publish(topic, body)  becomes  capture(callBus(name, 1), client).publish(topic, body)
 *
 * The generic `callBus` stores the call's arguments, and the relay repeats the call. The `1` is the position of the
 * message. The user is asked whether repeating is safe.
 *
 * `step.repeated` says which call that is: one on a known `client`, or the `entry`, a function of the project that is
 * captured as a whole. It is missing for a package that no adapter knows.
 */
import { ts } from '../../../../core/typescript.js';
import { isFunctionNode } from '../../../../editing/ast.js';
import { quoted, type TextStyle } from '../../../../editing/style.js';
import {
  entryQuestion,
  ownMessageQuestion,
  packageQuestion,
  repeatQuestion,
} from '../../../engine/questions/messages.js';
import { questionId } from '../../../engine/verdict.js';
import { makesOwnMessage } from '../../reading/calls/own-messages.js';
import { isPlainFunction, callName } from '../../reading/calls/package-publish.js';
import type { Code } from '../../reading/code/code.js';
import { describe, fileOf, isStoredCall, rangeOf, type PublishStep } from '../../reading/code/steps.js';
import type { ScopeState } from '../edits/scope-edits.js';
import { isGivenMethod } from '../recovery/ways.js';
import type { RepeatedClient } from '../../reading/stacks/repeated-clients.js';
import { ANY_STRING, toPattern } from '../../reading/values/constants.js';

/** Parameters that say where a message goes. */
const DESTINATION = /(?:topic|subject|queue|channel|exchange|pattern|type|name|key)\w*$/i;

/** What may follow the message. */
const OPTIONS = /^[\w.]*(?:options|opts|headers|attributes|delay|priority)$/i;

/** Asks whether the relay may repeat a call, and wraps it. */
export function capturePackagePublish(state: ScopeState, step: PublishStep): void {
  const { code, verdict, edits } = state;
  const { call, repeated } = step;
  // An earlier rewrite has wrapped this call, or the scope of one write does.
  if (step.isCaptured || repeated?.at === 'function') return;
  const knownClient = repeated?.at === 'client' ? repeated.client : null;
  const bodyAt = knownClient === null ? findBodyIndex(code, step) : knownClient.bodyAt;
  const body = call.arguments[bodyAt];
  if (body === undefined) {
    const cause =
      repeated === undefined ? 'publishes through a package that no adapter knows' : 'can be stored only as a whole';
    return verdict.refuse(
      'by-name',
      `${describe(call)} ${cause}, and it is not clear which argument is the message. Pass it one object, besides a destination and constants.`,
    );
  }
  const name = callName(code, step);
  askToRepeat(state, step, bodyAt);
  if (!edits.isNew(call, 'send')) return;
  const { style } = edits.set.open(fileOf(call));
  const hasOwnMessage = repeated?.at === 'entry' && makesOwnMessage(code, call);
  const shape = renderShape(knownClient ?? (hasOwnMessage ? { idIn: false } : {}), style);
  const busArguments = [quoted(style, name)];
  if (bodyAt !== 0 || shape !== null) busArguments.push(String(bodyAt));
  if (shape !== null) busArguments.push(shape);
  wrapCall(state, step, `callBus(${busArguments.join(', ')})`);
  edits.need(call, 'callBus', 'buses/call');
}

/** Captures a call that is repeated as a whole. `bus` is the source text of its bus. */
export function wrapCall({ edits }: ScopeState, step: PublishStep, bus: string): void {
  const { call, client, method } = step;
  const { style } = edits.set.open(fileOf(call));
  // `capture` takes a plain function's name from `storedCall`. Any other call of one goes into `captureCall`.
  if (isPlainFunction(step) && !isStoredCall(step)) {
    const { file, start, end } = rangeOf(call);
    const head = `captureCall(${bus}, { ${isGivenMethod(step) ? `client: { ${method} }, ` : ''}method: ${quoted(style, method)}, args: [`;
    edits.set.replace(file, { start, end: call.arguments.pos }, head);
    edits.set.replace(
      file,
      { start: end - 1, end },
      `] }, (...args) => ${call.getText().slice(0, call.arguments.pos - start)}...args))`,
    );
    edits.needFunction(call, 'captureCall');
  } else edits.wrap(client, 'capture', `${bus}, `);
}

/** Returns the last argument of `callBus`, or null if the client needs none. */
function renderShape({ idIn, hasCallback, hasHandle }: Partial<RepeatedClient>, style: TextStyle): string | null {
  const fields: string[] = [];
  if (idIn === false) fields.push('idIn: false');
  else if (idIn !== undefined) fields.push(`idIn: ${quoted(style, idIn)}`);
  if (hasCallback === true) fields.push('hasCallback: true');
  if (hasHandle === true) fields.push('result: {}');
  if (fields.length === 0) return null;
  return `{ ${fields.join(', ')} }`;
}

function askToRepeat({ code, verdict }: ScopeState, step: PublishStep, bodyAt: number): void {
  const { call, method, repeated } = step;
  const callee = code.resolved(call)?.callee;
  const owner = callee?.kind === 'external' ? callee.module : callName(code, step);
  if (repeated?.at === 'client') {
    const { idIn, caveat = '' } = repeated.client;
    return void verdict.decide({
      id: questionId('repeat', owner, method),
      ...repeatQuestion({ call: describe(call), lacksId: idIn === false, caveat }),
    });
  }
  if (repeated?.at === 'entry') {
    const { holdsBack } = repeated;
    const file = callee?.kind === 'project' ? callee.functions[0]?.file : undefined;
    const facts = { call: describe(call), isConfirmed: holdsBack === null, loss: describeLoss(holdsBack) };
    const question = makesOwnMessage(code, call)
      ? ownMessageQuestion(facts)
      : entryQuestion({ ...facts, position: ordinal(bodyAt) });
    if (verdict.decide({ id: questionId('entry', file ?? owner, method), ...question }) === 'no')
      verdict.refuse(
        'publisher-does-more',
        `${describe(call)} can be stored only as a whole, and you have answered that it may not run again.`,
      );
    return;
  }
  verdict.decide({ id: questionId('package', owner, method), ...packageQuestion(describe(call), ordinal(bodyAt)) });
}

function describeLoss(holdsBack: ts.Node | null): string {
  if (holdsBack === null) return 'If it hides a failure or does not wait for the broker, the event is lost.';
  return `Here the message may then still wait in ${describe(holdsBack)}: events are lost if that send fails, never runs in the relay, or the process ends first. Make the function wait for the broker before outbox-only.`;
}

function ordinal(index: number): string {
  return ['first ', 'second ', 'third '][index] ?? `${index + 1}th `;
}

/** The message is the one argument that is neither a destination nor a constant. Returns -1 if there is not exactly one. */
function findBodyIndex(code: Code, { call, frame, repeated }: PublishStep): number {
  if (call.arguments.some((each) => ts.isSpreadElement(each) || isFunctionNode(each))) return -1;
  const isConstant = (node: ts.Expression): boolean =>
    ts.isLiteralExpression(node) ||
    /^(?:true|false|null)$/.test(node.getText()) ||
    toPattern(code, { node, frame }) !== ANY_STRING ||
    (ts.isObjectLiteralExpression(node) &&
      node.properties.every((each) => ts.isPropertyAssignment(each) && isConstant(each.initializer)));
  const isDestination = (node: ts.Expression): boolean =>
    (ts.isIdentifier(node) || ts.isPropertyAccessExpression(node)) && DESTINATION.test(node.getText());
  const [only, ...rest] = call.arguments.filter((each) => !isConstant(each) && !isDestination(each));
  const secondCandidate = rest.find((each) => !OPTIONS.test(each.getText()));
  if (call.arguments.length === 1) return 0;
  // A job that is always the same, such as `later('Digest', 'send')`.
  if (repeated?.at === 'entry' && call.arguments.every(isConstant)) {
    const object = call.arguments.findIndex(ts.isObjectLiteralExpression);
    return object < 0 ? call.arguments.length - 1 : object;
  }
  return only === undefined || secondCandidate !== undefined ? -1 : call.arguments.indexOf(only);
}
