/**
 * Finds the statements that belong to one send (its block), and moves them into `captureCall`, which stores the message
 * and runs them after the commit:
 *
 *   await captureCall(bus, { method: 'send', args: [record] }, async (...args) => {
 *     await producer.connect(); await producer.send(...args); await producer.disconnect();
 *   });
 *
 * Upkeep is a statement that checks the client or talks to the broker without publishing, and set-up is the upkeep
 * before the publish. The client and the arguments are hoisted: they become options of `captureCall`, and so are
 * evaluated before the block.
 */
import { ts } from '../../../../core/typescript.js';
import {
  findIn,
  hasEffect,
  isAssignment,
  isAsync,
  isFunctionNode,
  isInTry,
  isInside,
  statementOf,
  unwrap,
  type StatementList,
} from '../../../../editing/ast.js';
import { linesAround } from '../../../../editing/edits.js';
import {
  assignedNames,
  declaredNames,
  findVariable,
  freeName,
  identifiersIn,
  takenNames,
} from '../../../../editing/scope.js';
import { indentAt, quoted } from '../../../../editing/style.js';
import { mayGuess } from '../../../engine/guesses.js';
import { testsClientState } from '../../reading/calls/client-publish.js';
import { onlyObserves } from '../../reading/calls/observing-calls.js';
import { isOnKnownClient } from '../../reading/calls/outside-effects.js';
import type { Code } from '../../reading/code/code.js';
import { fileOf, isPublish, isQuery, receiverOf, type PublishStep, type TraceStep } from '../../reading/code/steps.js';
import { hasExit, isTail, useOf } from '../../reading/code/uses.js';
import type { ScopeState } from '../edits/scope-edits.js';
import { isNoteSend } from '../edits/send-notes.js';
import { toBlock } from '../edits/wrap.js';
import { readForeignCall } from '../../reading/trace/actions.js';
import { stepsUnder } from '../../reading/trace/step-index.js';

/** The statements that talk to the broker for one publish. They move into the callback of `captureCall`. */
export interface SendBlock {
  /** Set-up from further up, which moves down past the statements that build the message. */
  readonly setUp: readonly ts.Statement[];
  /** The statement of the publish, and those after it that belong to it. */
  readonly statements: readonly [ts.Statement, ...ts.Statement[]];
  /** The block returns from its function, so the `captureCall` is returned in its place. */
  readonly isReturned: boolean;
  /** The client can be evaluated before the block runs. */
  readonly hasClient: boolean;
  /** Its function is not async, and it throws at once if the client is missing. */
  readonly isGuarded?: boolean;
}

/** Returns the block of a publish. Null if the client's call is all there is, or if the block cannot be cut out. */
export function findSendBlock(state: ScopeState, step: PublishStep): SendBlock | null {
  let place = statementOf(step.call);
  let found: SendBlock | null = null;
  while (place !== null) {
    found = blockAt(state, step, place) ?? found;
    // A block cannot reach beyond the statements that the scope wraps.
    const isTop = step.frame.statements?.includes(place.statement) === true;
    if (isTop || !canLift(state, step, place)) break;
    place = statementOf(place.list.parent);
  }
  return found;
}

/** Returns a block of nothing but the statement of a publish, or null if that cannot be awaited. */
export function blockOfCall({ call, frame, client }: PublishStep): SendBlock | null {
  const statement = statementOf(call)?.statement;
  if (statement === undefined) return null;
  if (!isAsync(frame.fn)) return null;
  if (ts.isOptionalChain(call) || ts.isOptionalChain(client)) return null;
  const isAlone =
    (ts.isExpressionStatement(statement) || ts.isReturnStatement(statement)) &&
    statement.getText().replace(/^(?:return |await )+|;$/g, '') === call.getText();
  const canHoist = call.arguments.every((each) => !ts.isSpreadElement(each) && !isFunctionNode(each));
  const isReturned = ts.isReturnStatement(statement);
  if (!isAlone || !canHoist || hasEffect(client)) return null;
  if (isReturned && frame.parent === null) return null;
  return { setUp: [], statements: [statement], isReturned, hasClient: true };
}

