// MongoDB has no savepoint, so an error of the server aborts the transaction. That then runs again, without the insert.
import { now } from '../../common/real-timers.js';
import { propertyOf } from '../../common/reflection.js';
import { limits } from '../../core/connection/pool.js';
import { isTransient } from '../../store/shared/database-errors.js';
import type { Guard } from '../guard-types.js';

interface Labelled {
  addErrorLabel?(label: string): void;
}

export const guard: Guard = {
  async insert({ handle }, insert, { refusal }) {
    if (refusal.failure !== undefined) return { kind: 'failed', error: refusal.failure.error };
    try {
      await insert(handle);
      return { kind: 'stored' };
    } catch (error) {
      refusal.since ??= now();
      // A locked collection is a transient error too, for as long as the lock lasts.
      if (!isTransient(error) || now() - refusal.since > limits.patienceMs) refusal.failure = { error };
      // With this label, the driver runs the transaction again.
      if (typeof propertyOf(error, 'code') === 'number')
        (error as Labelled).addErrorLabel?.('TransientTransactionError');
      else if (!isTransient(error)) return { kind: 'failed', error };
      throw error;
    }
  },

  // The driver knows only whether any command was sent.
  findWriteState: ({ attempt }) => (propertyOf(attempt, 'state') === 'STARTING_TRANSACTION' ? 'empty' : 'unknown'),
};
