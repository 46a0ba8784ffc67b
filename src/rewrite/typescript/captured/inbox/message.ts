import type { Subscriber } from '../../../../core/finding.js';
import { ts } from '../../../../core/typescript.js';
import {
  decoratorNames,
  decoratorsOf,
  enclosingFunction,
  findIn,
  isInside,
  unwrap,
  type FunctionNode,
} from '../../../../editing/ast.js';
import { findVariable, freeName, identifiersIn, takenNames } from '../../../../editing/scope.js';
import { indentAt } from '../../../../editing/style.js';
import type { Code } from '../../trace/code.js';
import { methodOf } from '../../trace/external-calls.js';
import type { ScopeEdits } from '../scope-edits.js';
import { describe, fileOf } from '../../trace/trace.js';
import type { Verdict } from '../../../engine/verdict.js';
import { findStrippedClass, parameterDecorator } from '../../rules/stripped-id.js';
import { isInSources } from '../../trace/sources.js';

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

/** The fields in which clients keep a message, or its body. */
const CARRIER = /^(?:message|data|content|value|body|Body)$/;
const NOT_MESSAGE = /^_?(?:e|err|error|channel|pattern|topic|subject|queue\w*|)$/i;
const NOT_OBJECT = /^(?:number|boolean|bigint|(?:Readonly)?Array<.*|.*\[\])$/;

