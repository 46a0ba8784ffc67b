import type { Subscriber } from '../../../core/finding.js';
import { note } from '../../../core/note.js';
import { ts } from '../../../core/typescript.js';
import { decoratorNames, decoratorsOf, enclosingFunction, findIn, type FunctionNode } from '../../../editing/ast.js';
import { freeName, identifiersIn, takenNames } from '../../../editing/scope.js';
import { indentAt } from '../../../editing/style.js';
import { supports } from '../../../scaffold/api-level.js';
import { canImportOutbox } from '../../../workspace/libraries.js';
import type { Verdict } from '../../engine/verdict.js';
import type { ScopeEdits } from '../shared/edits/scope-edits.js';
import { hasNestHeaders } from '../shared/rules/id-place.js';
import { isFromMessage } from '../shared/subscriber-rules/inbox-headers.js';
import { findStrippedClass, parameterDecorator } from '../shared/subscriber-rules/stripped-id.js';
import type { Code } from '../shared/trace/code.js';
import { methodOf } from '../shared/trace/external-calls.js';
import { isInSources } from '../shared/trace/sources.js';
import { describe, fileOf } from '../shared/trace/trace.js';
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
  if (subscriber.via === undefined && (subscriber.isLoop === true || takesBatch(fn)))
    return fromLoop(tools, subscriber, fn);
  const decorator = PAYLOAD_DECORATORS[subscriber.bus];
  const message =
    subscriber.via !== undefined
      ? fromWrapper(tools, subscriber, fn)
      : decorator !== undefined
        ? fromNest(tools, fn, decorator)
        : nameOf(tools, fn, indexOfMessage(subscriber, fn), true);
  if (message === null) return null;
  return { body: fn.body, message };
}

/** Like `findDelivery`, in the function to which a subscriber passes its arguments. */
export function forwardDelivery(
  tools: Tools,
  { message }: Delivery,
  from: FunctionNode,
  to: FunctionNode,
): Delivery | null {
  const index = from.parameters.findIndex(({ name }) => name.getText() === message);
  const name = index < 0 ? null : nameOf(tools, to, index, false);
  if (name === null || to.body === undefined) return null;
  return { body: to.body, message: name };
}

function takesBatch(fn: FunctionNode): boolean {
  const name = (ts.isPropertyAssignment(fn.parent) ? fn.parent.name : fn.name)?.getText() ?? '';
  const isSqsBatch = decoratorsOf(fn).some((each) => /^@SqsMessageHandler\([^]*,\s*true\s*\)$/.test(each.getText()));
  return isSqsBatch || /Batch$/.test(name) || /\bbatch\b|EachBatch|\[\]$/.test(fn.parameters[0]?.getText() ?? '');
}

function fromLoop({ verdict }: Tools, { isLoop }: Subscriber, fn: FunctionNode): Delivery | null {
  const parameters = fn.parameters.flatMap(({ name }) => name.getText().match(/[\w$]+/g) ?? []);
  const loops: ts.ForOfStatement[] = [];
  findIn(fn, (node) => {
    if (!ts.isForOfStatement(node)) return false;
    const isOwn =
      enclosingFunction(node) === fn && parameters.includes(/^[\w$]*/.exec(node.expression.getText())?.[0] ?? '');
    if (isLoop === true ? node.awaitModifier !== undefined : isOwn) loops.push(node);
    return false;
  });
  const [loop] = loops;
  const [variable] =
    loop !== undefined && ts.isVariableDeclarationList(loop.initializer) ? loop.initializer.declarations : [];
  if (
    loop !== undefined &&
    loops.length === 1 &&
    variable !== undefined &&
    ts.isIdentifier(variable.name) &&
    ts.isBlock(loop.statement)
  )
    return { body: loop.statement, message: variable.name.text };
  verdict.refuse(
    'subscriber-shape',
    `${describe(fn)} gets several messages at once. Handle them in one 'for (const message of …) { … }', so that each can have its own transaction.`,
  );
  return null;
}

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
  const index = call?.arguments.findIndex((each) => findSource(each, call) !== null) ?? -1;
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
    noteSource(tools, subscriber, message, source);
    return nameOf(tools, fn, index, false);
  }
  tools.verdict.refuse(
    'message-part',
    `${call === null ? 'Its wrapper' : describe(call)} gives '${name}' only a part of the message, which has no eventId. Pass the whole message as a further argument.`,
  );
  return null;
}

