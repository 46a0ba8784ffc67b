import { isSameSpan } from '../../core/place.js';
import type { CallNode } from '../domain/effects.js';
import type { Pair } from '../domain/occurrences.js';

/** Returns the length of the common prefix of the write's and the publish's call stacks. */
export function commonStackDepth({
  write,
  publish,
}: Record<'write' | 'publish', Pick<Pair['write'], 'stack'>>): number {
  let parting = 0;
  while (parting < publish.stack.length && publish.stack[parting] === write.stack[parting]) parting += 1;
  return parting;
}

/** Whether something is true of any call of a stack from there on down. Asked for very many pairs, so that it makes no lists. */
export function isAnyFrom(stack: readonly CallNode[], from: number, test: (call: CallNode) => boolean): boolean {
  for (let index = from; index < stack.length; index += 1) if (test(stack[index] as CallNode)) return true;
  return false;
}

/**
 * Whether a write and a publish lie behind two implementations of one port: a service runs with the one or the other. `this.queue.send(a)` goes to Kafka, or calls the
 * subscribers in the process, and then `this.queue.send(b)` does the same. What a key picks, `handlers.get(type)`, is another one for each message: two calls that lead there handle two.
 */
export function areOfTwoServices({ write, publish }: Pick<Pair, 'write' | 'publish'>): boolean {
  const parting = commonStackDepth({ write, publish });
  const isOther = ({ among, caller }: CallNode): boolean =>
    isAnyFrom(write.stack, parting, (call) => {
      // Two fields of one class are there to hold two things: `this.source`, `this.target`.
      const isSamePort =
        call.among?.classes === among?.classes &&
        (call.among?.field === among?.field || call.caller.className !== caller.className);
      return isSamePort && call.among?.chosen !== among?.chosen;
    });
  const [first, second] = [write.stack[parting], publish.stack[parting]];
  const isOneCall = first !== undefined && second !== undefined && isSameSpan(first.span, second.span);
  return isAnyFrom(
    publish.stack,
    parting,
    (call) => call.among !== undefined && !(isOneCall && call.among.isPicked === true) && isOther(call),
  );
}
