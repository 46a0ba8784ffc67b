import { randomUUID } from '../../../common/random-uuid.js';
import { prepareLeadership, takeLead } from '../../../store/relay-rows.js';
import { inTransaction } from '../../../store/shared/database.js';
import type { Database } from '../../../store/shared/database.js';
import type { LeadTimes } from '../leader.js';
import type { Leading } from '../options.js';

/** Elects the leading relay through the outbox row with this id. Services that share an outbox each need their own id. */
export function leadByRow(leadId: string): (url: string, times: LeadTimes, database: Database) => Leading {
  return (_url, { leaseMs }, database) => {
    const name = randomUUID();
    let isPrepared = false;
    let hasLed = false;
    return {
      // Any relay may try: `takeIn` decides.
      async isMine() {
        if (!isPrepared) await inTransaction(database, (transaction) => prepareLeadership(transaction, leadId));
        isPrepared = true;
        return true;
      },
      async takeIn(transaction) {
        const leads = await takeLead(transaction, name, leaseMs, leadId);
        if (leads) hasLed = true;
        return leads;
      },
      async end() {
        if (!isPrepared) return;
        // On MySQL a relay that stands by locks the row for a moment whenever it asks, and a locked row is skipped.
        for (let retries = hasLed ? 10 : 0; ; retries--) {
          const isReleased = await inTransaction(database, (transaction) => takeLead(transaction, name, 0, leadId));
          if (isReleased || retries === 0) return;
          await new Promise((resolve) => setTimeout(resolve, 25));
        }
      },
    };
  };
}
