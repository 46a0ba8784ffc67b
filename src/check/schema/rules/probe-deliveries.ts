import type { ProbeRule } from '../rule.js';

export const probeDeliveries: ProbeRule = {
  id: 'probe-deliveries',
  title: 'The inbox misjudges duplicates',
  severity: 'error',
  role: 'inbox',
  find({ mistakes }) {
    return mistakes.map((mistake) => ({
      message: `The inbox was tested with messages and duplicates, and ${mistake}.`,
      help: ['outboxify migration inbox --write'],
    }));
  },
};
