import type { CallFact, Expression, FunctionFact, Step } from '../../ir/facts.js';
import { boundNames } from '../../ir/visit.js';
import type { ResolvedCall } from '../../core/finding.js';
import { isLogged, isRecorded, rethrows, throwsAfter } from './catch-handlers.js';
import { calledName } from './publishes.js';
import { contains, dottedName, isExpression, lastName, type SyntaxNode, type SyntaxTree } from './syntax-tree.js';
import type { Unit, Units } from './units.js';

/** Why a failed send does not keep the relay from marking the row. */
export type SendFault = 'not-awaited' | 'observable' | 'unconfirmed' | 'caught' | 'settled' | 'finally';

/**
 * How a failure of the send shows at one point of the code:
 * - `promise`: as a rejection; `thrown`: as an exception; `observable`: to a subscriber.
 * - `caught`, `settled`: at most in a value, which somebody has to test.
 * - `unconfirmed`, `not-awaited`, `finally`, `unsubscribed`: not at all.
 * - `handled`: the code deals with it, or is not understood.
 */
type Signal = SendFault | 'promise' | 'thrown' | 'unsubscribed' | 'handled';

/** The function through which a failure is followed. */
export interface SendingFunction {
  readonly unit: Unit;
  readonly units: Units;
  readonly tree: SyntaxTree;
  readonly fact: FunctionFact;
  /** The call that marks the row; null in a helper that only sends. */
  readonly mark: CallFact | null;
  /** The number of helpers between the relay and this function. */
  readonly depth: number;
}

/** A node, and the child of it that contains the send. */
interface Edge<Node> {
  readonly node: Node;
  readonly child: SyntaxNode;
}

const CONFIRMS = /^(?:waitForConfirms\w*|flush)$/;
const MAX_DEPTH = 4;

/** Returns why the mark runs although the send has failed, or null if it does not or that cannot be decided. */
export function findSendFault(
  send: ResolvedCall,
  mark: ResolvedCall,
  { unit, units }: Pick<SendingFunction, 'unit' | 'units'>,
): SendFault | null {
  const tree = units.treeOf(unit);
  const start = Math.min(send.span.start, mark.span.start);
  const fact = tree.findFunction({ start, end: mark.span.end });
  const marking = tree.findCall(mark.span);
  if (fact === undefined || marking === undefined) return null;
  const signal = follow(send, { unit, units, tree, fact, mark: marking, depth: 0 });
  if (signal === 'unsubscribed') return 'observable';
  return signal === 'promise' || signal === 'thrown' || signal === 'handled' ? null : signal;
}

/** Follows the failure from a call outwards, to the statement before the mark or to the end of the function. */
function follow(send: ResolvedCall, frame: SendingFunction): Signal {
  const { tree, fact, mark } = frame;
  const call = tree.findCall(send.span);
  if (call === undefined) return 'handled';
  let signal = signalOf(send, call, frame);
  let child: SyntaxNode = call;
  let isReturned = false;
  const markPath = mark === null ? [] : tree.ancestors(mark);
  for (const node of tree.ancestors(call)) {
    if (signal === 'handled' || (node.kind === 'function' && node.id === fact.id)) break;
    if (isExpression(node)) {
      signal = throughExpression(signal, { node, child }, frame);
      isReturned = false;
    } else if (isExpression(child)) {
      signal = throughStatement(signal, node, frame);
      isReturned = node.kind === 'return';
    } else if (node.kind === 'try' && signal === 'thrown' && node.block.includes(child)) {
      signal = throughTry(node, frame);
    }
    if (markPath.includes(node)) {
      const isOtherBranch =
        node.kind === 'if' &&
        !isExpression(child) &&
        node.otherwise.some((step) => markPath.includes(step)) !== node.otherwise.includes(child);
      if (isOtherBranch) return 'handled';
      break;
    }
    child = node;
  }
  if (mark !== null && isReturned) return 'handled';
  return signal === 'unconfirmed' || signal === 'not-awaited' ? throughConfirmation(signal, call, frame) : signal;
}

