// Lets the relay claim the next batch while it is still publishing the current one.

/** What a batch knows of the batches before and after it. */
export interface Handover {
  /** Resolves when the broker has answered the batch before. If it is false, this batch must not be published. */
  readonly mayPublish: Promise<boolean>;
  /** Lets the next batch be claimed now, and published if `confirmed` resolves to true. */
  allowNext(confirmed: Promise<boolean>): void;
}

interface Running<Result> {
  readonly result: Promise<Result>;
  /** Null if the batch has ended without allowing a next one. */
  readonly allowed: Promise<{ readonly confirmed: Promise<boolean> } | null>;
}

/**
 * Claims and marks one batch while another is published. Only one is published at a time, so they keep their order, and
 * at most two are under way, so a crash repeats no more than that.
 */
export class Overlap<Result> {
  private ahead: Running<Result> | null = null;
  private isStopped = false;

  /** True if the next batch is already under way. */
  get isAhead(): boolean {
    return this.ahead !== null;
  }

  /** Returns the result of the next batch. Await it before the next call. */
  async next(run: (handover: Handover) => Promise<Result>): Promise<Result> {
    const current = this.ahead ?? start(run, Promise.resolve(true));
    this.ahead = null;
    const allowed = await current.allowed;
    if (allowed !== null && !this.isStopped)
      this.ahead = start(
        run,
        allowed.confirmed.then((isConfirmed) => isConfirmed && !this.isStopped),
      );
    return current.result;
  }

  /** Gives up a batch that is only claimed, and starts no further one ahead. */
  stop(): void {
    this.isStopped = true;
  }
}

function start<Result>(run: (handover: Handover) => Promise<Result>, mayPublish: Promise<boolean>): Running<Result> {
  let allow: (next: { readonly confirmed: Promise<boolean> } | null) => void;
  const allowed: Running<Result>['allowed'] = new Promise((resolve) => (allow = resolve));
  const result = run({ mayPublish, allowNext: (confirmed) => allow({ confirmed }) });
  // `next` passes the error on.
  result.then(
    () => allow(null),
    () => allow(null),
  );
  return { result, allowed };
}
