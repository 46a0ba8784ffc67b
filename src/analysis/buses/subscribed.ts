import { getOrMake } from '../../core/memo.js';
import { functionKey, type CallbackSubscriber, type Machine } from '../run/machine.js';

/** Notes a function that was handed to a bus, in place of what was noted under that key. */
export function setSubscriber({ subscribers, subscribed }: Machine, key: string, subscriber: CallbackSubscriber): void {
  subscribers.set(key, subscriber);
  getOrMake(subscribed, functionKey(subscriber.value.file, subscriber.value.id), () => new Set<string>()).add(key);
}

/** Whether a function was handed to a bus. */
export function isSubscriber(
  { subscribers, subscribed }: Machine,
  { file, id }: { readonly file: string; readonly id: number },
): boolean {
  return [...(subscribed.get(functionKey(file, id)) ?? [])]
    .map((key) => subscribers.get(key)?.value)
    .some((value) => value?.file === file && value.id === id);
}
