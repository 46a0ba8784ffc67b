/**
 * Recognises the Symfony handlers that no scope can protect, because a framework decides when their write is flushed or
 * their message is sent. There are three cases:
 * - a bundle flushes after or before the handler;
 * - the message waits in a buffer until a listener of the framework dispatches it;
 * - the handler is a Doctrine hook that runs outside the flush's transaction, such as `prePersist`.
 */
import { bundles, flushOf } from '../../adapters/symfony-bundles.js';
import type { Finding } from '../../core/finding.js';

/** Doctrine fires these inside the transaction of a flush, or can be made to. */
const IN_FLUSH = /^(?:postPersist|preUpdate|postUpdate|postRemove|postFlush)$/;

/**
 * Returns why no scope in a PHP handler can hold both its write and its message, and what to do. Null: no hook is in
 * the way.
 */
export function findHookObstacle({
  handler,
  publish,
  writes,
}: Finding): { readonly id: 'hook' | 'publish-in-closure'; readonly message: string } | null {
  const where = `'${handler.name}' (${handler.file}:${handler.line})`;
  const bundle = bundles.find((each) => writes.some(({ operation }) => operation === flushOf(each)));
  if (bundle !== undefined)
    return {
      id: 'hook',
      message: `${bundle.name} flushes outside ${where}, so no scope there holds the write. ${bundle.advice}, and run this again for that.`,
    };
  const buffer = publish.path.find(({ bus }) => bus === 'the framework');
  if (buffer !== undefined)
    return {
      id: 'publish-in-closure',
      message: `The message waits (${buffer.file}:${buffer.line}) until a listener dispatches it at ${publish.file}:${publish.line}, after any scope has ended. Dispatch it in '${handler.name}' and run this again: the scope waits for the commit.`,
    };
  const hook = writes.find(({ receiver, operation }) => receiver === null && /^(?:pre|post|on)[A-Z]/.test(operation));
  if (hook === undefined || IN_FLUSH.test(hook.operation)) return null;
  return {
    id: 'hook',
    message: `Doctrine calls ${where} at '${hook.operation}', outside the transaction of the flush. Dispatch in 'postPersist', 'postUpdate', 'postRemove' or 'postFlush' instead and run this again: the scope then sends after the commit.`,
  };
}