interface Place {
  readonly statement: ts.Statement;
  readonly list: StatementList;
}

/** A block can take in a `try` around the publish, or an `if` that only asks whether the client is there. */
function canLift(state: ScopeState, step: PublishStep, { statement, list }: Place): boolean {
  const { parent } = list;
  const isTryBlock = ts.isTryStatement(parent) && parent.tryBlock === list;
  const isClientCheck = ts.isIfStatement(parent) && testsClientState(state.code, step, parent.expression);
  if (!isTryBlock && !isClientCheck) return false;
  const before = list.statements.slice(0, list.statements.indexOf(statement));
  return before.every((each) => isUpkeep(state, step, each) || isLog(state.code, each));
}

function isLog(code: Code, statement: ts.Statement): boolean {
  return (
    ts.isExpressionStatement(statement) &&
    ts.isCallExpression(statement.expression) &&
    onlyObserves(code, statement.expression)
  );
}

function stepsIn({ steps }: ScopeState, { frame }: PublishStep, node: ts.Node): readonly TraceStep[] {
  return stepsUnder(steps, { frame, node });
}

/** Whether a statement checks the client or talks to the broker, and neither queries nor publishes. */
function isUpkeep(state: ScopeState, step: PublishStep, statement: ts.Node): boolean {
  const inner = stepsIn(state, step, statement);
  if (inner.some((each) => isQuery(each) || isPublish(each))) return false;
  const isGuard = ts.isIfStatement(statement) && testsClientState(state.code, step, statement.expression);
  return isGuard || inner.some((each) => each.kind === 'external' && each.role === 'broker');
}

/**
 * Returns the block around a statement that holds the publish: the upkeep beside it, and what uses the variables of
 * those. Null if no block is needed, or if moving it would change what the code does.
 */
