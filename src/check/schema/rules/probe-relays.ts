import { batchSize } from '../probe/evidence.js';
import type { ProbeRule } from '../rule.js';

export const probeRelays: ProbeRule = {
  id: 'probe-relays',
  title: 'Two relays block each other',
  severity: 'error',
  role: 'outbox',
  find({ workers }) {
    if (workers === null) return [];
    const { first, second, shared, isProducerHeld } = workers;
    const found =
      second === null
        ? 'waited until the first one was done'
        : shared > 0
          ? `got ${shared} rows that the first one had, too`
          : second < batchSize
            ? `got ${second} of ${batchSize} rows, though more were waiting`
            : null;
    return [
      ...(found === null
        ? []
        : [
            {
              message: `While one relay held ${first} rows, a second one ${found}.`,
              help: ['outboxify relay --write'],
            },
          ]),
      ...(isProducerHeld
        ? [
            {
              message:
                'While a relay held its rows, no handler could store an event: a broker that is slow stops the application.',
              help: ['outboxify relay --write'],
            },
          ]
        : []),
    ];
  },
};
