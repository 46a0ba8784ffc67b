/**
 * Finds the expression for the option `message` of `withInbox`, from which the inbox reads the message's id.
 *
 * The id may be in a header, so the inbox needs the whole message. If the subscriber has no name for that, its
 * parameters are edited:
 *
 *   async ({ data }) => { … }  becomes  async (message) => { const { data } = message; … }
 *
 * Batches, Nest's decorators and wrappers each have their own case. A subscriber has `via` if a wrapper of the project
 * calls it, and not the broker's client.
 */
import type { Subscriber } from '../../../core/finding.js';
import { note } from '../../../core/note.js';
import { ts } from '../../../core/typescript.js';
import {
  decoratorNames,
  decoratorsOf,
  enclosingFunction,
  findIn,
  isAssignedAt,
  type FunctionNode,
} from '../../../editing/ast.js';
import { bindingNames, freeName, identifiersIn, takenNames } from '../../../editing/scope.js';
import { indentAt } from '../../../editing/style.js';
import { canImportOutbox } from '../../../workspace/libraries.js';
import type { Verdict } from '../../engine/verdict.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { isInSources } from '../reading/code/sources.js';
import { describe, fileOf } from '../reading/code/steps.js';
import type { ScopeEdits } from '../writing/edits/scope-edits.js';
import { hasNestHeaders } from '../rules/id-place.js';
import { isFromMessage } from '../subscriber-rules/inbox-headers.js';
import { findStrippedClass, parameterDecorator } from '../subscriber-rules/stripped-id.js';
import { findSource, isRepeatedFor, nameOfSource, NOT_MESSAGE } from './wrapper.js';

/** Where a subscriber handles one message, and what it knows that message by. */
export interface Delivery {
  /** The function's body, or the body of its loop over messages. */
  readonly body: ts.Node;
  /** The expression for the option `message` of `withInbox`. */
  readonly message: string;
}

interface Tools {
  readonly code: Code;
  readonly edits: ScopeEdits;
  readonly verdict: Verdict;
}

const PAYLOAD_DECORATORS: Readonly<Record<string, keyof typeof NEST_PARAMETERS>> = {
  'nest-clientproxy': 'Payload',
  'golevelup-rabbitmq': 'RabbitPayload',
};
const NOT_OBJECT = /^(?:number|boolean|bigint|(?:Readonly)?Array<.*|.*\[\])$/;

/** Finds the message of a subscriber, and gives it a parameter where it has none. Returns null after a refusal. */
export function findDelivery(
  tools: Tools,
  subscriber: Subscriber,
  fn: FunctionNode & { body: ts.Node },
): Delivery | null {
  const getsSeveral = subscriber.via === undefined && (subscriber.isLoop === true || takesBatch(fn));
  if (getsSeveral) return fromLoop(tools, subscriber, fn);
  const message = nameMessage(tools, subscriber, fn);
  if (message === null) return null;
  return { body: fn.body, message };
}

function nameMessage(tools: Tools, subscriber: Subscriber, fn: FunctionNode): string | null {
  if (subscriber.via !== undefined) return fromWrapper(tools, subscriber, fn);
  const decorator = PAYLOAD_DECORATORS[subscriber.bus];
  if (decorator !== undefined) return fromNest(tools, fn, decorator);
  return nameParameter(tools, fn, indexOfMessage(subscriber, fn), true);
}

/** Like `findDelivery`, in the function to which a subscriber passes its arguments. */
export function forwardDelivery(
  tools: Tools,
  { message }: Delivery,
  from: FunctionNode,
  to: FunctionNode,
): Delivery | null {
  const index = from.parameters.findIndex(({ name }) => name.getText() === message);
  if (index < 0) return null;
  const name = nameParameter(tools, to, index, false);
  if (name === null || to.body === undefined) return null;
  return { body: to.body, message: name };
}

function takesBatch(fn: FunctionNode): boolean {
  const key = ts.isPropertyAssignment(fn.parent) ? fn.parent.name : fn.name;
  const name = key?.getText() ?? '';
  const isSqsBatch = decoratorsOf(fn).some((each) => /^@SqsMessageHandler\([^]*,\s*true\s*\)$/.test(each.getText()));
  return isSqsBatch || /Batch$/.test(name) || /\bbatch\b|EachBatch|\[\]$/.test(fn.parameters[0]?.getText() ?? '');
}

