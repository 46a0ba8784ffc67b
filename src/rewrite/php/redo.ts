/**
 * Finds the PHP rewrites that an earlier release wrote and that may behave differently from the code they replaced, so
 * that the user can redo them. It searches the project for calls such as `$this->outbox->dualPublish(…)`, and applies
 * today's rules to each. A notice is a message about a failure, such as one that is dispatched in a `catch`.
 */
import type { Place } from '../../core/place.js';
import { Refusal } from '../../editing/refusal.js';
import { lineOf, sourceOf, type PhpNode } from '../../frontends/php/syntax.js';
import { shortName } from '../../ir/php.js';
import { resolveServices } from '../../workspace/services.js';
import { contextFor, type RewriteInput } from '../engine/context.js';
import { questionId } from '../engine/verdict.js';
import { explainLoss } from './scope/failure-notices.js';
import { readScopeOptions } from './scope/scope-options.js';
import { dropsEnvelope, expectsDispatch, findStores } from './reading/trace/store-calls.js';
import { hasStoredInstances } from './rules/runtime.js';
import { methodAround } from './rules/callers.js';
import { findReaction, findSendReaction, findThrownSendReaction } from './rules/reactions.js';
import { contains, describe, nameOf, type Located } from './reading/source/nodes.js';
import { classAround, isTestFile } from './reading/source/project.js';
import { isDefaultScope } from './reading/trace/actions.js';
import { PhpCode } from './reading/trace/code.js';
import { findOutboxCalls } from './reading/trace/regions.js';
import { publishesAmong, rootOf } from './reading/trace/steps.js';
import { traceBody } from './reading/trace/traces.js';

export interface RewriteToRedo extends Place {
  readonly reason: string;
  /** A rollback drops the scope's notice of a failure, so `rewrite` would now refuse its handler. */
  readonly dropsNotice?: true;
}

/**
 * Returns the calls of the outbox that need a new rewrite:
 * - a scope that rolls back, where a `catch` around it may undo the same work;
 * - a default scope whose rollback drops a notice;
 * - a `store` whose row stays although a `catch` reacts to the failed dispatch, or that keeps the error from it;
 * - an `afterCommit` that the user never agreed to.
 */
export function findPhpRewritesToRedo(input: RewriteInput): readonly RewriteToRedo[] {
  return resolveServices(input.workspace, input.config)
    .filter(({ orm }) => orm === 'doctrine')
    .flatMap(({ outbox }) => {
      const code = new PhpCode(contextFor(input, `${outbox}/OutboxInterface.php`, {}));
      // 'utbox' finds both 'outbox' and 'Outbox'.
      return code.project
        .sourcesMentioning('utbox')
        .filter(({ path }) => !code.isGenerated(path) && !isTestFile(path))
        .flatMap((file) =>
          findOutboxCalls({ file, node: file.root }, /^(?:dualPublish|storeOnly|transactional|afterCommit|store)$/)
            .filter((node) => /^\$this\s*->\s*\w*outbox\d*\s*->/i.test(sourceOf(file, node)))
            .flatMap((node) => {
              const reason = findReason(code, { file, node });
              if (reason === null) return [];
              const found = { file: file.path, line: lineOf(file, node.start), reason };
              return isDefaultScope({ file, node }) ? { ...found, dropsNotice: true as const } : found;
            }),
        );
    });
}

/** Returns why a call of the outbox has to be rewritten again, or null. */
function findReason(code: PhpCode, call: Located): string | null {
  if (nameOf(call.file, call.node) === 'afterCommit')
    return isAnswered(code, call) ? null : 'A call was moved after the commit by default, and may see later changes';
  // The explicit form's transaction ends with its stores, and their runtime gives a failed send one outcome.
  const hasOneOutcome = (node: PhpNode): boolean =>
    expectsDispatch({ file: call.file, node }) && hasStoredInstances({ code });
  const isStore = nameOf(call.file, call.node) === 'store';
  if (!isStore && !isDefaultScope(call) && findStores(call).some(hasOneOutcome)) return null;
  if (!isDefaultScope(call) && nameOf(call.file, call.node) === 'transactional' && findStores(call).length > 0)
    return null;
  try {
    if (isStore) return hasOneOutcome(call.node) ? findBypassedCatch(code, call) : findUndoneSend(code, call);
    if (isDefaultScope(call)) return findLostNotice(code, call);
    const reaction = findReaction(code, call);
    if (reaction === undefined) return null;
    return `The scope rolls its writes back after an error, and ${describe(reaction)} may undo them a second time`;
  } catch (error) {
    // A refusal means that there was too much code to trace. Only a scope that rolls back is reported unchecked.
    if (!(error instanceof Refusal)) throw error;
    if (isDefaultScope(call)) return null;
    if (isStore) return null;
    return 'The scope rolls its writes back after an error, and too much code reacts to that error to check it';
  }
}

/** Returns a reason if a `catch` reacts to the failed dispatch after a `store`, whose row stays and is sent later. */
function findUndoneSend(code: PhpCode, store: Located): string | null {
  const dispatch = findNextDispatch(store);
  const reaction = dispatch && findThrownSendReaction(code, dispatch);
  if (reaction === undefined) return null;
  return `The stored message is sent later although ${describe(reaction)} may undo or repeat the work when its dispatch fails`;
}

/**
 * Returns a reason if a `catch` needs the error of an outage, which the runtime now leaves to recovery. Only a patch
 * that keeps the envelope was written before that.
 */
function findBypassedCatch(code: PhpCode, store: Located): string | null {
  const dispatch = dropsEnvelope(store.node) ? undefined : findNextDispatch(store);
  const reaction = dispatch && findSendReaction(code, [dispatch]);
  if (reaction === undefined) return null;
  return `While the broker is down, the dispatch no longer throws, so ${describe(reaction)} does not run`;
}

function findNextDispatch(store: Located): Located | undefined {
  const method = methodAround(store);
  const node = method && findOutboxCalls(method, /^dispatch$/).find(({ start }) => start >= store.node.end);
  return node && { file: store.file, node };
}

/**
 * Returns a reason if a default scope may lose a notice. The runtime cannot tell a notice of a failure from the message
 * about a write, and drops both after a rollback.
 */
function findLostNotice(code: PhpCode, scope: Located): string | null {
  const method = methodAround(scope);
  const steps = method === undefined ? [] : traceBody(code, method);
  const hasOuter = readScopeOptions(scope).isInTransaction;
  const isQueuedInDatabase = nameOf(scope.file, scope.node) === 'transactional';
  if (isQueuedInDatabase) return null;
  const publishes = publishesAmong(steps).filter((step) => contains(scope.node, rootOf(step).node));
  const [reason] = publishes.flatMap((publish) => {
    const loss = explainLoss(steps, publish, hasOuter);
    if (loss === null) return [];
    return `${describe(publish)} is no longer sent when ${loss}`;
  });
  return reason ?? null;
}

/** Whether the owner has chosen to move an outside call of this method after the commit. */
function isAnswered({ context }: PhpCode, call: Located): boolean {
  const method = methodAround(call);
  const methodName = method === undefined ? '' : nameOf(call.file, method.node);
  const name = `${shortName(classAround(call)?.name ?? '')}.${methodName}`;
  const prefix = `${questionId('external', call.file.path, name)}:`;
  return Object.entries(context.answers).some(([id, value]) => id.startsWith(prefix) && value === 'after');
}
