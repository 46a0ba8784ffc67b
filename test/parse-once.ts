import { phpFrontend } from '../src/frontends/php/index.js';
import { typescriptFrontend } from '../src/frontends/typescript/index.js';
import type { Frontend, Reading } from '../src/ir/frontend.js';

// Most of a test's project stays the same, and every analysis would parse it again. Once this module is imported, the
// process parses each script and PHP file once. Facts are read-only, so analyses share them.

const readings = new Map<string, Reading>();
const MOST_TEXTS = 1_000;
const LONGEST_TEXT = 50_000;

function readCached(read: Frontend['read'], file: string, text: string): Reading {
  if (text.length > LONGEST_TEXT) return read(file, text);
  const key = `${file}\0${text}`;
  const reading = readings.get(key) ?? read(file, text);
  // A map keeps its keys in order, so the first is the one that was used longest ago.
  readings.delete(key);
  if ('facts' in reading) readings.set(key, reading);
  if (readings.size > MOST_TEXTS) readings.delete(readings.keys().next().value ?? '');
  return reading;
}

// A shared worker loads this module for each test file, and the build only once.
for (const frontend of [typescriptFrontend, phpFrontend]) {
  const { read } = frontend;
  const readOnce = (file: string, text: string): Reading => readCached(read, file, text);
  if (read.name !== readOnce.name) Object.assign(frontend, { read: readOnce });
}
