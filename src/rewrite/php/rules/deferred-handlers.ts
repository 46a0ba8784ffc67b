/**
 * Refuses a handler whose write or publish happens only after its scope has ended, because it is reached through
 *   $bus->dispatch($message, [new DispatchAfterCurrentBusStamp()]);
 * While Messenger handles another message, that stamp postpones the handlers of `$message` until the outermost dispatch
 * ends.
 */
import type { ResolvedCall } from '../../../core/finding.js';
import { sourceOf, type PhpNode } from '../../../frontends/php/syntax.js';
import { argumentValues, describe, type Located } from '../reading/source/nodes.js';
import type { PhpCode } from '../reading/trace/code.js';
import { assignedValues } from '../reading/trace/types.js';
import { callsOf, methodAround } from '../reading/trace/call-graph.js';
import type { ScopePlan } from './plan-state.js';

/** Refuses if the way to a write or a publish has such a dispatch, and the region may run inside a bus. */
export function checkDeferredHandlers({ code, region, findings, verdict }: ScopePlan): void {
  const deferred = findings
    .flatMap(({ publish, writes }) => [publish, ...writes].flatMap(({ path }) => path))
    .filter(({ bus }) => bus === 'messenger')
    .flatMap(({ span }) => code.project.locate(span) ?? [])
    .find(hasStamp);
  const method = methodAround({ file: region.file, node: region.statements[0] ?? region.fn });
  if (deferred !== undefined && method !== undefined && mayRunInBus(code, method, new Set()))
    verdict.refuse(
      'publish-in-closure',
      `The handlers of ${describe(deferred)} run when the current message has been handled, after any scope has ended. Route that message to a transport, or remove its 'DispatchAfterCurrentBusStamp', and run this again.`,
    );
}

/** Whether a dispatch has the stamp, in its arguments or in a variable that it is given. */
export function hasStamp({ file, node }: Located): boolean {
  const variables = argumentValues(node).filter(({ type }) => type === 'variable_name');
  return [node, ...variables.flatMap((each) => assignedValues({ file, node: each }))].some((each) =>
    sourceOf(file, each).includes('DispatchAfterCurrentBusStamp'),
  );
}

function isOfMessenger({ callee }: ResolvedCall): boolean {
  return callee.kind === 'external' && callee.module.includes('\\Messenger\\');
}

/** Whether a method may run while Messenger handles a message: it is a handler, or one may call it. */
function mayRunInBus(code: PhpCode, method: Located, seen: Set<PhpNode>): boolean {
  if (seen.has(method.node)) return false;
  seen.add(method.node);
  const { subscribers, findings } = code.context.analysis.result;
  const entries = [
    ...subscribers,
    ...findings
      .map(({ handler }) => handler)
      .filter(({ entry, name }) => entry === 'subscriber' && name.endsWith('.__invoke')),
  ];
  if (/\b(?:AsMessageHandler|MessageHandlerInterface)\b/.test(method.file.text)) return true;
  if (entries.some(({ span }) => span.file === method.file.path && span.end === method.node.end)) return true;
  return callsOf(code, method).some((call) => {
    const site = code.project.locate(call.span);
    const caller = site === null ? undefined : methodAround(site);
    return isOfMessenger(call) || (caller !== undefined && mayRunInBus(code, caller, seen));
  });
}
