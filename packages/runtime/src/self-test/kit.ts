// The types, buses and assertions that the self-test's suites share.

import { deepStrictEqual } from 'assert';
import type { Bus } from '../brokers/shared/bus.js';
import type { Database } from '../store/shared/database.js';

export interface Context {
  readonly url: string;
  readonly database: Database;
  /** Unique to this check: the name of its table, its message type and its consumer. */
  readonly name: string;
  readonly isJoined: boolean;
}

export interface Check {
  (context: Context): Promise<void>;
  /** The check is left out for a service without a joined pool. */
  readonly needsJoin?: boolean;
}

export type Checks = Readonly<Record<string, Check>>;

/** It has no broker, and no relay of the service has a route for its messages. */
export const bus: Bus = {
  transport: 'check',
  read({ args }, newId) {
    const id = newId();
    const payload = JSON.stringify({ eventId: id });
    return { messages: [{ id, payload, delivery: { destination: 'check', encoding: 'json' } }], args, result: 0 };
  },
};

/** The same for a client whose send returns a promise. */
export const asyncBus: Bus = { ...bus, read: (...given) => ({ ...bus.read(...given), result: Promise.resolve() }) };

export function withJoin(check: Check): Check {
  return Object.assign((context: Context) => check(context), { needsJoin: true });
}

export function expectEqual(found: object, expected: object): void {
  deepStrictEqual(found, expected, `expected ${JSON.stringify(expected)}, found ${JSON.stringify(found)}`);
}
