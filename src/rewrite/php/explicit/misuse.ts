/** Finds the calls of `store` that do not protect their handler, whoever wrote them. It reports only what is certain. */
import type { Finding, Handler } from '../../../core/finding.js';
import { isWithin } from '../../../core/place.js';
import { Refusal } from '../../../editing/refusal.js';
import { fieldOf, lineOf, sourceOf, type PhpNode } from '../../../frontends/php/syntax.js';
import { shortName } from '../../../ir/php.js';
import { resolveServices } from '../../../workspace/services.js';
import { contextFor, type RewriteInput } from '../../engine/context.js';
import type { FaultCause, ScopeFault } from '../../engine/scope-faults.js';
import { findRowWrites } from '../scope/barriers.js';
import {
  ancestorsOf,
  argumentValues,
  contains,
  describe,
  findAll,
  isCall,
  isClosure,
  isLoop,
  nameOf,
  ofType,
  spanOf,
  type Located,
} from '../reading/source/nodes.js';
import { classAround, isTestFile } from '../reading/source/project.js';
import { RUNS_TRANSACTION } from '../reading/trace/actions.js';
import { PhpCode } from '../reading/trace/code.js';
import { anchorOf } from '../reading/trace/regions.js';
import { publishesAmong, rootOf } from '../reading/trace/steps.js';
import { traceBody } from '../reading/trace/traces.js';
import { withoutEnvelope } from '../reading/trace/types.js';
import { hasCallerWithTransaction, methodAround } from '../rules/callers.js';
import { hasStoredInstances } from '../rules/runtime.js';
import { dropsEnvelope, expectsDispatch, findStores } from '../reading/trace/store-calls.js';

const MAY_HANDLE_MESSAGES = /#\[[^\]]*AsMessageHandler|\bclass \w+[^{]*Handler/;

export function findMisusedStores(input: RewriteInput): readonly ScopeFault[] {
  return resolveServices(input.workspace, input.config)
    .filter(({ orm }) => orm === 'doctrine')
    .flatMap(({ outbox }) => {
      const context = contextFor(input, `${outbox}/OutboxInterface.php`, {});
      const { project } = new PhpCode(context);
      return project
        .sourcesMentioning('->store')
        .filter(({ path }) => !path.startsWith(`${outbox}/`) && !isTestFile(path))
        .flatMap((file) =>
          findStores({ file, node: file.root }).flatMap((node) => judge(new PhpCode(context), { file, node })),
        );
    });
}

function judge(code: PhpCode, store: Located): readonly ScopeFault[] {
  const method = methodAround(store);
  if (method === undefined) return [];
  const { file } = store;
  const findings = code.context.analysis.result.findings.filter(({ handler }) => isWithin(spanOf(store), handler.span));
  const handler: Handler = findings[0]?.handler ?? {
    name: `${shortName(classAround(store)?.name ?? '')}.${nameOf(file, method.node)}`,
    file: file.path,
    line: lineOf(file, method.node.start),
    entry: 'unknown',
    span: spanOf(method),
  };
  const fault = (cause: FaultCause, node: PhpNode): ScopeFault[] => [
    {
      cause,
      handler,
      culprit: { file: file.path, line: lineOf(file, node.start), description: describe({ file, node }) },
    },
  ];
  const dispatch = findDispatchWithoutId(code, store, method, findings);
  try {
    return [
      ...(isApartFromWrite(code, store, method) ? fault('store-outside', store.node) : []),
      ...(dispatch === undefined ? [] : fault('id-lost', dispatch)),
      ...(dispatch === undefined && differsFromDispatch(code, store, method)
        ? fault('other-dispatch', store.node)
        : []),
    ];
  } catch (error) {
    // There is too much code to trace.
    if (error instanceof Refusal) return [];
    throw error;
  }
}

/** Whether a method writes, but not in a transaction around the store, and nothing outside it opens one. */
function isApartFromWrite(code: PhpCode, store: Located, method: Located): boolean {
  const { file, node } = store;
  const isConsumer = code.context.analysis.result.subscribers.some(({ span }) => isWithin(spanOf(store), span));
  const hasBusTransaction = [...code.settings.messenger.buses.values()]
    .flat()
    .some((name) => /transaction/i.test(name));
  if (
    hasCallerWithTransaction(code, method) ||
    (hasBusTransaction && (isConsumer || MAY_HANDLE_MESSAGES.test(file.text)))
  )
    return false;
  const steps = traceBody(code, method);
  const writes = findRowWrites(steps).map((step) => rootOf(step).node);
  const around = ancestorsOf(node, method.node);
  const runner = around.findLast(
    (each) =>
      isCall(each) &&
      (RUNS_TRANSACTION.test(nameOf(file, each)) || code.resolved({ file, node: each })?.effects.transaction === true),
  );
  if (writes.length === 0 || (runner === undefined && around.some(isClosure))) return false;
  if (runner !== undefined)
    return nameOf(file, runner) !== 'wrapInTransaction'
      ? !writes.some((each) => contains(runner, each))
      : !savesInside(runner);
  const controls = steps
    .filter(({ kind }) => kind === 'begin' || kind === 'commit')
    .map((step) => ({ kind: step.kind, at: rootOf(step).node.start }));
  const begin = controls.findLast(({ at }) => at < node.start);
  const end = controls.find(({ at }) => at > node.start)?.at ?? Infinity;
  return begin?.kind !== 'begin' || !writes.some(({ start }) => begin.at < start && start < end);

  /** `wrapInTransaction` ends with a flush, which saves whatever no earlier flush has. */
  function savesInside(call: PhpNode): boolean {
    const last = steps.findLast(
      (step) => rootOf(step).node.end <= call.start && /^(?:flush|statement|change)$/.test(step.kind),
    );
    return (
      last === undefined ||
      last.kind === 'change' ||
      steps.some(
        (step) =>
          rootOf(step).node !== call &&
          contains(call, rootOf(step).node) &&
          /^(?:flush|statement|change)$/.test(step.kind),
      )
    );
  }
}