/** A later wait for the broker's confirmation reports the failure in place of the send. */
function throughConfirmation(signal: Signal, send: CallFact, frame: SendingFunction): Signal {
  const { unit, fact, mark } = frame;
  const end = mark?.start ?? fact.end;
  const confirm = unit.calls.find(
    (call) => CONFIRMS.test(calledName(call)) && call.span.start >= send.end && call.span.end <= end,
  );
  if (confirm !== undefined) return follow(confirm, frame);
  return waitsForConfirms(frame) ? 'handled' : signal;
}

function signalOf(send: ResolvedCall, call: CallFact, frame: SendingFunction): Signal {
  const { callee } = send;
  if (callee.kind === 'project') return signalOfHelper(callee.functions, frame);
  if (call.args.some(({ kind }) => kind === 'function')) return 'handled';
  if (callee.kind === 'unknown') return 'promise';
  if (callee.module === '@nestjs/microservices' && /^(?:emit|send)$/.test(callee.member ?? '')) return 'observable';
  if (/^amqplib\b/.test(callee.module) && !/Wrapper/.test(callee.type ?? '')) {
    // Both methods return a boolean. Only a callback after the options gets the broker's answer.
    const callbackIndex = { publish: 4, sendToQueue: 3 }[callee.member ?? ''];
    if (callbackIndex !== undefined) return call.args.length > callbackIndex ? 'handled' : 'unconfirmed';
  }
  return 'promise';
}

/** Returns what the caller of a helper sees of a failed send, if all implementations and sends agree. */
function signalOfHelper(functions: readonly Pick<ResolvedCall, 'span'>[], { units, depth }: SendingFunction): Signal {
  if (depth >= MAX_DEPTH) return 'promise';
  const signals = functions.flatMap(({ span }): readonly Signal[] => {
    const unit = units.at(span);
    if (unit === null) return [];
    const tree = units.treeOf(unit);
    const fact = tree.facts.functions.find((each) => contains(span, each)) ?? tree.findFunction(span) ?? unit.fact;
    const publishing = unit.calls.filter((call) => call.effects.publish && contains(fact, call.span));
    return publishing
      .filter((call) => !publishing.some((inner) => inner !== call && contains(call.span, inner.span)))
      .filter((call) => !isFallback(call, tree))
      .map((call) => follow(call, { unit, units, tree, fact, mark: null, depth: depth + 1 }))
      .map((signal) => (signal === 'thrown' ? 'promise' : signal));
  });
  if (signals.includes('handled')) return 'handled';
  return signals.includes('promise') ? 'promise' : (signals[0] ?? 'promise');
}

/** Returns whether a call is in a `catch` block, as a send to a dead-letter queue is. */
export function isFallback({ span }: ResolvedCall, tree: SyntaxTree): boolean {
  const call = tree.findCall(span);
  return call !== undefined && tree.isInCatch(call);
}

function throughExpression(signal: Signal, { node, child }: Edge<Expression>, frame: SendingFunction): Signal {
  if (node.kind === 'await') return signal === 'promise' ? 'thrown' : signal;
  if (node.kind === 'function') return signal === 'thrown' ? 'promise' : signal;
  if (node.kind === 'call') return throughCall(signal, { node, child }, frame);
  if (node.kind === 'choice' && node.first !== child) return signal;
  if (['cast', 'array', 'spread', 'member'].includes(node.kind)) return signal;
  if (node.kind === 'other' && node.operator === 'void') return signal;
  return signal === 'thrown' || (signal === 'unconfirmed' && node.kind !== 'new') ? signal : 'handled';
}

