/** Called when the broker's client has reported that a send succeeded. */
export interface OnSent {
  (): void;
  /** Called in its place if the send has failed, or will not be made. `wasCalled` is false for an error before the client's call. */
  readonly fail?: (error?: unknown, wasCalled?: boolean) => void;
  /** Is thrown in place of the client's call. */
  readonly outage?: Error;
  /** Called in its place if the client's result does not tell. */
  readonly assume?: () => void;
  /** To be awaited before another call, such as `waitForConfirms`, gives the code the error. True: it must get none. Never rejects. */
  readonly beforeError?: (error: unknown) => Promise<boolean>;
}
