// Compiles src/ to CommonJS for Node 12 in dist/. A module with variants becomes one that forwards to the configured variant.
// It checks no types, so it needs none of the optional peers. `npm run typecheck:templates` in the repository does that.
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { posix as path } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Project, ts } from 'ts-morph';
import { kindOf, listAdapters } from './adapters.mjs';

process.chdir(fileURLToPath(new URL('..', import.meta.url)));

const stems = readdirSync('src', { recursive: true })
  .filter((file) => file.endsWith('.ts'))
  .map((file) => file.replaceAll('\\', '/').slice(0, -'.ts'.length))
  .sort();

/** @type {Map<string, string[]>} */
const variantsByModule = new Map();
for (const [module, variant] of stems.map((stem) => stem.split('.')))
  if (variant !== undefined) variantsByModule.set(module, [...(variantsByModule.get(module) ?? ['default']), variant]);

const project = new Project({
  useInMemoryFileSystem: true,
  compilerOptions: {
    target: ts.ScriptTarget.ES2019,
    module: ts.ModuleKind.CommonJS,
    lib: ['lib.es2020.d.ts'],
    strict: true,
    esModuleInterop: true,
    declaration: true,
    noCheck: true,
    // Otherwise the emitter works out the type of every property access, to look for members of a `const enum`.
    isolatedModules: true,
  },
});

/** A type that an old compiler, @types/node or peer does not have is then `any`, and no error. */
const unchecked = '// @ts-nocheck\n';

/** @type {(file: string, ...lines: string[]) => void} */
function write(file, ...lines) {
  mkdirSync(path.join('dist', file, '..'), { recursive: true });
  const text = `${lines.join('\n').trimEnd()}\n`;
  writeFileSync(path.join('dist', file), file.endsWith('.d.ts') ? unchecked + text : text);
}

/** @type {(from: string, to: string) => string} */
const specifier = (from, to) => `'${'../'.repeat(from.split('/').length - 1) || './'}${to}.js'`;

/** @type {(stem: string) => string} Reads a source, and points its imports of the database to the configured one. */
function readSource(stem) {
  return readFileSync(`src/${stem}.ts`, 'utf8').replace(
    /'\.\.?\/database(?:\.[\w-]+)?\.js'/g,
    specifier(stem, stem.startsWith('relay/') ? 'relay/database' : 'database'),
  );
}

/** @type {(module: string, source?: string) => void} */
function writeForwarder(module, source = module) {
  const variants = variantsByModule.get(source);
  /** The first variant that exports each name. */
  const homes = new Map();
  for (const stem of variants.map((variant) => `${source}.${variant}`))
    for (const symbol of project.getSourceFileOrThrow(`/${stem}.ts`).getExportSymbols())
      if (!homes.has(symbol.getName())) homes.set(symbol.getName(), stem);
  const isOptional = ['metrics', 'tracing'].includes(kindOf(variants));
  const fallback = isOptional ? `, () => require(${specifier(module, `${source}.default`)})` : '';
  write(
    `${module}.js`,
    `const { loadVariant } = require(${specifier(module, 'index')});`,
    `module.exports = loadVariant('${module}'${fallback});`,
    '// Node reads the names that an ES module can import from this line.',
    `0 && (module.exports = { ${[...homes.keys()].join(', ')} });`,
  );
  const types = ['Database', 'Transaction'];
  const declarations =
    source === 'database'
      ? [
          `import type { DataLayers } from ${specifier(module, 'index')};`,
          `type Member<Name extends string> = DataLayers[keyof DataLayers]['${module}'] extends Record<Name, infer Type> ? Type : never;`,
          ...[...homes.keys()].map(
            (name) => `export ${types.includes(name) ? `type ${name} =` : `declare const ${name}:`} Member<'${name}'>;`,
          ),
        ]
      : [...homes].map(([name, stem]) => `export { ${name} } from ${specifier(module, stem)};`);
  write(`${module}.d.ts`, ...declarations);
}

/** @type {(adapter: import('./adapters.mjs').Adapter) => void} */
function writeAdapter({ kind, name, path: stem, modules }) {
  write(
    `${stem}.js`,
    `exports.${kind} = { kind: '${kind}', name: '${name}', modules: {`,
    ...Object.entries(modules).map(([module, variant]) => `  '${module}': () => require('../${variant}.js'),`),
    '} };',
  );
  const types = [
    `import * as database from '../${modules.database}.js';`,
    'type Own = typeof database & { Database: database.Database; Transaction: database.Transaction };',
    `type Relay = ${'relay/database' in modules ? 'Own' : '{ Database: object; Transaction: object }'};`,
    `declare module '../index.js' { interface DataLayers { '${name}': { database: Own; 'relay/database': Relay } } }`,
  ];
  write(
    `${stem}.d.ts`,
    "import type { Adapter } from '../index.js';",
    ...(kind === 'dataLayer' ? types : []),
    `export declare const ${kind}: Adapter<'${kind}'>;`,
  );
}

for (const stem of stems) {
  project.createSourceFile(`/${stem}.ts`, readSource(stem));
  if (variantsByModule.has(stem)) project.createSourceFile(`/${stem}.default.ts`, readSource(stem));
}
project.createSourceFile('/index.ts', readFileSync('build/index.ts', 'utf8'));
// Drizzle declares `SQL` once for CommonJS and once for ES modules, and neither is assignable to the other.
project
  .getSourceFileOrThrow('/database.drizzle.ts')
  .getInterfaceOrThrow('Transaction')
  .getMethodOrThrow('execute')
  .getParameterOrThrow('query')
  .setType('unknown');
const output = project.emitToMemory();
if (output.getEmitSkipped()) throw new Error(project.formatDiagnosticsWithColorAndContext(output.getDiagnostics()));

rmSync('dist', { recursive: true, force: true });
for (const { filePath, text } of output.getFiles()) write(filePath, text);
for (const module of variantsByModule.keys()) writeForwarder(module);
writeForwarder('relay/database', 'database');
for (const adapter of listAdapters(variantsByModule)) writeAdapter(adapter);
write('current-settings.js', "exports.settings = { ...require('./index.js').configuration(), name: 'package' };");
// The sources are ES modules, and the build is not.
write('package.json', '{ "type": "commonjs" }');