/** Finds the one loop over the messages: a `for await`, or a `for … of` over a batch that is a parameter. */
function fromLoop({ verdict }: Tools, { isLoop }: Subscriber, fn: FunctionNode): Delivery | null {
  const parameters = fn.parameters.flatMap(({ name }) => name.getText().match(/[\w$]+/g) ?? []);
  const loops: ts.ForOfStatement[] = [];
  findIn(fn, (node) => {
    if (!ts.isForOfStatement(node)) return false;
    const isOverParameter =
      enclosingFunction(node) === fn && parameters.includes(/^[\w$]*/.exec(node.expression.getText())?.[0] ?? '');
    const isOverMessages = isLoop === true ? node.awaitModifier !== undefined : isOverParameter;
    if (isOverMessages) loops.push(node);
    return false;
  });
  const [loop, secondLoop] = loops;
  const delivery = loop !== undefined && secondLoop === undefined ? toDelivery(loop) : null;
  if (delivery !== null) return delivery;
  verdict.refuse(
    'subscriber-shape',
    `${describe(fn)} gets several messages at once. Handle them in one 'for (const message of …) { … }', so that the inbox can tell them apart.`,
  );
  return null;
}

function toDelivery({ initializer, statement }: ts.ForOfStatement): Delivery | null {
  if (!ts.isVariableDeclarationList(initializer) || !ts.isBlock(statement)) return null;
  const [variable] = initializer.declarations;
  if (variable === undefined || !ts.isIdentifier(variable.name)) return null;
  return { body: statement, message: variable.name.text };
}

/** Returns the position of the parameter that gets the message. Some clients pass a channel, a pattern or an error first. */
function indexOfMessage({ bus }: Subscriber, fn: FunctionNode): number {
  const [event] = ts.isCallExpression(fn.parent) && methodOf(fn.parent) === 'on' ? fn.parent.arguments : [];
  if (bus === 'redis' && event !== undefined && /message/.test(event.getText()))
    return /pmessage/.test(event.getText()) ? 2 : 1;
  if (!/^(?:redis|nats|node-rdkafka)$/.test(bus)) return 0;
  const index = fn.parameters.findIndex(({ name }) => !NOT_MESSAGE.test(name.getText()));
  return index < 0 ? fn.parameters.length : index;
}

/** A wrapper of the project has to pass the whole message on, parsed or not. */
function fromWrapper(tools: Tools, subscriber: Subscriber, fn: FunctionNode): string | null {
  const { via, name } = subscriber;
  const call = via === undefined ? null : tools.code.callAt(via);
  const index = call === null ? -1 : indexOfPassedMessage(call, fn);
  const message = call?.arguments[index];
  if (call !== null && message !== undefined && isRepeatedFor(call, message)) {
    tools.verdict.refuse(
      'subscriber-shape',
      `${describe(call)} calls '${name}' several times for one message, and the inbox would skip all but the first. Move the loop into '${name}'.`,
    );
    return null;
  }
  const source = call === null || message === undefined ? null : findSource(message, call);
  if (message !== undefined && source !== null) {
    linkSource(tools, subscriber, message, source);
    return nameParameter(tools, fn, index, false);
  }
  const wrapper = call === null ? 'Its wrapper' : describe(call);
  tools.verdict.refuse(
    'message-part',
    `${wrapper} gives '${name}' only a part of the message, which has no eventId. Pass the whole message as a further argument.`,
  );
  return null;
}

/** Prefers the client's own message if the subscriber takes it, because the wrapper then needs no edit. */
function indexOfPassedMessage(call: ts.CallExpression, fn: FunctionNode): number {
  const sources = call.arguments.map((each) => findSource(each, call));
  const first = sources.findIndex((each) => each !== null);
  const source = sources[first];
  const whole = source == null ? -1 : call.arguments.findIndex((each) => each.getText() === nameOfSource(source));
  const parameter = fn.parameters[whole];
  return parameter !== undefined && ts.isIdentifier(parameter.name) ? whole : first;
}

