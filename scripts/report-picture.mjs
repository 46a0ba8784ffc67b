// Regenerates docs/report.png, the guide's picture of the HTML report. Run `npm run report-picture`.
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { chromiumFlags, findChromium } from './services/chromium.mjs';
import { installTestTools } from './test-tools.mjs';

const root = fileURLToPath(new URL('..', import.meta.url));
const args = ['bin/outboxify.js', 'scan', '--cwd', 'fixtures/apps/shop', '--format', 'html', '--no-cache'];
const scan = spawnSync(process.execPath, args, { cwd: root, encoding: 'utf8' });
// The shop has findings, so a scan that works exits with 1.
if (scan.status !== 1 || scan.stdout === '') throw new Error(`The scan failed: ${scan.stderr}`);

installTestTools();
const { chromium } = await import('playwright-core');
const browser = await chromium.launch({
  executablePath: (await findChromium()).url,
  args: chromiumFlags,
});
try {
  const page = await browser.newPage({ viewport: { width: 1180, height: 600 }, deviceScaleFactor: 0.75 });
  await page.setContent(scan.stdout);
  await page.getByRole('searchbox').fill('OrdersService.place');
  // Crops the map to its first events, so that a finding fits in the picture too.
  await page.addStyleTag({
    content:
      '#map { height: 234px; overflow: hidden; } #other, form, [role=status] { display: none; } body { padding-bottom: 0; }',
  });
  await page.screenshot({ path: `${root}docs/report.png`, fullPage: true });
} finally {
  await browser.close();
}