function blockAt(state: ScopeState, step: PublishStep, { statement, list }: Place): SendBlock | null {
  const siblings = list.statements.filter((each) => step.frame.statements?.some((top) => isInside(each, top)) ?? true);
  const index = siblings.indexOf(statement);
  const blockVariables = new Set<string>();
  const usesBlockVariable = (node: ts.Node): boolean =>
    identifiersIn(node).some(({ text }) => blockVariables.has(text));
  const addVariables = (each: ts.Statement): void =>
    [...declaredNames(each), ...assignedNames(each)].forEach((name) => blockVariables.add(name));

  // Collect the set-up before the publish.
  const setUp: ts.Statement[] = [];
  for (const each of siblings.slice(0, index)) {
    if (!isUpkeep(state, step, each) && !usesBlockVariable(each)) continue;
    setUp.push(each);
    addVariables(each);
  }
  const isHoistable = (node: ts.Node): boolean =>
    !usesBlockVariable(node) &&
    identifiersIn(node).every(
      (name) =>
        !isInside(findVariable(name, name.text) ?? list, statement) ||
        isInside(findVariable(name, name.text) ?? list, node),
    );
  const hasClient = isHoistable(step.client) && setUp.every((each) => !mayAssign(each, step));
  const canHoist = step.call.arguments.every(
    (each) => isHoistable(each) && !ts.isSpreadElement(each) && !isFunctionNode(each),
  );

  // Extend the block to the last statement after the publish that belongs to it.
  addVariables(statement);
  let last = index;
  for (const [at, each] of siblings.entries()) {
    if (at <= index) continue;
    if (!isUpkeep(state, step, each) && !usesBlockVariable(each)) continue;
    for (const taken of siblings.slice(last + 1, at + 1)) addVariables(taken);
    last = at;
  }
  const isReturned = [...setUp, ...siblings.slice(index, last + 1)].some(hasExit);
  const tail = isReturned ? siblings.slice(index + 1) : siblings.slice(index + 1, last + 1);
  const all = [...setUp, statement, ...tail];
  const isLifted = statementOf(step.call)?.statement !== statement;
  const hasOwnUpkeep =
    isLifted &&
    (ts.isIfStatement(statement) ||
      (ts.isTryStatement(statement) &&
        statement.finallyBlock !== undefined &&
        isUpkeep(state, step, statement.finallyBlock)));

  // Without upkeep, wrapping the client is enough.
  if (setUp.length + tail.length === 0 && !hasOwnUpkeep) return null;
  if (setUp.length === 0 && !hasOwnUpkeep && last === index) return null;

  // The remaining checks decide whether the block can move into a callback.
  const firstIndex = setUp[0] === undefined ? index : siblings.indexOf(setUp[0]);
  const stays = siblings.slice(firstIndex, index).filter((each) => !setUp.includes(each));
  const isOfSend = (each: ts.Statement): boolean =>
    isUpkeep(state, step, each) ||
    isLog(state.code, each) ||
    usesBlockVariable(each) ||
    findIn(
      each,
      (node) =>
        isAssignment(node) ||
        (ts.isCallExpression(node) && !onlyObserves(state.code, node)) ||
        ts.isAwaitExpression(node),
    ) === undefined;
  // At outbox-only the block does not run, so it must not hold other work, or the `await` of other work.
  const holdsOtherWork =
    useOf(step.call).node.pos >= statement.end || !tail.every((each) => isOfSend(each) || isPause(state, step, each));
  if (holdsOtherWork || !canHoist) return null;
  const isClientCertain = hasClient && !mayLackClient(state.code, step, statement);
  if (!isClientCertain && step.bus.needsClient === true) return null;
  if (ts.isOptionalChain(step.client)) return null;
  if (!isUnconditional(step, statementOf(step.call)?.statement ?? statement)) return null;
  const lastStatement = all.at(-1) ?? statement;
  // Only a `return` at the end of a helper can move into the callback.
  if (isReturned && (step.frame.parent === null || !isTail(lastStatement, step.frame.fn))) return null;
  const isOtherEffect = (inner: TraceStep): boolean => inner !== step && (isQuery(inner) || isPublish(inner));
  if (all.some((each) => stepsIn(state, step, each).some(isOtherEffect))) return null;
  // The code that stays outside the block must need neither the client nor the block's variables.
  if (stays.some((each) => each.getText().includes(step.client.getText()))) return null;
  if (list.statements.some((each) => each.pos >= lastStatement.end && usesBlockVariable(each))) return null;
  if (all.some((each) => [...assignedNames(each)].some((name) => isUsedLater(step, name, all)))) return null;
  return { setUp, statements: [statement, ...tail], isReturned, hasClient };
}

