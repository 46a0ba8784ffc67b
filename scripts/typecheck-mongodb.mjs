// Type-checks the runtime's joins for MongoDB. They compile only if each selector leads to its variant for MongoDB.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import ts from 'typescript';

/** @type {Record<string, string>} */
const sources = JSON.parse(readFileSync('packages/runtime/build/module-names.json', 'utf8'));
/** @type {(name: string) => string} */
const locate = (name) => path.resolve('packages/runtime/src', `${sources[name]}.ts`);

const selectors = new Map(
  Object.keys(sources)
    .filter((name) => `${name}.mongodb` in sources)
    .map((name) => [locate(name), `export * from ${JSON.stringify(locate(`${name}.mongodb`).replace(/ts$/, 'js'))};`]),
);

const { config } = ts.readConfigFile('templates/tsconfig.json', ts.sys.readFile);
const { options } = ts.parseJsonConfigFileContent(config, ts.sys, path.resolve('templates'));
const host = ts.createCompilerHost(options);
host.readFile = (file) => selectors.get(path.resolve(file)) ?? ts.sys.readFile(file);
const errors = ts.getPreEmitDiagnostics(ts.createProgram(['join.mongodb', 'join.mongoose'].map(locate), options, host));
process.stdout.write(ts.formatDiagnostics(errors, host));
process.exitCode = errors.length === 0 ? 0 : 1;
