import { mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { scratchFolder } from '../../scripts/scratch-folder.mjs';

/**
 * Lets the PHP processes of a test run compile Symfony and Doctrine once. Temporary projects stay out of the cache, because tests
 * change their files.
 */
export default function setup(): () => void {
  const folder = mkdtempSync(path.join(tmpdir(), 'outboxify-opcache-'));
  const excluded = path.join(folder, 'excluded.txt');
  writeFileSync(excluded, [tmpdir(), scratchFolder()].map((each) => `${realpathSync(each)}/\n`).join(''));
  writeFileSync(
    path.join(folder, 'opcache.ini'),
    `opcache.enable_cli=1
opcache.file_cache="${folder}"
opcache.file_cache_only=1
opcache.blacklist_filename="${excluded}"
opcache.optimization_level=0
`,
  );
  // An empty entry stands for PHP's own folder.
  process.env['PHP_INI_SCAN_DIR'] = [process.env['PHP_INI_SCAN_DIR'] ?? '', folder].join(path.delimiter);
  return () => rmSync(folder, { recursive: true, force: true });
}