/** Turns the parsed body that a wrapper passes on into `fromMessage(message, body)`, since the id may be in a header. */
function linkSource({ code, edits, verdict }: Tools, { bus }: Subscriber, body: ts.Expression, source: ts.Node): void {
  const name = nameOfSource(source);
  if (bus === 'redis' || name === body.getText() || isFromMessage(body)) return;
  const { workspace, service } = code.context;
  const canImport = canImportOutbox(workspace, service, fileOf(body));
  if (name === null || !canImport) {
    verdict.notes.add(
      `${describe(body)} is only the body of the message, and a rewritten publisher sends the id beside it. Until the wrapper passes the client's whole message, or 'fromMessage(message, body)', the inbox cannot drop a copy of such a message.`,
    );
    return;
  }
  edits.set.insert(fileOf(body), body.getStart(), `fromMessage(${name}, `);
  edits.set.insert(fileOf(body), body.end, ')');
  edits.need(body, 'fromMessage', 'with-inbox');
}

/**
 * Returns the message of a Nest handler. If a `ValidationPipe` would strip `eventId` from the payload, either its class
 * gains that field or the handler gains an unvalidated parameter.
 */
function fromNest(tools: Tools, fn: FunctionNode, decorator: keyof typeof NEST_PARAMETERS): string | null {
  const { code, edits, verdict } = tools;
  const isDecorated = fn.parameters.some((each) => decoratorNames(each).length > 0);
  const payloads = isDecorated
    ? fn.parameters.filter((each) => parameterDecorator(each, decorator) !== undefined)
    : fn.parameters.slice(0, 1);
  // A decorator with an argument, such as `@Payload('id')`, may select only a part of the payload.
  let whole = payloads.find((each) => (parameterDecorator(each, decorator) ?? null) === null);
  const validated = payloads.filter((each) => !ts.isStringLiteralLike(parameterDecorator(each, decorator) ?? each));
  const hasHeaders = decorator === 'RabbitPayload' || hasNestHeaders(code.project);
  for (const parameter of validated) {
    if (!hasHeaders && NOT_OBJECT.test(parameter.type?.getText() ?? ''))
      verdict.refuse(
        'message-not-object',
        `The message of ${describe(parameter)} is not an object, so it has no eventId by which to tell a second delivery. Let the publisher send an object.`,
      );
    const stripped = findStrippedClass(fn, parameter, code.context);
    if (stripped === null) continue;
    // A field that the class gains would travel with the object, for example into a query that rejects it.
    const isPassedOn = identifiersIn(fn.body ?? fn).some(
      ({ text, parent }) => text === parameter.name.getText() && !ts.isPropertyAccessExpression(parent),
    );
    const isRejected = isInSources(code, /forbidNonWhitelisted\s*:\s*true/);
    if (isPassedOn && isDecorated && !isRejected) whole = undefined;
    else addEventId(edits, stripped);
    if (isPassedOn && whole !== undefined)
      verdict.notes.add(
        note('task', `${describe(parameter)} now has 'eventId'. Check that no query gets that object as it is.`),
      );
  }
  return namePayloadAndContext(tools, fn, decorator, whole);
}

/** The decorator of the parameter that has the headers, and the package of both, by the decorator of the payload. */
const NEST_PARAMETERS = {
  Payload: { context: 'Ctx', module: '@nestjs/microservices' },
  RabbitPayload: { context: 'RabbitRequest', module: '@golevelup/nestjs-rabbitmq' },
} as const;

/** Returns the payload together with the context, which has the headers. Parameters that are missing are added. */
function namePayloadAndContext(
  tools: Tools,
  fn: FunctionNode,
  decorator: keyof typeof NEST_PARAMETERS,
  whole: ts.ParameterDeclaration | undefined,
): string | null {
  const { set } = tools.edits;
  const { context: contextDecorator, module } = NEST_PARAMETERS[decorator];
  const added: string[] = [];
  const add = (names: [string, string], by: string | null): string => {
    const name = freeName(names, takenNames(fn));
    const prefix = by === null ? '' : `@${by}() `;
    added.push(`${prefix}${name}?: unknown`);
    if (by !== null) set.need(fileOf(fn), by, module);
    return name;
  };
  const isPlain = whole !== undefined && fn.parameters.every((each) => decoratorNames(each).length === 0);
  // Without decorators, Nest passes only the payload, and golevelup the client's message too.
  const isPositional = isPlain && decorator === 'RabbitPayload';
  if (isPlain && !isPositional) {
    set.insert(fileOf(fn), whole.getStart(), `@${decorator}() `);
    set.need(fileOf(fn), decorator, module);
  }
  let payload: string | null;
  if (whole === undefined) payload = add(['message', 'wholeMessage'], decorator);
  else payload = nameParameter(tools, fn, fn.parameters.indexOf(whole), false);
  const isContext = (each: ts.ParameterDeclaration): boolean =>
    parameterDecorator(each, contextDecorator) === null && ts.isIdentifier(each.name);
  const present = isPositional ? fn.parameters[1] : fn.parameters.find(isContext);
  const addedDecorator = isPositional ? null : contextDecorator;
  const context = present?.name.getText() ?? add(['context', 'messageContext'], addedDecorator);
  if (added.length > 0) addParameter(tools.edits, fn, added.join(', '));
  if (payload === null) return null;
  if (present !== undefined && !ts.isIdentifier(present.name)) return payload;
  return `{ ${renderProperty('payload', payload)}, ${renderProperty('context', context)} }`;
}