/** Returns a dispatch of the stored message's class, if none of those after the store can have its instance. */
function findDispatchWithoutId(
  code: PhpCode,
  store: Located,
  method: Located,
  findings: readonly Finding[],
): PhpNode | undefined {
  const { file, node } = store;
  const { stored = [] } = code.context.analysis.result;
  const types = stored
    .filter((each) => each.file === file.path && each.line === lineOf(file, node.start))
    .map(({ type }) => type);
  const dispatches = findings
    .filter(({ publish }) =>
      publish.messageClasses?.flatMap(code.project.lineage).some((name) => types.includes(shortName(name))),
    )
    .flatMap(({ publish }) => anchorOf(code, method, publish) ?? [])
    .filter(({ start }) => start >= node.end);
  if (!dropsEnvelope(node)) return undefined;
  const messageOf = (call: PhpNode): PhpNode => withoutEnvelope({ file, node: argumentValues(call)[0] ?? call });
  const isMade = (each: PhpNode): boolean => isCall(each) || each.type === 'clone_expression';
  const isOther = (dispatch: PhpNode): boolean => {
    const message = messageOf(dispatch);
    const name = sourceOf(file, message);
    const assignment = findAll([method.node], ofType('assignment_expression')).findLast(
      (each) => each.start >= node.end && each.end <= dispatch.start && sourceOf(file, fieldOf(each, 'left')) === name,
    );
    const value = assignment && fieldOf(assignment, 'right');
    return isFresh(message) || (value !== undefined && isFresh(value));
  };
  const isFresh = (each: PhpNode): boolean =>
    isMade(each) && (each.type !== 'member_call_expression' || /^with/.test(nameOf(file, each)));
  const isKnown = hasStoredInstances({ code }) && !isFresh(messageOf(node));
  return isKnown && !dispatches.every(isOther) ? undefined : dispatches[0];
}

/** Whether nothing can dispatch a store that expects it, or its only dispatch has other conditions or further stamps. */
function differsFromDispatch(code: PhpCode, store: Located, method: Located): boolean {
  const { file, node } = store;
  if (!expectsDispatch(store) || !dropsEnvelope(node)) return false;
  const later = new Set(
    publishesAmong(traceBody(code, method))
      .map((step) => rootOf(step).node)
      .filter(({ start }) => start >= node.end),
  );
  if (later.size === 0) {
    const passesOn = (each: PhpNode): boolean =>
      each.start >= node.end && (isCall(each) || (each.type === 'return_statement' && each.children.length > 0));
    return findAll([method.node], passesOn).length === 0;
  }
  const message = sourceOf(file, argumentValues(node)[0]);
  const isOfMessage = (call: PhpNode): boolean => sourceOf(file, argumentValues(call)[0]) === message;
  const [dispatch, second] = [...later].filter(isOfMessage);
  if (dispatch === undefined || second !== undefined || findStores(method).filter(isOfMessage).length > 1) return false;
  const stampsOf = (call: PhpNode): string[] => sourceOf(file, call).match(/\w+Stamp\b/g) ?? [];
  if (stampsOf(dispatch).some((each) => each !== 'DispatchAfterCurrentBusStamp' && !stampsOf(node).includes(each)))
    return true;
  const branchesAround = (call: PhpNode, other: PhpNode): readonly PhpNode[] =>
    ancestorsOf(call, method.node).filter(
      (each) => (isLoop(each) || each.type === 'if_statement') && !contains(each, other),
    );
  const [ofStore, ofDispatch] = [branchesAround(node, dispatch), branchesAround(dispatch, node)];
  // A test of the variable asks what the transaction has decided.
  const isOwn = (each: PhpNode): boolean =>
    !isLoop(each) && !sourceOf(file, fieldOf(each, 'condition')).includes(message);
  return ofStore.length > 0 ? ofDispatch.length === 0 : ofDispatch.some(isOwn);
}
