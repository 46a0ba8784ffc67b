// A bus turns a call of a broker's client into the messages that the outbox stores. Each client library has one.
import type { Delivery } from '../../message/delivery.js';

/** A call of a broker's client. */
export interface ClientCall<Args extends readonly unknown[] = readonly unknown[]> {
  /** Needed where the client knows the destination, as a queue of Bull does. */
  readonly client?: unknown;
  readonly method: string;
  readonly args: Args;
  /** For `captureCall`: its callback makes this call through `noteSend(client)`. */
  readonly notesSend?: boolean;
  /** For `captureCall`: its callback throws at once if there is no `client`. */
  readonly isGuarded?: boolean;
}

export interface CapturedMessage {
  readonly id: string;
  /** JSON text. */
  readonly payload: string;
  readonly delivery: Delivery;
}

/** A snapshot of a call: later changes to the caller's objects do not reach it. */
export interface CapturedCall {
  readonly messages: readonly CapturedMessage[];
  /** The arguments of the send after the commit, with the messages' ids in them. */
  readonly args: readonly unknown[];
  /** What the caller gets in place of the broker's answer. */
  readonly result: unknown;
}

/** A call of a client that is made after the commit, while the code already holds something for its result. */
export interface LateCall {
  /** The listeners run in the same tick as the call, so that they miss nothing of an observable that has started. */
  listen(onResult: (result: unknown) => void, onError: (error: unknown) => void): void;
  /** `settle` turns what the client has returned into the broker's answer. */
  toPromise(settle: (result: unknown) => unknown): Promise<unknown>;
  /** To be awaited before the code gets the client's error. True: it must get none, as recovery sends the message. Never rejects. */
  withdraw(error?: unknown): Promise<boolean>;
}

/** Reads the calls of one kind of client. */
export interface Bus {
  readonly transport: string;
  /** For a bus that reads settings from the client: a real client has at least one of these fields. */
  readonly clientFields?: readonly string[];
  read(call: ClientCall, newId: () => string): CapturedCall;
  /** Waits for a send whose result is not a promise. */
  settle?(result: unknown): Promise<unknown>;
  /** In a quiet scope: returns what the code gets for such a send, and passes the client's result on through it. */
  forward?(call: LateCall): unknown;
  /** True if the client neither returns a promise nor needs a callback. */
  readonly isSynchronous?: boolean;
}
