import { batchSize, readsPerRow } from '../probe/evidence.js';
import type { ProbeRule } from '../rule.js';

export const probeGenericPlan: ProbeRule = {
  id: 'probe-generic-plan',
  title: "The relay's query is slow with a generic plan",
  severity: 'error',
  role: 'outbox',
  find({ claims }) {
    const isFast = claims[0] !== undefined && claims[0].read <= readsPerRow * batchSize;
    const generic = claims.find(({ plan }) => plan === 'generic');
    if (!isFast || generic === undefined || generic.read <= readsPerRow * batchSize) return [];
    return [
      {
        message: `Planned without its values, the relay's own statement read ${generic.read} pages for ${batchSize} rows: PostgreSQL keeps such a plan after five runs of a prepared statement.`,
        help: ['outboxify relay --write'],
      },
    ];
  },
};
