import { phpFrontend } from '../src/frontends/php/index.js';
import { typescriptFrontend } from '../src/frontends/typescript/index.js';
import type { Frontend, Reading } from '../src/ir/frontend.js';
import { toJson } from '../src/ir/readings.js';

// Most of a test's project stays the same, and every analysis would parse it again. Once this module is imported, the
// process parses each generated script and PHP file once. Every analysis gets its own copy of the facts, as it does from the cache on disk.

const factsByText = new Map<string, string>();
const MOST_TEXTS = 2_000;

function readCached(read: Frontend['read'], file: string, text: string): Reading {
  if (!/(?:^|\/)outbox\/|\.php$/.test(file)) return read(file, text);
  const key = `${file}\0${text}`;
  const known = factsByText.get(key);
  if (known !== undefined) {
    const copy = JSON.parse(known) as Extract<Reading, { facts: unknown }>;
    Object.setPrototypeOf(copy.facts.declarations, null);
    return copy;
  }
  const reading = read(file, text);
  if (factsByText.size >= MOST_TEXTS) factsByText.clear();
  const json = 'facts' in reading ? toJson(reading) : null;
  if (json !== null) factsByText.set(key, json);
  return reading;
}

// A shared worker loads this module for each test file, and the build only once.
for (const frontend of [typescriptFrontend, phpFrontend]) {
  const { read } = frontend;
  const readOnce = (file: string, text: string): Reading => readCached(read, file, text);
  if (read.name !== readOnce.name) Object.assign(frontend, { read: readOnce });
}
