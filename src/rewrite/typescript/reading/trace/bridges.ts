/**
 * Finds the listeners that the tracer has to enter when a handler reaches its broker through an in-process event. The
 * listener that forwards the event is called a bridge:
 *
 *     this.events.emit('paid', order);                              // in the handler
 *     @OnEvent('paid') forward(e) { this.client.emit('paid', e); }  // the bridge
 *
 * To capture the bridge's publish, the emit has to run in the transaction, and with it all other listeners of that
 * event.
 */
import { isForOutbox, type Finding, type ResolvedCall } from '../../../../core/finding.js';
import { isSameSpan, isWithin } from '../../../../core/place.js';
import type { ts } from '../../../../core/typescript.js';
import type { FunctionNode } from '../../../../editing/ast.js';
import { Verdict } from '../../../engine/verdict.js';
import { hasUnfollowedSaga, isDirectSaga } from '../calls/sagas.js';
import type { Code } from '../code/code.js';
import { describe, isPublish, type TraceFrame, type TraceStep } from '../code/steps.js';

/**
 * Returns the listeners that an emit call runs, or null if none is a bridge. Refuses the rewrite if some listeners
 * cannot be followed. Only a scope of one write follows sagas.
 */
export function findBridgeListeners(
  code: Code,
  findings: readonly Finding[],
  { deliveries = [], span, node }: ResolvedCall & { readonly node: ts.Node },
  verdict: Verdict,
  followsSagas: boolean,
): readonly FunctionNode[] | null {
  // Where each finding's call path continues after this emit: a place inside a bridge.
  const bridgeSpans = findings.flatMap(({ publish }) =>
    publish.path.flatMap((site, index) =>
      isSameSpan(site.span, span) ? (publish.path[index + 1] ?? publish).span : [],
    ),
  );
  if (bridgeSpans.length === 0) return null;
  // The scan also reports the emit itself, once for each event that this handler gives it. An emit in a helper may have
  // several, and the listeners of all of them run, even those of an event without a bridge.
  const handler = findings[0]?.handler ?? null;
  const publishedEvents = code.context.analysis.result.findings
    .filter(
      (each) => handler !== null && isSameSpan(each.handler.span, handler.span) && isSameSpan(each.publish.span, span),
    )
    .map(({ publish }) => publish.destination);
  // An emit has one delivery for each event that it may publish: the event's name (`destination`) and its listeners.
  const bridgedEvents = deliveries.filter(
    ({ destination, listeners }) =>
      publishedEvents.includes(destination) ||
      listeners.some((listener) => bridgeSpans.some((inner) => isWithin(inner, listener.span))),
  );
  // A null destination is an event of unknown name. A saga's command goes to its handler alone.
  const isCommand = isDirectSaga(code, node.parent);
  const isUnfollowed = ({ destination, listeners }: (typeof deliveries)[number]): boolean =>
    destination === null || (!isCommand && hasUnfollowedSaga(code, destination, followsSagas ? listeners : []));
  if (bridgedEvents.some(isUnfollowed))
    verdict.refuse('bridge', {
      cause: `Not all listeners of ${describe(node)} can be followed, and they would run before the commit.`,
      advice: 'Publish to the broker in the handler itself.',
    });
  return bridgedEvents
    .flatMap(({ listeners }) => listeners)
    .flatMap((listener) => code.functionAt(listener.span) ?? []);
}

/**
 * Returns the listeners of an emit in a helper, if they do nothing but publish. Otherwise null. The scan reports those
 * publishes for the helper, so they are not among the findings of its caller.
 */
export function findBridgesOfHelper(
  code: Code,
  emit: ResolvedCall & { readonly node: ts.Node },
  trace: (root: TraceFrame, verdict: Verdict) => readonly TraceStep[],
): readonly FunctionNode[] | null {
  const verdict = new Verdict({});
  const findings = code.context.analysis.result.findings
    .filter(isForOutbox)
    .filter(({ publish }) => publish.path.some(({ span }) => isSameSpan(span, emit.span)));
  const bridges = findBridgeListeners(code, findings, emit, verdict, true);
  if (bridges === null || bridges.length !== emit.deliveries?.flatMap(({ listeners }) => listeners).length) return null;
  const onlyPublishes = (fn: FunctionNode): boolean =>
    trace({ parent: null, site: null, kind: 'root', fn, statements: [fn.body ?? fn] }, verdict).every(
      (step) => isPublish(step) || step.kind === 'await',
    );
  return bridges.every(onlyPublishes) && verdict.firstCause() === undefined ? bridges : null;
}
