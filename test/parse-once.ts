import { typescriptFrontend } from '../src/frontends/typescript/index.js';
import type { Reading } from '../src/ir/frontend.js';

// Most of a test's project is generated code, and every analysis would parse it again. Once this module is imported, the
// process parses each such text once. Every analysis gets its own copy of the facts, as it does from the cache on disk.

const { read } = typescriptFrontend;
const factsByText = new Map<string, string>();
const MOST_TEXTS = 2_000;

function readOnce(file: string, text: string): Reading {
  if (!/(?:^|\/)outbox\//.test(file)) return read(file, text);
  const key = `${file}\0${text}`;
  const known = factsByText.get(key);
  if (known !== undefined) {
    const copy = JSON.parse(known) as Extract<Reading, { facts: unknown }>;
    Object.setPrototypeOf(copy.facts.declarations, null);
    return copy;
  }
  const reading = read(file, text);
  if (factsByText.size >= MOST_TEXTS) factsByText.clear();
  if ('facts' in reading) factsByText.set(key, JSON.stringify(reading));
  return reading;
}

// A shared worker loads this module for each test file, and the build only once.
if (read.name !== readOnce.name) Object.assign(typescriptFrontend, { read: readOnce });