/** Finds the message of a subscriber, and gives it a parameter where it has none. Returns null after a refusal. */
export function findDelivery(
  tools: Tools,
  subscriber: Subscriber,
  fn: FunctionNode & { body: ts.Node },
): Delivery | null {
  if (subscriber.via === undefined && (subscriber.isLoop === true || takesBatch(fn)))
    return fromLoop(tools, subscriber, fn);
  const decorator = { 'nest-clientproxy': 'Payload', 'golevelup-rabbitmq': 'RabbitPayload' }[subscriber.bus];
  const message =
    subscriber.via !== undefined
      ? fromWrapper(tools, subscriber, fn)
      : decorator !== undefined
        ? fromNest(tools, fn, decorator)
        : nameOf(tools, fn, indexOfMessage(subscriber, fn), true);
  return message === null ? null : { body: fn.body, message };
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
  return name === null || to.body === undefined ? null : { body: to.body, message: name };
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
function fromWrapper(tools: Tools, { via, name }: Subscriber, fn: FunctionNode): string | null {
  const call = via === undefined ? null : tools.code.callAt(via);
  const index = call?.arguments.findIndex((each) => isWholeMessage(each, call)) ?? -1;
  const message = call?.arguments[index];
  if (call !== null && message !== undefined && isRepeatedFor(call, message)) {
    tools.verdict.refuse(
      'subscriber-shape',
      `${describe(call)} calls '${name}' several times for one message, and the inbox would skip all but the first. Move the loop into '${name}'.`,
    );
    return null;
  }
  if (index >= 0) return nameOf(tools, fn, index, false);
  tools.verdict.refuse(
    'message-part',
    `${call === null ? 'Its wrapper' : describe(call)} gives '${name}' only a part of the message, which has no eventId. Pass the whole message as a further argument.`,
  );
  return null;
}

/** A retry ends with its first success, but a loop over a list does not. */
function isRepeatedFor(call: ts.CallExpression, message: ts.Expression): boolean {
  const fn = enclosingFunction(call);
  const loop = ts.findAncestor(call, (each) => (each === fn ? 'quit' : ts.isIterationStatement(each, false)));
  if (loop === undefined) return false;
  const canEndEarly = findIn(loop, (each) => ts.isReturnStatement(each) || ts.isBreakStatement(each)) !== undefined;
  if (canEndEarly && !ts.isForOfStatement(loop) && !ts.isForInStatement(loop)) return false;
  return !identifiersIn(message).some((name) => isInside(findVariable(name, name.text) ?? call.getSourceFile(), loop));
}

function isWholeMessage(given: ts.Expression, call: ts.CallExpression, depth = 0): boolean {
  const node = unwrap(ts.isAwaitExpression(given) ? given.expression : given);
  const isWhole = (each: ts.Expression): boolean => depth < 8 && isWholeMessage(each, call, depth + 1);
  const isRaw = (each: ts.Expression): boolean => isWhole(each) && !isParsed(each);
  if (ts.isConditionalExpression(node)) return isWhole(node.whenTrue) || isWhole(node.whenFalse);
  if (ts.isBinaryExpression(node)) return isWhole(node.left);
  if (ts.isPropertyAccessExpression(node)) return CARRIER.test(node.name.text) && isRaw(node.expression);
  if (ts.isCallExpression(node)) {
    const callee = unwrap(node.expression);
    if (/^(?:toString|string|json)$/.test(methodOf(node)) && ts.isPropertyAccessExpression(callee))
      return isWhole(callee.expression);
    return (
      /parse|decode|deserialize|^String$/i.test(methodOf(node)) &&
      node.arguments[0] !== undefined &&
      isWhole(node.arguments[0])
    );
  }
  const declaration = ts.isIdentifier(node) ? findVariable(node, node.text) : null;
  if (declaration === null || enclosingFunction(declaration) !== enclosingFunction(call)) return false;
  if (ts.isParameter(declaration)) return !NOT_MESSAGE.test(declaration.name.getText());
  if (!ts.isBindingElement(declaration)) return valuesOf(declaration).some(isWhole);
  const owner = declaration.parent.parent;
  const isOfRaw = ts.isParameter(owner) || (owner.initializer !== undefined && isRaw(owner.initializer));
  return isOfRaw && CARRIER.test((declaration.propertyName ?? declaration.name).getText());
}

function valuesOf({ initializer, name, parent }: ts.VariableDeclaration): readonly ts.Expression[] {
  const isAssigned = (node: ts.Node): boolean =>
    ts.isBinaryExpression(node) && node.operatorToken.getText() === '=' && node.left.getText() === name.getText();
  const assignment = findIn(parent.parent.parent, isAssigned) as ts.BinaryExpression | undefined;
  return [initializer, assignment?.right].flatMap((each) => each ?? []);
}

function isParsed(node: ts.Expression): boolean {
  const declaration = ts.isIdentifier(node) ? findVariable(node, node.text) : null;
  const values = declaration !== null && ts.isVariableDeclaration(declaration) ? valuesOf(declaration) : [node];
  return values.some((each) => findIn(each, ts.isCallExpression) !== undefined);
}

function fromNest(tools: Tools, fn: FunctionNode, decorator: string): string | null {
  const { code, edits, verdict } = tools;
  const isDecorated = fn.parameters.some((each) => decoratorNames(each).length > 0);
  const payloads = isDecorated
    ? fn.parameters.filter((each) => parameterDecorator(each, decorator) !== undefined)
    : fn.parameters.slice(0, 1);
  let whole = payloads.find((each) => (parameterDecorator(each, decorator) ?? null) === null);
  const validated = payloads.filter((each) => !ts.isStringLiteralLike(parameterDecorator(each, decorator) ?? each));
  for (const parameter of validated) {
    if (NOT_OBJECT.test(parameter.type?.getText() ?? ''))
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
      verdict.notes.add(`${describe(parameter)} now has 'eventId'. Check that no query gets that object as it is.`);
  }
  const context = fn.parameters.find((each) => parameterDecorator(each, 'Ctx') !== undefined)?.name;
  const name =
    whole !== undefined || !isDecorated
      ? nameOf(tools, fn, whole === undefined ? 0 : fn.parameters.indexOf(whole), false)
      : addPayload(tools, fn, decorator);
  if (name === null || context === undefined || !ts.isIdentifier(context)) return name;
  return `{ ${name === 'payload' ? name : `payload: ${name}`}, ${context.text === 'context' ? 'context' : `context: ${context.text}`} }`;
}

function addPayload({ edits }: Tools, fn: FunctionNode, decorator: string): string {
  const name = freeName(['message', 'wholeMessage'], takenNames(fn));
  addParameter(edits, fn, `@${decorator}() ${name}?: unknown`);
  edits.set.need(
    fileOf(fn),
    decorator,
    decorator === 'Payload' ? '@nestjs/microservices' : '@golevelup/nestjs-rabbitmq',
  );
  return name;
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
