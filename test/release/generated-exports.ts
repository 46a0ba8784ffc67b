import path from 'node:path';
import { expect, it } from 'vitest';
import { exportedNames } from './exported-names.js';
import { readJson } from '../files.js';
import { type Release } from './fixture.js';

/** Steps of the relay's loop, which only the relay imports. Templates may reorganize them. */
const relayInternals = /\/relay\/(?:batch|breaker|claimed-row|destinations|fault|frontier|in-order|rows|turns)\.ts$/;

/** Declares a test for each file that a release generated: the updated project still exports its names. */
export function describeGeneratedExports(release: Release, getFolder: () => string): void {
  const released = Object.entries(readJson<Record<string, string[]>>(release.folder, 'surface/generated-code.json'));
  it.each(released.filter(([file]) => !relayInternals.test(file)))('keeps the exports of %s', (file, names) => {
    expect(exportedNames(path.join(getFolder(), file))).toEqual(expect.arrayContaining(names));
  });
}