/** A pause before the connection is closed lets the client flush. */
function isPause(state: ScopeState, step: PublishStep, statement: ts.Statement): boolean {
  const calls = stepsIn(state, step, statement).filter((each) => each.kind === 'external');
  const { code } = state;
  const pauses = (call: ts.Node): boolean => {
    if (!ts.isCallExpression(call) || isOnKnownClient(code, call)) return false;
    if (readForeignCall(code, call).usual === 'timer') return true;
    return /^(?:sleep|delay|wait)\(/.test(call.getText()) && mayGuess(code.context, 'computing-call');
  };
  return calls.length > 0 && calls.every(({ node, parts = [node] }) => parts.every(pauses));
}

/**
 * True if the code allows for a missing client, with `?.` or an `if` around the publish. A check that calls a method,
 * as `link.isConnected()` does, shows that the objects are there.
 */
function mayLackClient(code: Code, step: PublishStep, statement: ts.Statement): boolean {
  const isCheck = (node: ts.Node): boolean =>
    ts.isIfStatement(node) &&
    isInside(step.call, node) &&
    !/^(?:this\.)?(?!this\.)\w+\.\w+\(\)$/.test(node.expression.getText()) &&
    testsClientState(code, step, node.expression);
  return ts.isOptionalChain(step.call) || findIn(statement, isCheck) !== undefined;
}

/** Set-up that is not a call on the client itself may be what creates it. */
function mayAssign(statement: ts.Statement, { client }: PublishStep): boolean {
  return !statement
    .getText()
    .replace(/^await /, '')
    .startsWith(`${client.getText()}.`);
}

/** True if the publish runs whenever its statement does, unlike in `ready && publish()`. */
function isUnconditional({ call }: PublishStep, statement: ts.Statement): boolean {
  const isSimple =
    ts.isExpressionStatement(statement) || ts.isVariableStatement(statement) || ts.isReturnStatement(statement);
  const branch = ts.findAncestor(call, (node) => {
    if (node === statement) return 'quit';
    return ts.isConditionalExpression(node) || ts.isBinaryExpression(node);
  });
  return isSimple && branch === undefined;
}

function isUsedLater({ frame }: PublishStep, name: string, block: readonly ts.Statement[]): boolean {
  const end = block.at(-1)?.end ?? 0;
  return identifiersIn(frame.fn).some((node) => node.text === name && node.pos >= end);
}

/** Replaces a block by its `captureCall`. */
export function writeSendBlock({ edits }: ScopeState, step: PublishStep, block: SendBlock): void {
  const { call, client, method, bus, frame } = step;
  const { setUp, statements, isReturned, hasClient, isGuarded = false } = block;
  const file = fileOf(call);
  const { text, style } = edits.set.open(file);
  const withComments = (node: ts.Node): { start: number; end: number } => ({
    start: ts.getLeadingCommentRanges(text, node.pos)?.[0]?.pos ?? node.getStart(),
    end: ts.getTrailingCommentRanges(text, node.end)?.at(-1)?.end ?? node.end,
  });
  const range = { start: statements[0].getStart(), end: withComments(statements.at(-1) ?? statements[0]).end };
  const indent = indentAt(text, range.start);
  const args = freeName(['args', 'message'], takenNames(frame.fn));
  const receiver = receiverOf(step);
  const noted = isNoteSend(unwrap(receiver)) ? receiver.getText() : `noteSend(${receiver.getText()})`;
  const send = `${text.slice(range.start, receiver.getStart())}${noted}${text.slice(receiver.end, call.arguments.pos)}...${args}${text.slice(call.end - 1, range.end)}`;
  const body = [...setUp.map(withComments).map(({ start, end }) => text.slice(start, end)), send].join(
    `${style.eol}${indent}`,
  );
  const argumentRange = { start: call.arguments.pos, end: call.end - 1 };
  const given = edits.set.rendered(file, argumentRange);
  edits.set.drop(file, argumentRange);
  const readsClient = bus.needsClient === true || !/^(?:kafkajs|amqplib)$/.test(bus.file);
  const fields = [
    ...(isGuarded || (hasClient && readsClient) ? [`client: ${client.getText()}`] : []),
    `method: ${quoted(style, method)}`,
    `args: [${given}]`,
    'notesSend: true',
    ...(isGuarded ? ['isGuarded: true'] : []),
  ];
  // Arguments of several lines move one level in, together with their option.
  let options = `{ ${fields.join(', ')} }`;
  if (given.includes('\n'))
    options = toBlock(`${fields.join(`,${style.eol}${indent}`)}${style.trailingComma}`, indent, style);
  const isAwaited = isAsync(frame.fn) && (!isReturned || isInTry(statements[0]));
  let head = isReturned ? 'return ' : '';
  if (isAwaited) head += 'await ';
  const modifier = isAsync(frame.fn) ? 'async ' : '';
  const callback = `${modifier}(...${args}) => ${toBlock(body, indent, style)}`;
  for (const each of setUp) edits.set.replace(file, linesOf(text, withComments(each)), '');
  edits.set.replace(file, range, `${head}captureCall(${bus.name}, ${options}, ${callback})${style.semicolon}`);
  edits.needFunction(call, 'captureCall');
  edits.needFunction(call, 'noteSend');
}

/**
 * Returns the range to delete for a statement: its lines and the blank lines after them, or only itself if it starts
 * mid-line.
 */
function linesOf(
  text: string,
  range: { readonly start: number; readonly end: number },
): { start: number; end: number } {
  const { start } = linesAround(text, range);
  if (start === range.start && !/(?:^|\n)$/.test(text.slice(start - 1, start))) return range;
  const rest = /^(?:[ \t]*\r?\n)+/.exec(text.slice(range.end))?.[0] ?? '';
  return { start: text.lastIndexOf('\n', range.start - 1) + 1, end: range.end + rest.length };
}