function throughCall(signal: Signal, { node: call, child }: Edge<CallFact>, frame: SendingFunction): Signal {
  const name = lastName(call);
  const isReceiver = call.callee === child;
  if (signal === 'thrown' || signal === 'unconfirmed' || signal === 'not-awaited') return signal;
  if (/^(?:lastValueFrom|firstValueFrom|toPromise)$/.test(name)) return signal === 'observable' ? 'promise' : signal;
  if (isReceiver && name === 'pipe') {
    const operator = call.args.find((arg) => arg.kind === 'call' && lastName(arg) === 'catchError');
    return operator?.kind === 'call' ? throughCallback(signal, operator.args[0], frame) : signal;
  }
  if (isReceiver && name === 'catch') return throughCallback(signal, call.args[0], frame);
  if (isReceiver && name === 'finally')
    return frame.mark !== null && contains(call, frame.mark) && signal === 'promise' ? 'finally' : signal;
  if (isReceiver && name === 'then') {
    const [onSuccess, onFailure] = call.args;
    const takesValue = onSuccess?.kind !== 'function' || frame.units.parametersOf(frame.unit.file, onSuccess.id).length;
    if (signal !== 'promise') return takesValue ? 'handled' : signal;
    return frame.mark !== null && contains(call, frame.mark) ? 'handled' : throughCallback(signal, onFailure, frame);
  }
  if (name === 'subscribe' && signal === 'observable')
    return frame.mark !== null && contains(call, frame.mark) ? 'handled' : 'not-awaited';
  if (isReceiver) return 'handled';
  if (name === 'allSettled') return signal === 'promise' ? 'settled' : signal;
  if (name === 'forEach') return signal === 'promise' ? 'not-awaited' : signal;
  return /^(?:all|race|map|flatMap|then)$/.test(name) ? signal : 'handled';
}

function throughCallback(signal: Signal, handler: Expression | undefined, frame: SendingFunction): Signal {
  if (handler === undefined || (signal !== 'promise' && signal !== 'observable')) return signal;
  const { functions } = frame.tree.facts;
  const fact =
    handler.kind === 'function' ? functions[handler.id] : functions.find(({ name }) => name === lastName(handler));
  if (fact === undefined) return /log|console|warn|noop|ignore/i.test(dottedName(handler)) ? 'caught' : 'handled';
  if (rethrows(fact.body, frame)) return signal;
  return isRecorded(fact.body, frame) ? 'handled' : 'caught';
}

/** Applies the statement that consumes the value. */
function throughStatement(signal: Signal, step: Step, frame: SendingFunction): Signal {
  if (['thrown', 'unconfirmed', 'not-awaited', 'unsubscribed'].includes(signal) || step.kind === 'return')
    return signal;
  if (step.kind === 'declare') {
    if (isUsed(boundNames(step.binding), frame)) return 'handled';
  } else if (step.kind !== 'expression') return 'handled';
  if (signal === 'promise') return 'not-awaited';
  return signal === 'observable' ? 'unsubscribed' : signal;
}

function throughTry(step: Extract<Step, { kind: 'try' }>, frame: SendingFunction): Signal {
  const { tree, mark } = frame;
  const markPath = mark === null ? [] : tree.ancestors(mark);
  const hasMark = (steps: readonly Step[] | null): boolean => (steps ?? []).some((each) => markPath.includes(each));
  if (hasMark(step.block) || hasMark(step.handler)) return 'handled';
  const steps = [...step.block, ...(step.handler ?? [])];
  if (hasMark(step.finalizer)) return isRecorded(steps, frame) ? 'handled' : 'finally';
  if (step.handler === null || rethrows(step.handler, frame)) return 'thrown';
  if (throwsAfter(step, frame)) return 'handled';
  const leaves = tree.descendants(step.handler).some(({ kind }) => kind === 'jump' || kind === 'return');
  if (mark !== null && leaves) return 'handled';
  return isRecorded(steps, frame) ? 'handled' : 'caught';
}

function isUsed(names: readonly string[], { tree, fact }: SendingFunction): boolean {
  return tree
    .descendants(fact.body)
    .some((node) => node.kind === 'name' && names.includes(node.name) && !isLogged(node, tree));
}

function waitsForConfirms({ unit, units, tree, fact, mark }: SendingFunction): boolean {
  // A helper that builds its own promise settles it from a delivery report.
  const buildsPromise = tree
    .descendants(fact.body)
    .some((node) => node.kind === 'new' && lastName(node.callee) === 'Promise');
  return (
    (mark === null && buildsPromise) ||
    units.within(unit).some(({ calls }) => calls.some((call) => CONFIRMS.test(calledName(call))))
  );
}
