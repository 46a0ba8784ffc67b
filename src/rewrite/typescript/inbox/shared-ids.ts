/**
 * Asks where two different messages of a subscriber may have the same id, so that its inbox would drop the second.
 *
 * That happens if `eventId` is a field of the project's own, or in a fan-out: a worker copies one message into several,
 * as in `publish({ ...message, item })`, and each copy keeps the id.
 */
import { isForOutbox, otherPublishes, type Subscriber } from '../../../core/finding.js';
import { isWithin, type Span } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import { findIn, isFunctionNode, unwrap } from '../../../editing/ast.js';
import { findVariable, identifiersIn } from '../../../editing/scope.js';
import { copiedIdQuestion, eventIdQuestion } from '../../engine/questions/subscribers.js';
import type { Wording } from '../../engine/verdict.js';
import type { Code } from '../reading/code/code.js';
import { describe } from '../reading/code/steps.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import { hasIdInBody, mayHaveIdOnlyInHeader } from '../rules/id-place.js';
import { handlerQuestionId } from '../rules/plan-state.js';
import { findOwnEventId, readsEventId } from './own-event-id.js';

export function askAboutSharedIds(state: ScopeState, subscriber: Subscriber): void {
  const question = findSharedIdQuestion(state.code, state.host, subscriber);
  if (question !== null) state.verdict.decide({ id: handlerQuestionId(state, 'event-id'), ...question });
}

export function findSharedIdQuestion(code: Code, host: ts.Node, subscriber: Subscriber): Wording | null {
  const fanOut = findFanOut(code, subscriber);
  if (fanOut !== null) return copiedIdQuestion(describe(fanOut.call), fanOut.worker.name);
  if (getsOnlyHeaderIds(code, subscriber)) return null;
  if (readsEventId(code, host)) return eventIdQuestion(describe(host));
  const types = isFunctionNode(host) ? host.parameters.flatMap(({ type }) => type ?? []) : [];
  return findFieldQuestion(code, subscriber, types);
}

/** Asks if a publisher's message, or one of these types, has an `eventId` of its own. */
export function findFieldQuestion(code: Code, subscriber: Subscriber, types: readonly ts.Node[] = []): Wording | null {
  const field = findOwnEventId(code, [...listBodies(code, subscriber), ...types]);
  return field === undefined ? null : eventIdQuestion(describe(field.parent));
}

/** Returns the arguments of the publishes that may reach a subscriber without an id beside the body. */
function listBodies(code: Code, subscriber: Subscriber): readonly ts.Node[] {
  const { result } = code.context.analysis;
  const withHeader = publishersOf(code, subscriber).filter(({ isRewritten, keepsBody }) => isRewritten && keepsBody);
  return [
    ...result.findings.map(({ publish }) => publish),
    ...otherPublishes(result).filter(({ finding }) => finding === undefined),
  ]
    .filter((each) => reaches(each, subscriber) || (each.destination === null && each.bus === subscriber.bus))
    .filter(({ span }) => !withHeader.some((each) => isWithin(span, each.span)))
    .flatMap(({ span }) => [...(code.callAt(span)?.arguments ?? [])]);
}

function reaches(publish: Pick<Subscriber, 'destination' | 'bus'>, { destination, bus }: Subscriber): boolean {
  // The bindings of a queue of RabbitMQ are not known.
  if (/^amqp/.test(bus) && /^amqp/.test(publish.bus)) return true;
  if (destination === null) return publish.bus === bus;
  return publish.destination === destination;
}

interface Publisher {
  readonly bus: string;
  readonly span: Span;
  /** Whether it leaves the body alone, or will do so once it is rewritten. */
  readonly keepsBody: boolean;
  readonly isRewritten: boolean;
}

/** Returns the publishes that may reach a subscriber, with or without a write before them. */
function publishersOf({ context, project }: Code, subscriber: Subscriber): readonly Publisher[] {
  const { findings } = context.analysis.result;
  return [
    ...findings
      .filter((finding) => isForOutbox(finding) && reaches(finding.publish, subscriber))
      .map((finding) => ({
        ...finding.publish,
        isRewritten: finding.stage !== 'legacy',
        keepsBody:
          !hasIdInBody(project, finding.publish) &&
          (finding.stage === 'legacy' || mayHaveIdOnlyInHeader(project, finding)),
      })),
    ...otherPublishes(context.analysis.result)
      .filter((publish) => publish.reason === 'no-write' && reaches(publish, subscriber))
      .map((publish) => ({ ...publish, isRewritten: false, keepsBody: !hasIdInBody(project, publish) })),
  ];
}

/** Whether all publishers send the id beside the body. The inbox prefers such an id to a field of the body. */
function getsOnlyHeaderIds(code: Code, subscriber: Subscriber): boolean {
  const publishers = publishersOf(code, subscriber);
  return publishers.length > 0 && publishers.every(({ isRewritten, keepsBody }) => isRewritten && keepsBody);
}

/**
 * Finds a worker without an inbox that copies one message into several for this subscriber, while the id is in the
 * body. A scope would replace the id. BullMQ is exempt, since the runtime tells such jobs apart by itself.
 */
function findFanOut(
  code: Code,
  subscriber: Subscriber,
): { readonly call: ts.Node; readonly worker: Subscriber } | null {
  if (subscriber.bus === 'bullmq') return null;
  const workers = code.context.analysis.result.subscribers.filter((each) => !each.inbox && each !== subscriber);
  const unscoped = publishersOf(code, subscriber).filter(({ isRewritten }) => !isRewritten);
  for (const worker of workers) {
    const upstream = publishersOf(code, worker);
    if (upstream.length > 0 && upstream.every(({ keepsBody }) => keepsBody)) continue;
    const calls = unscoped
      .filter(({ span }) => isWithin(span, worker.span))
      .flatMap(({ span }) => code.callAt(span) ?? [])
      .filter((call) => call.arguments.some((each) => spreadsObject(each, 0)));
    const call = calls.length > 1 ? calls[0] : calls.find((each) => isRepeated(each, worker));
    if (call !== undefined) return { call, worker };
  }
  return null;
}

/** True if an argument copies an object, with `{ ...message }` or `Object.assign`, directly or through variables. */
function spreadsObject(node: ts.Node, depth: number): boolean {
  const copies = (each: ts.Node): boolean =>
    (ts.isSpreadAssignment(each) && !ts.isConditionalExpression(unwrap(each.expression))) ||
    (ts.isCallExpression(each) && each.expression.getText() === 'Object.assign');
  if (copies(node) || findIn(node, copies) !== undefined) return true;
  return (
    depth < 2 &&
    identifiersIn(node).some((name) => {
      const variable = findVariable(name, name.text);
      return variable?.initializer !== undefined && spreadsObject(variable.initializer, depth + 1);
    })
  );
}

function isRepeated(call: ts.Node, { span }: Subscriber): boolean {
  const loop = ts.findAncestor(
    call.parent,
    (node) =>
      ts.isIterationStatement(node, false) ||
      (ts.isCallExpression(node) && /\.(?:map|flatMap|forEach)$/.test(node.expression.getText())),
  );
  return (loop !== undefined && loop.getStart() >= span.start) || /\.map\(/.test(call.getText());
}
