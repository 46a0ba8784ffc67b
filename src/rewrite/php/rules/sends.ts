/** Rules for one dispatch in any kind of scope: its result, and later changes to its message. */
import { fieldOf, sourceOf, type PhpNode } from '../../../frontends/php/syntax.js';
import { argumentValues, describe, findAll, isCall, type Located } from '../reading/source/nodes.js';
import { levelsOf, rootOf, type TraceStep } from '../reading/trace/steps.js';
import { messageClass } from '../reading/trace/message-class.js';
import { findHeldEntity } from './messages.js';
import { ownMiddleware, traceAtDispatch } from '../reading/trace/middleware.js';
import { traceBody } from '../reading/trace/traces.js';
import { hasStamp } from './deferred-handlers.js';
import { withoutEnvelope } from '../reading/trace/types.js';
import type { ScopePlan } from './plan-state.js';

/** The short names of the classes with which a `catch` may take a failed send. */
export const SEND_ERRORS =
  /^(?:Throwable|Exception|RuntimeException|ExceptionInterface|\w*(?:Transport|Messenger|AMQP|Redis)\w*)$/i;

/**
 * Refuses code that changes a message after dispatching it with `DispatchAfterCurrentBusStamp`. Messenger serializes
 * such a message when the handler has ended, but a scope does so at the dispatch and would miss the change.
 */
export function checkLaterChange(plan: ScopePlan, step: TraceStep): void {
  const { verdict } = plan;
  if (!sourceOf(step.file, step.frame.fn).includes('DispatchAfterCurrentBusStamp')) return;
  checkUnflushedEntity(plan, step);
  for (const { file, node, frame } of levelsOf(step)) {
    const [argument] = argumentValues(node);
    if (argument === undefined) continue;
    const message = sourceOf(file, withoutEnvelope({ file, node: argument }));
    if (!message.startsWith('$')) continue;
    // An assignment to a property of the message, or a call on it whose result is unused, such as a setter.
    const changes = (each: PhpNode): boolean =>
      each.start >= node.end &&
      sourceOf(file, fieldOf(each, 'object')) === message &&
      (each.field === 'left' ||
        each.parent?.field === 'left' ||
        (isCall(each) && useOf({ file, node: each }) === 'discarded'));
    const [change] = findAll([frame.fn], changes);
    if (change !== undefined)
      verdict.refuse(
        'message-changed-behind',
        `${describe({ file, node: change })} changes a message that Messenger has not sent yet, and the stored one would lack the change. Move it before the dispatch.`,
      );
  }
}

/** The flush that follows gives a new entity its id, and runs its callbacks. */
function checkUnflushedEntity({ code, verdict }: ScopePlan, publish: TraceStep): void {
  const message = levelsOf(publish).some(hasStamp) ? messageClass(code, publish, 0) : null;
  if (message === null || findHeldEntity(code, message) === undefined) return;
  const { file, frame, node } = rootOf(publish);
  const last = traceBody(code, { file, node: frame.fn }).findLast(
    (step) => /^(?:flush|change)$/.test(step.kind) && rootOf(step).node.end <= node.start,
  );
  if (last?.kind === 'change')
    verdict.refuse(
      'message-changed-behind',
      `The message of ${describe(publish)} holds an entity that is flushed only later, so the stored one could lack its id. Flush before the dispatch.`,
    );
}

/** Messenger runs the middleware of a postponed message after the handler's commit. A scope does so at the dispatch. */
export function checkEarlyMiddleware({ code, verdict }: ScopePlan, step: TraceStep): void {
  if (!levelsOf(step).some(hasStamp)) return;
  const read = ownMiddleware(code)
    .flatMap((handle) => traceAtDispatch(code, handle))
    .find(({ kind }) => kind === 'read');
  if (read !== undefined)
    verdict.refuse(
      'publisher-does-more',
      `${describe(read)}, in a middleware, sees the commit before ${describe(step)} is sent. In a scope it would run before the flush. Flush before the dispatch.`,
    );
}

/**
 * Refuses code that may read the broker's id from the result of a dispatch. The envelope that a dispatch returns in a
 * scope has not been to the broker.
 */
export function checkResult({ verdict }: ScopePlan, step: TraceStep): void {
  for (const level of levelsOf(step).toReversed()) {
    const use = useOf(level);
    if (use === 'returned') continue;
    if (use === 'read' && /\b(?:TransportMessageIdStamp|RedisReceivedStamp)\b/.test(level.file.text))
      verdict.refuse(
        'publish-result-used',
        `The result of ${describe(level)} is read, and has no id from the broker before the commit. Use its 'EventIdStamp', and add the scope by hand.`,
      );
    return;
  }
}

/** Returns what the code does with the result of a call. */
export function useOf({ node }: Located): 'discarded' | 'returned' | 'read' {
  const type = node.parent?.type;
  if (type === 'expression_statement') return 'discarded';
  return type === 'return_statement' || type === 'arrow_function' ? 'returned' : 'read';
}

const LOGGING =
  /^(?:\$(?:this->)?\w*(?:log\w*|output|io)\??->|\\?error_log\(|(?:\\?Sentry\\)?capture\w+\(|continue;|\+\+\$\w+;|\$\w+\+\+;)/i;

/** Whether a `catch` has a statement other than logging, reporting, counting or `continue`. */
export function doesMoreThanLog({ file, node }: Located): boolean {
  return (fieldOf(node, 'body')?.children ?? []).some((statement) => !LOGGING.test(sourceOf(file, statement)));
}
