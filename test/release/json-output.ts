import { describe, expect, it } from 'vitest';
import type { Service } from '../services/service.js';
import { readJson } from '../files.js';
import { type Release } from './fixture.js';
import { runCase, type JsonCase, type JsonOutput } from './json-case.js';
import { brokenFields } from './json-fields.js';

/** Declares a test for each command line whose output was recorded with a release. */
export function describeJsonOutput(release: Release, database: Service): void {
  describe(`the exit code and the JSON fields of ${release.version}`, () => {
    for (const released of readJson<(JsonCase & JsonOutput)[]>(release.folder, 'surface/json-output.json')) {
      const title = `${released.command}${released.database ? ', with a database,' : ''} exits with ${released.exitCode}`;
      it.skipIf(released.database && !database.available)(title, async () => {
        const { exitCode, fields } = await runCase(release, released, database.url);
        expect(brokenFields(released.fields, fields)).toEqual([]);
        expect(exitCode).toBe(released.exitCode);
      });
    }
  });
}
