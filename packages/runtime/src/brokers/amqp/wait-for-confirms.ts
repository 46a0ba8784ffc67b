// An AMQP confirm channel reports a failed send through `waitForConfirms`, which the code may call after its scope.
import type { OnSent } from '../shared/send-outcome.js';

interface ConfirmChannel {
  /** Null for a message that the broker has answered. */
  readonly unconfirmed?: readonly unknown[];
  waitForConfirms: (...args: unknown[]) => unknown;
}

interface Unconfirmed {
  isAwaited: boolean;
  /** Set once the broker has answered. Resolves to true if the event is sent, or will be. */
  outcome?: Promise<boolean>;
}

type Confirm = (error: unknown, answer: unknown) => void;

const channels = new WeakMap<object, Set<Unconfirmed>>();

/**
 * Publishes with a confirm callback. If the send fails during `waitForConfirms`, either the handler gets the error or
 * recovery sends the event.
 */
export function followConfirm(
  channel: object,
  onSent: OnSent,
  confirm: Confirm,
  publish: (callback: Confirm) => unknown,
): unknown {
  const { beforeError } = onSent;
  if (beforeError === undefined) return publish(confirm);
  const sends = channels.get(channel) ?? watchWaits(channel as ConfirmChannel);
  const send: Unconfirmed = { isAwaited: false };
  const callback: Confirm = (error, answer) => {
    sends.delete(send);
    confirm(error, answer);
    if (send.isAwaited)
      send.outcome = error === null || error === undefined ? Promise.resolve(true) : beforeError(error);
  };
  sends.add(send);
  try {
    return publish(callback);
  } catch (error) {
    sends.delete(send);
    throw error;
  }
}

function watchWaits(channel: ConfirmChannel): Set<Unconfirmed> {
  const sends = new Set<Unconfirmed>();
  channels.set(channel, sends);
  // Anything else is a test double.
  if (!Array.isArray(channel.unconfirmed)) return sends;
  const wait = channel.waitForConfirms;
  channel.waitForConfirms = (...args) => {
    const awaited = Array.from(sends);
    const areAllStored = awaited.length === channel.unconfirmed?.filter((each) => each !== null).length;
    for (const send of awaited) send.isAwaited = true;
    const stopsError = async (): Promise<boolean> => {
      const outcomes = await Promise.all(awaited.map(({ outcome }) => outcome ?? Promise.resolve(false)));
      return areAllStored && outcomes.length > 0 && outcomes.every(Boolean);
    };
    const [callback] = args;
    if (typeof callback !== 'function')
      return Promise.resolve(wait.call(channel)).catch(async (error: unknown) => {
        if (!(await stopsError())) throw error;
      });
    const answer = (error?: unknown): void => void Reflect.apply(callback, undefined, error ? [error] : []);
    return wait.call(channel, (error?: unknown) =>
      error ? void stopsError().then((stops) => process.nextTick(answer, stops ? null : error)) : answer(),
    );
  };
  return sends;
}
