import { hash, randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import type ts from 'typescript';

const require = createRequire(import.meta.url);
const { version } = require('typescript/package.json') as { version: string };
const folder = fileURLToPath(new URL('../node_modules/.cache/transpiled', import.meta.url));

/** The output of `ts.transpileModule`. Many tests run the same generated files, so their processes share it on disk. */
export function transpile(text: string, options: Pick<ts.TranspileOptions, 'compilerOptions' | 'fileName'>): string {
  return cachedText([version, options, text], () => {
    return (require('typescript') as typeof ts).transpileModule(text, options).outputText;
  });
}

/** Makes a text once for all processes. `inputs` has everything that it depends on. */
export function cachedText(inputs: readonly unknown[], make: () => string): string {
  const file = path.join(folder, hash('sha256', JSON.stringify(inputs)));
  if (existsSync(file)) return readFileSync(file, 'utf8');
  const outputText = make();
  const partial = `${file}.${randomUUID()}`;
  mkdirSync(folder, { recursive: true });
  writeFileSync(partial, outputText);
  renameSync(partial, file);
  return outputText;
}
