// A bus turns a call of a broker's client into the messages that the outbox stores. Each client library has one.
import type { Delivery } from '../../message/delivery.js';

/** Describes a call to a broker client for `captureCall`: the client, the method and the arguments. */
export interface ClientCall<Args extends readonly unknown[] = readonly unknown[]> {
  /** Needed where the client knows the destination, as a queue of Bull does. */
  readonly client?: unknown;
  /** The name of the client's method, such as `send`. */
  readonly method: string;
  /** The arguments, as the handler passes them. */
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
  /** Runs the client's serializer, and returns the message with its output. Call it once, during the request. */
  readonly serialize?: () => Promise<CapturedMessage>;
}

/** A snapshot of a call: later changes to the caller's objects do not reach it. */
export interface CapturedCall {
  readonly messages: readonly CapturedMessage[];
  /** The arguments of the send after the commit, with the messages' ids in them. */
  readonly args: readonly unknown[];
  /** The placeholder that the caller gets instead of the broker's response. */
  readonly result: unknown;
}

/** A client call that is made after the commit. The handler already has a promise or an observable for its result. */
export interface LateCall {
  /** The listeners run in the same tick as the call, so that they miss nothing of an observable that has started. */
  listen(onResult: (result: unknown) => void, onError: (error: unknown) => void): void;
  /** `settle` turns what the client has returned into the broker's answer. */
  toPromise(settle: (result: unknown) => unknown): Promise<unknown>;
  /**
   * Await it before passing the client's error on; it may delete the row. Resolves to true if recovery sends the
   * message, so that the error must be suppressed. Never rejects.
   */
  withdraw(error?: unknown): Promise<boolean>;
}

/** What `storedCall` has to know of its function. */
export interface StoredCallOptions {
  /** It talks to nothing but the broker, so any lost connection in it is an outage, and a long wait is logged. */
  readonly onlyUsesBroker?: boolean;
  /** Only a failure that it hides makes it return without a send. */
  readonly mustSend?: boolean;
  /** It does the work in another way if a send fails, so it is done once it has returned. */
  readonly hasFallback?: boolean;
  /** It may send several messages. Each gets an id that is derived from the row's id and from its content. */
  readonly sendsSeveral?: boolean;
}

export interface StoredCall {
  readonly name: string;
  readonly options: StoredCallOptions;
}

/** An adapter for one client library, which turns its calls into messages to store. Pass it to `capture`. */
export interface Bus {
  /** The kind of broker, such as `kafka`. It must match the `transport` of the message's route. */
  readonly transport: string;
  /** For a bus that reads settings from the client: a real client has at least one of these fields. */
  readonly clientFields?: readonly string[];
  /** Returns the messages of a call without sending them. Throws if they cannot be stored. */
  read(call: ClientCall, newId: () => string): CapturedCall;
  /** Waits for a send whose result is not a promise. */
  settle?(result: unknown): Promise<unknown>;
  /** In a scope of one write: returns what the code gets for such a send, and passes the client's result on through it. */
  forward?(call: LateCall): unknown;
  /** True if the client neither returns a promise nor needs a callback. */
  readonly isSynchronous?: boolean;
  /** Set by `storedCall`. */
  readonly storedCall?: StoredCall;
}
