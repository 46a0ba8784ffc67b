import { expect, test } from 'vitest';
import { demoTimeoutMs, runDemo } from './demo.js';

// Its second half takes longer than the first, and runs with the long tests.
test(
  'the demo recovers from a kill and an outage, and cleans up when it is interrupted',
  { timeout: demoTimeoutMs },
  async () => {
    const { code, output } = await runDemo([], '4. The optional second half');
    expect(output).toContain('order.placed is gone');
    expect(output).toMatch(/│ lost +POST \/orders → orders, order_lines → order\.placed\n.* OrdersService\.place /);
    expect(output).toMatch(/│ (?:recovered|doubled) +POST \/orders → .* → order\.placed\n.* OrdersService\.place /);
    expect(output).toContain('the service has sent the event itself after the kill');
    expect(output).toMatch(
      /has sent the event after the outage, and logged: outbox: messages for .* wait in the outbox/,
    );
    expect(output).toContain('3 of 3 outbox rows deliverable');
    expect(output).not.toContain('The demo failed');
    expect(code).toBe(130);
  },
);
