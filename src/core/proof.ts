/** What `prove` or `crash` concludes about a handler. */
export type ProofVerdict = 'proved' | 'differs' | 'loses' | 'not-proved';

/** What a handler did with its scope on. */
export interface Observed {
  readonly calls: number;
  /** The longest that a transaction was open. Null if none began. */
  readonly maxTransactionMs: number | null;
  /** HTTP requests and child processes during a transaction, such as `POST pay.example`. Null if they cannot be seen. */
  readonly outsideCalls: readonly string[] | null;
  readonly earlyCommits: number;
}

export interface HandlerProof {
  readonly name: string;
  readonly file: string;
  readonly line: number;
  readonly verdict: ProofVerdict;
  /** The result in one line, without the handler's name or the number of calls. */
  readonly summary: string;
  readonly observed: Observed;
  /** Set for a result of `crash`, whose `calls` are messages. `disproves`: its loss contradicts the stated protection. */
  readonly kill?: { readonly disproves: boolean } | undefined;
}
