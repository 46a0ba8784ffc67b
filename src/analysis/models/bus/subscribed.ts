import { getOrMake } from '../../../core/memo.js';
import type { InterpreterState } from '../../interpreter/state.js';
import { functionKey } from '../../symbols/keys.js';
import { busState, type CallbackSubscriber } from './state.js';

/** Notes a function that was handed to a bus, in place of what was noted under that key. */
export function setSubscriber(state: InterpreterState, key: string, subscriber: CallbackSubscriber): void {
  const { subscribers, subscribed } = busState(state);
  subscribers.set(key, subscriber);
  getOrMake(subscribed, functionKey(subscriber.value.file, subscriber.value.id), () => new Set<string>()).add(key);
}

/** Whether a function was handed to a bus. */
export function isSubscriber(
  state: InterpreterState,
  { file, id }: { readonly file: string; readonly id: number },
): boolean {
  const { subscribers, subscribed } = busState(state);
  return [...(subscribed.get(functionKey(file, id)) ?? [])]
    .map((key) => subscribers.get(key)?.value)
    .some((value) => value?.file === file && value.id === id);
}
