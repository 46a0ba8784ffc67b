import type { InterpreterState } from '../../interpreter/state.js';
import { functionKey } from '../../symbols/keys.js';
import { busState, type CallbackSubscriber } from './state.js';

/** Records a subscribed callback under a key, replacing any earlier one, and indexes the key by function. */
export function setSubscriber(state: InterpreterState, key: string, subscriber: CallbackSubscriber): void {
  const { subscribers, subscribed } = busState(state);
  subscribers.set(key, subscriber);
  subscribed
    .getOrInsertComputed(functionKey(subscriber.value.file, subscriber.value.id), () => new Set<string>())
    .add(key);
}

/** Whether a function is recorded as a subscriber. Its old keys may since have been deleted or reused. */
export function isSubscriber(
  state: InterpreterState,
  { file, id }: { readonly file: string; readonly id: number },
): boolean {
  const { subscribers, subscribed } = busState(state);
  return [...(subscribed.get(functionKey(file, id)) ?? [])]
    .map((key) => subscribers.get(key)?.value)
    .some((value) => value?.file === file && value.id === id);
}
