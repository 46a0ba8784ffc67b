import { describe, expect, it } from 'vitest';
import { freshDatabase } from '../services/service.js';
import { fixture, readJson } from './fixture.js';
import { runCase, type JsonCase, type JsonOutput } from './json-case.js';
import { brokenFields } from './json-fields.js';

const database = await freshDatabase();

describe('the exit code and the JSON fields of 0.1.0', () => {
  for (const released of readJson<(JsonCase & JsonOutput)[]>(fixture, 'surface/json-output.json')) {
    const title = `${released.command}${released.database ? ', with a database,' : ''} exits with ${released.exitCode}`;
    it.skipIf(released.database && !database.available)(title, async () => {
      const { exitCode, fields } = await runCase(released, database.url);
      expect(brokenFields(released.fields, fields)).toEqual([]);
      expect(exitCode).toBe(released.exitCode);
    });
  }
});
