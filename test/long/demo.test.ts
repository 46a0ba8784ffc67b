import { expect, test } from 'vitest';
import { demoTimeoutMs, runDemo } from '../services/cli/demo.js';

test('the whole demo shows that every event has every effect once', { timeout: demoTimeoutMs }, async () => {
  const { code, output } = await runDemo([]);
  expect(output).toContain('Every event arrived, and had every effect once');
  expect(code).toBe(0);
});

test('the demo stops its services when it is interrupted', { timeout: demoTimeoutMs }, async () => {
  const { code, output } = await runDemo([], 'Ada orders');
  expect(code).toBe(130);
  expect(output).not.toContain('The demo failed');
});

test.each([
  ['relay-never-publishes', 'emil: payment lost'],
  ['inbox-never-refuses', 'dora: payment 2 times'],
  ['no-recovery', 'outboxify crash, before any relay: order.placed lost'],
])('the demo fails with --break %s', { timeout: demoTimeoutMs }, async (name, fault) => {
  const { code, output } = await runDemo(['--break', name]);
  expect(output).toContain(fault);
  expect(output).not.toContain('Every event arrived');
  expect(code).toBe(1);
});
