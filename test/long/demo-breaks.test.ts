import { expect, test } from 'vitest';
import { demoTimeoutMs, runDemo } from '../services/demo.js';

test.each([
  ['relay-never-publishes', 'emil: payment lost'],
  ['inbox-never-refuses', 'dora: payment 2 times'],
  ['no-recovery', 'cleo, before any relay: payment lost'],
])('the demo fails with --break %s', { timeout: demoTimeoutMs }, async (name, fault) => {
  const { code, output } = await runDemo(['--break', name]);
  expect(output).toContain(fault);
  expect(output).not.toContain('Every event arrived');
  expect(code).toBe(1);
});
