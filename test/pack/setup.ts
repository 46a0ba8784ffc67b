import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { TestProject } from 'vitest/node';
import { installInRepository } from '../../scripts/installed-runtime.mjs';

declare module 'vitest' {
  export interface ProvidedContext {
    /** Where `installedBin` installs: outside the checkout, so that no dev dependency can be found. */
    readonly installFolder: string;
  }
}

export default async function setup(project: TestProject): Promise<() => void> {
  await installInRepository();
  const folder = mkdtempSync(path.join(tmpdir(), 'outboxify-installed-'));
  // Some tests run the tool as another user.
  chmodSync(folder, 0o755);
  project.provide('installFolder', folder);
  return () => rmSync(folder, { recursive: true, force: true });
}
