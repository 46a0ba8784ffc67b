/** The callback through which a direct publish reports its outcome to the scope. The function itself is called on success. */
export interface OnSent {
  (): void;
  /** Called in its place if the send has failed, or will not be made. `wasCalled` is false for an error before the client's call. */
  readonly fail?: (error?: unknown, wasCalled?: boolean) => void;
  /** If set, this error is thrown and the client is not called. */
  readonly outage?: Error;
  /** Called instead if the client's result does not show whether the send succeeded. */
  readonly assume?: () => void;
  /** Says whether the broker is being waited for. Only then is a silence reported. */
  readonly expectAnswer?: (isExpected: boolean) => void;
  /** Await it before another call, such as `waitForConfirms`, passes the error on. True means suppress the error. Never rejects. */
  readonly beforeError?: (error: unknown) => Promise<boolean>;
  /** Await it before the code gets an answer that lists failed entries; it may delete the rows. Never rejects. */
  readonly beforeFailedResult?: (failure: unknown) => Promise<unknown>;
}
