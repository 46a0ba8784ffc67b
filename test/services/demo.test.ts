import { describe, expect, test } from 'vitest';
import { demoTimeoutMs, runDemo } from './demo.js';

describe('the demo', { timeout: demoTimeoutMs }, () => {
  test('shows that every event arrives and has every effect once, and leaves nothing behind', async () => {
    const { code, output } = await runDemo([]);
    expect(output).toContain('order.placed is gone');
    expect(output).toContain("the service has sent the event itself, and logged: outbox: recovered 'order.placed'");
    expect(output).toContain('3 of 3 outbox rows deliverable');
    expect(output).toContain('Every event arrived, and had every effect once');
    expect(code).toBe(0);
  });

  test('leaves nothing behind when it is interrupted', async () => {
    const { code, output } = await runDemo([], 'Ada orders');
    expect(code).toBe(130);
    expect(output).not.toContain('The demo failed');
  });
});
