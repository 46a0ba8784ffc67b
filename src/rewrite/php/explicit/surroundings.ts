/** Refuses the explicit form where code beside the handler would move into its transaction: listeners and middleware. */
import { refuse } from '../../engine/refusal.js';
import { describe, findAll, ofType, type Located } from '../reading/source/nodes.js';
import { classAround, isTestFile } from '../reading/source/project.js';
import type { PhpCode } from '../reading/trace/code.js';
import { flushListeners, hasFlushListeners } from '../reading/trace/flush-listeners.js';
import { ownMiddleware, traceAtDispatch } from '../reading/trace/middleware.js';
import { findFlushObserver } from '../reading/trace/observing-bundles.js';
import { outsideEffectOf } from '../reading/trace/outside-effects.js';
import type { TraceStep } from '../reading/trace/steps.js';
import { traceBody } from '../reading/trace/traces.js';
import { isOnlyInWorker } from '../reading/trace/worker-tests.js';

/** Refuses a transaction around a flush that a package reports to others, which it would then do before the commit. */
export function guardFlushObserver(code: PhpCode): void {
  const observer = findFlushObserver(code);
  if (observer !== null)
    refuse(
      'hook',
      `A listener of ${observer} tells other systems of each flush, and would do so before the commit. Leave out '--form explicit'.`,
    );
}

/** Refuses a new transaction if a listener that runs ahead of a flush's own does more than read and change entities. */
export function guardEarlyListeners(code: PhpCode, persists: boolean): void {
  const step = findEarlyListenersCall(code, persists);
  if (step !== undefined)
    refuse('hook', `${describe(step)}, in a listener of Doctrine, would move into the transaction.`);
}

export function findEarlyListenersCall(code: PhpCode, persists: boolean): TraceStep | undefined {
  const events = ['preFlush', 'onFlush', ...(persists ? (['prePersist', 'preRemove'] as const) : [])] as const;
  return events
    .flatMap((event) => flushListeners(code, event))
    .flatMap((listener) => traceBody(code, listener))
    .find((each) => each.kind !== 'read' && !staysInProcess(code, each));
}

/** Returns what can fail a flush before it writes, which leaves the entity manager open. A cascade persists in the flush. */
export function findEarlyFailure(code: PhpCode): TraceStep | undefined {
  return (['prePersist', 'preRemove', 'preFlush', 'onFlush'] as const)
    .flatMap((event) => flushListeners(code, event))
    .flatMap((listener) => traceBody(code, listener))
    .find(({ kind }) => kind === 'throw' || kind === 'external' || kind === 'library');
}

/** A flush reports a failed commit as an `OptimisticLockException`. A transaction around it throws the driver's error. */
export function guardCommitError({ project }: PhpCode): void {
  const catcher = project
    .sourcesMentioning('OptimisticLockException')
    .find(({ path, text }) => !isTestFile(path) && /\bcatch\s*\([^)]*OptimisticLockException/.test(text));
  if (catcher !== undefined)
    refuse(
      'transaction-shape',
      `'${catcher.path}' catches 'OptimisticLockException', which a failed commit would no longer be.`,
    );
}

/** Whether one more flush would run a listener again, or save what a listener has changed. */
export function noticesExtraFlush(code: PhpCode): boolean {
  const events = ['postPersist', 'postUpdate', 'postRemove'] as const;
  return hasFlushListeners(code) || events.some((event) => flushListeners(code, event).length > 0);
}

/** Whether a step only computes, changes objects or throws. */
export function staysInProcess(code: PhpCode, step: TraceStep): boolean {
  if (step.kind === 'external') return outsideEffectOf(code, step) === 'none';
  return step.kind === 'change' || step.kind === 'throw' || step.kind === 'library';
}

const SYMFONYS_MIDDLEWARE =
  /^(?:messenger\.middleware\.)?(?:validation|router_context|doctrine_\w+|(?:reject_redelivered_message|failed_message_processing|add_bus_name_stamp)_middleware)$|^Symfony\\/;
const SEND_EVENT = 'SendMessageToTransportsEvent';

/** Refuses a bus whose middleware cannot run inside `store`: it may stamp, check and reject a message, but no more. */
export function guardBus(code: PhpCode, bus: string): void {
  const { project, settings, context } = code;
  const sourcesWith = (text: string): Located[] =>
    project
      .sourcesMentioning(text)
      .filter(({ path }) => !code.isGenerated(path) && !isTestFile(path))
      .map((file) => ({ file, node: file.root }));
  const isUnusual =
    settings.problems.length > 0 ||
    settings.files.some((file) =>
      /default_?middleware\W+(?:enabled\W+)?false/i.test(context.workspace.read(file) ?? ''),
    ) ||
    sourcesWith('MessageBusInterface').some(({ file }) =>
      /\bimplements\s[\w\s\\,]*\bMessageBusInterface\b/.test(file.text),
    );
  if (isUnusual)
    refuse('publisher-does-more', `The bus '${bus}' may not be Symfony's own, with its default middleware.`);
  const handlers = (settings.messenger.buses.get(bus) ?? [])
    .filter((id) => !SYMFONYS_MIDDLEWARE.test(id))
    .flatMap((id) => {
      const target = settings.aliases.get(id) ?? id;
      const family = project.lineage(settings.services.get(target)?.className ?? target);
      const own = ownMiddleware(code).filter((each) => family.includes(classAround(each)?.name ?? ''));
      if (own.length === 0)
        refuse('publisher-does-more', `The middleware '${id}' is a package's, and may do anything.`);
      return own;
    });
  const listeners = sourcesWith(SEND_EVENT).flatMap(({ file, node }) =>
    findAll([node], ofType('method_declaration')).map((method) => ({ file, node: method })),
  );
  for (const method of [...handlers, ...listeners]) {
    const catches = handlers.includes(method) ? findAll([method.node], ofType('catch_clause')) : [];
    const attempt = catches.find((node) => !isOnlyInWorker({ ...method, node }));
    const culprit =
      attempt === undefined
        ? traceAtDispatch(code, method).find((step) => !staysInProcess(code, step))
        : { ...method, node: attempt };
    if (culprit !== undefined)
      refuse(
        'publisher-does-more',
        `${describe(culprit)} is part of each dispatch, and would move into the transaction.`,
      );
  }
}
