// Finds or installs Chromium, for the test and the picture of the HTML report.
import { canInstallPackages, findExecutable, installPackages } from './system.mjs';

/** Keep the browser from contacting its vendor's servers. */
export const chromiumFlags = [
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
];

/** Returns the path of the browser as `url`. */
export async function findChromium() {
  const installed = () =>
    findExecutable('chromium') ?? findExecutable('google-chrome') ?? findExecutable('chromium-browser');
  let browser = process.env.OUTBOXIFY_TEST_CHROMIUM || installed();
  if (browser === null && canInstallPackages()) {
    await installPackages('chromium');
    browser = installed();
  }
  if (browser === null)
    throw new Error('Chromium is not installed: install it, or give its path in OUTBOXIFY_TEST_CHROMIUM');
  return { url: browser, stop: async () => {} };
}