function renderProperty(key: string, value: string): string {
  return key === value ? key : `${key}: ${value}`;
}

/**
 * Declares `eventId` in a payload's class. A ValidationPipe with a whitelist drops or rejects a field that is not
 * declared.
 */
function addEventId(edits: ScopeEdits, type: ts.ClassDeclaration): void {
  const file = fileOf(type);
  const { text, style } = edits.set.open(file);
  const last = type.members.at(-1);
  const indent = last === undefined ? style.indent : indentAt(text, last.getStart());
  const lines = [
    '',
    '',
    `${indent}@IsOptional()`,
    `${indent}@IsString()`,
    `${indent}eventId?: string${style.semicolon}`,
  ];
  if (!edits.isNew(type, 'eventId')) return;
  edits.set.insert(
    file,
    ts.getTrailingCommentRanges(text, type.members.end)?.at(-1)?.end ?? type.members.end,
    lines.join(style.eol),
  );
  for (const name of ['IsOptional', 'IsString']) edits.set.need(file, name, 'class-validator');
}

function addParameter(edits: ScopeEdits, fn: FunctionNode, text: string): void {
  const last = fn.parameters.at(-1);
  if (last === undefined) edits.set.insert(fileOf(fn), fn.parameters.end, text);
  else edits.set.insert(fileOf(fn), last.end, `, ${text}`);
}

/**
 * Returns the name of a parameter, or null after a refusal. A missing one is added, and a destructured one gets a name.
 * `isEnvelope`: the broker's client passes the argument itself, so a field `message` in it is the whole message.
 */
function nameParameter({ edits, verdict }: Tools, fn: FunctionNode, index: number, isEnvelope: boolean): string | null {
  const file = fileOf(fn);
  const parameter = fn.parameters[index];
  const fresh = freeName(['message', 'delivery'], takenNames(fn));
  const hasParentheses = fn.getSourceFile().text[fn.parameters.pos - 1] === '(';
  if (parameter === undefined && index === fn.parameters.length && hasParentheses) {
    const declaration = /\.[cm]?tsx?$/.test(file) ? `${fresh}?: unknown` : fresh;
    addParameter(edits, fn, declaration);
    return fresh;
  }
  if (parameter !== undefined && parameter.dotDotDotToken === undefined && ts.isIdentifier(parameter.name))
    return parameter.name.text;
  const pattern = parameter !== undefined && ts.isObjectBindingPattern(parameter.name) ? parameter.name : undefined;
  // Kafka's `{ message }` is the whole message. A job's `{ data }` lacks the job id, and `{ content }` the headers.
  if (isEnvelope && pattern?.elements.some((each) => each.getText() === 'message') === true) return '{ message }';
  if (pattern === undefined || fn.body === undefined || !ts.isBlock(fn.body)) {
    verdict.refuse(
      'message-part',
      `${describe(fn)} has no name for its whole message. Give the message a parameter of its own.`,
    );
    return null;
  }
  const { text, style } = edits.set.open(file);
  const parts = bindingNames(pattern);
  const assignsPart = (node: ts.Node): boolean =>
    ts.isIdentifier(node) && parts.includes(node.text) && isAssignedAt(node);
  const keyword = findIn(fn.body, assignsPart) === undefined ? 'const' : 'let';
  const indent = indentAt(text, fn.body.statements[0]?.getStart() ?? fn.getStart());
  edits.set.replace(file, { start: pattern.getStart(), end: pattern.end }, fresh);
  edits.set.replace(
    file,
    { start: fn.body.getStart(), end: fn.body.getStart() + 1 },
    `{${style.eol}${indent}${keyword} ${pattern.getText()} = ${fresh};`,
  );
  return fresh;
}
