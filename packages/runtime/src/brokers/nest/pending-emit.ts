// Links an `emit` of the relay to the driver call that Nest makes for it, so that `NestPublisher` can await the
// confirmation.

import { AsyncLocalStorage } from 'async_hooks';

/** One message on its way through a Nest client. */
export interface Delivery {
  readonly id: string;
  readonly headers: Readonly<Record<string, unknown>>;
  /** Whether RabbitMQ has to route the message to a queue. */
  readonly isMandatory: boolean;
}

/** The broker answered, and did not take this message. */
export class MessageRejected extends Error {}

/** A driver's method, bound to the driver. */
export type DriverCall = (...args: unknown[]) => unknown;

/** Calls the driver for a delivery, and resolves when the broker has confirmed the message. */
export type ConfirmedCall = (call: DriverCall, args: readonly unknown[], delivery: Delivery) => Promise<unknown>;

const current = new AsyncLocalStorage<{ readonly delivery: Delivery; readonly answers: Promise<unknown>[] }>();

/**
 * Replaces a driver's method with `confirmed` while `deliver` runs. The service's own publishes through the same client
 * reach the original method unchanged.
 */
export function intercept(driver: object, method: string, confirmed: ConfirmedCall): void {
  const call = (Reflect.get(driver, method) as DriverCall).bind(driver);
  Reflect.set(driver, method, (...args: unknown[]): unknown => {
    const state = current.getStore();
    if (state === undefined) return call(...args);
    const callback = typeof args[args.length - 1] === 'function' ? (args.pop() as DriverCall) : undefined;
    const answer = current.exit(() => confirmed(call, args, state.delivery));
    state.answers.push(answer);
    answer.then(
      (result) => callback?.(null, result),
      (error: unknown) => callback?.(error),
    );
    return answer;
  });
}

/** Runs `emit` and waits for the broker's answers itself, because a subclass of the client may ignore them. */
export async function deliver(delivery: Delivery, emit: () => Promise<unknown>): Promise<void> {
  const answers: Promise<unknown>[] = [];
  await current.run({ delivery, answers }, emit);
  if (answers.length === 0) {
    throw new MessageRejected(
      "the Nest client did not publish it through its own channel or producer, so nothing confirms it: add a publisher for this client to 'publishers.ts'",
    );
  }
  await Promise.all(answers);
}
