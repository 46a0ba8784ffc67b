// Runs the outbox's SQL through the service's ORM.
import { toHandle } from '../../explicit/library-types.js';
import type { Handle } from '../../store/run.js';
import { run } from '../../store/shared/database.js';
import type { Transaction } from '../../store/shared/database.js';

/** `target` is a transaction, or the ORM's main object. */
export function throughOrm(target: unknown): Handle {
  return toHandle((statement, values) => run(target as Transaction, statement, values));
}
