import { expect, test } from 'vitest';
import { demoTimeoutMs, runDemo } from '../services/demo.js';

test.each([
  ['relay-never-publishes', 'emil: payment lost'],
  ['inbox-never-refuses', 'dora: payment 2 times'],
  ['no-cut-over', 'cleo: payment 2 times'],
])('the demo fails with --break %s', { timeout: demoTimeoutMs }, async (name, fault) => {
  const { code, output } = await runDemo(['--break', name]);
  expect(output).toContain(fault);
  expect(output).not.toContain('Every event arrived');
  expect(code).toBe(1);
});
