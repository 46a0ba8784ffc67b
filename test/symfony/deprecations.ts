import { existsSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, afterEach, expect } from 'vitest';

/** PHP appends to this file; see packages/Deprecations.php. */
const log = path.join(tmpdir(), `outboxify-deprecations-${process.pid}.txt`);

/** Returns the deprecations that PHP processes have reported since the last call. */
export function takeDeprecations(): string[] {
  if (!existsSync(log)) return [];
  const lines = readFileSync(log, 'utf8').trimEnd().split('\n');
  rmSync(log);
  return [...new Set(lines)];
}

/** Fails each test of the current file in which a project's PHP code causes a deprecation. */
export function failOnDeprecations(): void {
  process.env['OUTBOXIFY_TEST_DEPRECATIONS'] = log;
  rmSync(log, { force: true });
  const check = (): void => expect(takeDeprecations().join('\n'), 'deprecations').toBe('');
  afterEach(check);
  afterAll(check);
}
