import { backlog, batchSize, readsPerRow } from '../probe/evidence.js';
import type { ProbeRule } from '../rule.js';

export const probeBacklog: ProbeRule = {
  id: 'probe-backlog',
  title: 'The relay reads its whole backlog',
  severity: 'error',
  role: 'outbox',
  find({ claims }) {
    const [claim] = claims;
    if (claim === undefined || (claim.claimed === batchSize && claim.read <= readsPerRow * batchSize)) return [];
    const found = claim.claimed === batchSize ? `read ${claim.read} pages or rows` : `got ${claim.claimed}`;
    return [
      {
        message: `Of ${backlog} rows that wait, the relay's own statement asked for ${batchSize} and ${found}: after an outage of the broker it gets slower by every event that waits.`,
        help: ['outboxify relay --write'],
      },
    ];
  },
};
