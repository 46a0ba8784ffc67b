import type { Transaction } from './database.mongodb.js';

/** What the commands on the outbox and the inbox run in. */
export type Handle = Transaction;
