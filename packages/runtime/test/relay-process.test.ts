import { expect, onTestFinished, test, vi } from 'vitest';
import { processHost } from '../src/dispatch/recovery/host.js';
import { runToEnd } from '../src/dispatch/relay/process/process.js';

test("recovery does not poll in the relay's process, even with the service's environment", () => {
  const methods = { ...console };
  onTestFinished(() => {
    Object.assign(console, methods);
    vi.restoreAllMocks();
    vi.unstubAllEnvs();
  });
  vi.stubEnv('OUTBOX_RECOVERY', 'on');
  vi.spyOn(process, 'on').mockReturnValue(process);
  expect(processHost.isOn()).toBe(true);
  runToEnd(() => new Promise(() => undefined));
  expect(processHost.isOn()).toBe(false);
});
