import type { ProbeRule } from '../rule.js';

export const probeDeliveries: ProbeRule = {
  id: 'probe-deliveries',
  title: 'The inbox is wrong about copies',
  severity: 'error',
  role: 'inbox',
  find({ mistakes }) {
    return mistakes.map((mistake) => ({
      message: `The inbox was given messages and copies, and ${mistake}.`,
      help: ['outboxify migration inbox --write'],
    }));
  },
};
