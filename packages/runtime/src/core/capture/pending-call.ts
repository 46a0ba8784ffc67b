// Passes the result of a delayed client call to the handler, which already has a promise or an observable for it.

import type { LateCall } from '../../brokers/shared/bus.js';

type Listener = (value: unknown) => void;

/** Holds the listeners of a call until it is made. */
export class PendingCall implements LateCall {
  withdraw: LateCall['withdraw'] = () => Promise.resolve(false);
  /** The placeholder that the handler gets if recovery takes the send over. */
  standIn: unknown;
  private outcome: ((onResult: Listener, onError: Listener) => void) | null = null;
  private readonly listeners: [Listener, Listener][] = [];

  listen(onResult: Listener, onError: Listener): void {
    if (this.outcome === null) this.listeners.push([onResult, onError]);
    else this.outcome(onResult, onError);
  }

  toPromise(settle?: (result: unknown) => unknown): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const wait = (result: unknown): Promise<unknown> =>
        settle === undefined ? Promise.resolve(result) : new Promise((done) => done(settle(result)));
      const fail = (error: Error): Promise<void> =>
        this.withdraw(error).then((isRecovered) => (isRecovered ? resolve(this.standIn) : reject(error)));
      this.listen((result): void => void wait(result).then(resolve, fail), reject);
    });
  }

  resolve(result: unknown): void {
    this.end((onResult) => onResult(result));
  }

  reject(error: unknown): void {
    this.end((_, onError) => onError(error));
  }

  private end(outcome: (onResult: Listener, onError: Listener) => void): void {
    this.outcome = outcome;
    for (const [onResult, onError] of this.listeners.splice(0)) outcome(onResult, onError);
  }
}