/** Has a wrapper that passes on the parsed body note where that came from, since the id may be in a header. */
function noteSource({ code, edits, verdict }: Tools, { bus }: Subscriber, body: ts.Expression, source: ts.Node): void {
  const name = nameOfSource(source);
  if (bus === 'redis' || name === body.getText() || isFromMessage(body)) return;
  const { workspace, service } = code.context;
  const canImport = canImportOutbox(workspace, service, fileOf(body)) && supports(workspace, service, 'quietScope');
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

function fromNest(tools: Tools, fn: FunctionNode, decorator: keyof typeof NEST_PARAMETERS): string | null {
  const { code, edits, verdict } = tools;
  const isDecorated = fn.parameters.some((each) => decoratorNames(each).length > 0);
  const payloads = isDecorated
    ? fn.parameters.filter((each) => parameterDecorator(each, decorator) !== undefined)
    : fn.parameters.slice(0, 1);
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
  return nameParts(tools, fn, decorator, whole);
}

/** The decorator of the parameter that has the headers, and the package of both, by the decorator of the payload. */
const NEST_PARAMETERS = {
  Payload: { context: 'Ctx', module: '@nestjs/microservices' },
  RabbitPayload: { context: 'RabbitRequest', module: '@golevelup/nestjs-rabbitmq' },
} as const;

/** Returns the payload together with the context, which has the headers. Parameters that are missing are added. */
function nameParts(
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
    added.push(`${by === null ? '' : `@${by}() `}${name}?: unknown`);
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
  const payload =
    whole === undefined
      ? add(['message', 'wholeMessage'], decorator)
      : nameOf(tools, fn, fn.parameters.indexOf(whole), false);
  const present = isPositional
    ? fn.parameters[1]
    : fn.parameters.find((each) => parameterDecorator(each, contextDecorator) === null && ts.isIdentifier(each.name));
  const context = present?.name.getText() ?? add(['context', 'messageContext'], isPositional ? null : contextDecorator);
  if (added.length > 0) addParameter(tools.edits, fn, added.join(', '));
  if (payload === null || (present !== undefined && !ts.isIdentifier(present.name))) return payload;
  return `{ ${payload === 'payload' ? payload : `payload: ${payload}`}, ${context === 'context' ? context : `context: ${context}`} }`;
}

/** A ValidationPipe with a whitelist drops or rejects a field that the class does not declare. */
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
  edits.set.insert(fileOf(fn), last?.end ?? fn.parameters.end, last === undefined ? text : `, ${text}`);
}

/** Returns the name of a parameter. One that is missing is added; one that is taken apart is given a name. */
function nameOf({ edits, verdict }: Tools, fn: FunctionNode, index: number, isEnvelope: boolean): string | null {
  const file = fileOf(fn);
  const parameter = fn.parameters[index];
  const fresh = freeName(['message', 'delivery'], takenNames(fn));
  const hasParentheses = fn.getSourceFile().text[fn.parameters.pos - 1] === '(';
  if (parameter === undefined && index === fn.parameters.length && hasParentheses) {
    addParameter(edits, fn, /\.[cm]?tsx?$/.test(file) ? `${fresh}?: unknown` : fresh);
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
  const keyword =
    findIn(
      fn.body,
      (node) =>
        ts.isBinaryExpression(node) &&
        /[^=!<>]=$|^=$/.test(node.operatorToken.getText()) &&
        pattern.getText().split(/\W+/).includes(node.left.getText()),
    ) === undefined
      ? 'const'
      : 'let';
  const indent = indentAt(text, fn.body.statements[0]?.getStart() ?? fn.getStart());
  edits.set.replace(file, { start: pattern.getStart(), end: pattern.end }, fresh);
  edits.set.replace(
    file,
    { start: fn.body.getStart(), end: fn.body.getStart() + 1 },
    `{${style.eol}${indent}${keyword} ${pattern.getText()} = ${fresh};`,
  );
  return fresh;
}
