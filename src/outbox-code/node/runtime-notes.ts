/** Follows the sentence on `joinPool` at set-up. */
export const hooksNotice =
  "It also hooks Node's sockets, to delay that handler's own output, and a query on the written table waits for its commit: see outboxify's docs/hooks.md.";

/** Follows the name `registerDatabase` at set-up. */
export const registrationNotice = 'which tells the outbox where its table is, and hooks no query.';
