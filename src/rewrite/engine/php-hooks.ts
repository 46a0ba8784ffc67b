/**
 * Recognises the Symfony handlers whose write a framework flushes outside them: the hooks of a bundle, and those of
 * Doctrine that run outside the flush's transaction, such as `prePersist`. Their scope refers to that flush.
 */
import { bundles, flushOf, type Bundle } from '../../adapters/symfony-bundles.js';
import type { Finding, Write } from '../../core/finding.js';

/** Doctrine fires these inside the transaction of a flush, or can be made to. */
const IN_FLUSH = /^(?:postPersist|preUpdate|postUpdate|postRemove|postFlush)$/;

export function findBundle({ operation }: Write): Bundle | undefined {
  return bundles.find((each) => operation === flushOf(each));
}

/** Returns the flush that a framework makes before or after it calls the handler. */
export function findOutsideFlush({ writes }: Finding): Write | undefined {
  const isOfDoctrine = ({ receiver, operation }: Write): boolean =>
    receiver === null && /^(?:pre|post|on)[A-Z]/.test(operation) && !IN_FLUSH.test(operation);
  return writes.find((write) => findBundle(write) !== undefined || isOfDoctrine(write));
}

/** Returns a refusal's text for a hook whose message cannot join that flush, and where to dispatch instead. */
export function explainHook({ handler }: Finding, flush: Write, cause: string): string {
  const bundle = findBundle(flush);
  const advice = bundle?.advice ?? "Dispatch in 'postPersist', 'postUpdate', 'postRemove' or 'postFlush' instead";
  return `${bundle?.name ?? 'Doctrine'} flushes outside '${handler.name}' (${handler.file}:${handler.line}), and ${cause}. ${advice}, and run this again for that.`;
}

/**
 * Returns why no scope in a PHP handler can store its message with its write, and what to do. Null: no hook is in the
 * way.
 */
export function findHookObstacle(
  finding: Finding,
): { readonly id: 'hook' | 'publish-in-closure'; readonly message: string } | null {
  const { handler, publish } = finding;
  const buffer = publish.path.find(({ bus }) => bus === 'the framework');
  if (buffer !== undefined)
    return {
      id: 'publish-in-closure',
      message: `The message waits (${buffer.file}:${buffer.line}) until a listener dispatches it at ${publish.file}:${publish.line}, after any scope has ended. Dispatch it in '${handler.name}' and run this again: the scope waits for the commit.`,
    };
  const flush = findOutsideFlush(finding);
  if (flush === undefined || flush.order === 'after') return null;
  if (flush.listenersBefore === undefined)
    return {
      id: 'hook',
      message: explainHook(finding, flush, 'that flush cannot stay uncommitted until this hook runs'),
    };
  const [other] = flush.listenersBefore;
  if (other === undefined) return null;
  return {
    id: 'hook',
    message: `'${other}' runs between ${flush.operation} and '${handler.name}' (${handler.file}:${handler.line}), and may need that flush to have committed. Give it a lower priority, or rewrite it first if it publishes too. Then run this again.`,
  };
}
