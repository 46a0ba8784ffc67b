// Compiles src/ to CommonJS for Node 12 in dist/. A selector loads the configured variant, and each module's name gets a forwarder.
// It checks no types, so it needs none of the optional peers. `npm run typecheck:templates` in the repository does that.
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { posix as path } from 'node:path';
import { fileURLToPath } from 'node:url';
import { kindOf, listAdapters } from './adapters.mjs';
import { entryPoints, sources, variantsByModule } from './modules.mjs';

// As an ES module, Node would first look through all nine megabytes for names that it exports.
const ts = createRequire(import.meta.url)('typescript');

process.chdir(fileURLToPath(new URL('..', import.meta.url)));

const stems = readdirSync('src', { recursive: true })
  .filter((file) => file.endsWith('.ts'))
  .map((file) => file.replaceAll('\\', '/').slice(0, -'.ts'.length))
  .sort();

const names = new Map(Object.entries(sources).map(([name, stem]) => [stem, name]));

const options = {
  target: ts.ScriptTarget.ES2019,
  module: ts.ModuleKind.CommonJS,
  lib: ['lib.es2020.d.ts'],
  strict: true,
  esModuleInterop: true,
  declaration: true,
  noCheck: true,
  // Otherwise the emitter works out the type of every property access, to look for members of a `const enum`.
  isolatedModules: true,
  newLine: ts.NewLineKind.LineFeed,
};

/** It imports Nest, so a bundler must not see `lent.js` load it. In a bundle, it is lent once the service has loaded it. */
const LATE_BUS = 'buses/nest';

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

/**
 * Puts each `require` of a library into a `try`. A bundler then does not fail for a library that the service lacks, and
 * the call can be made again in an ES module.
 * @type {(file: string, text: string) => string}
 */
function forBundlers(file, text) {
  const again = `require(${specifier(file.slice(1), 'external')}).requireAgain($1, error)`;
  const guarded = `(() => { try { return $&; } catch (error) { return ${again}; } })()`;
  return file.endsWith('.js') ? text.replace(/\brequire\(("[^."]+[^"]*"|s)\)/g, guarded) : text;
}

/** @type {(stem: string) => string} Reads a source, and points its imports of the database to the configured one. */
function readSource(stem) {
  const database = names.get(stem)?.startsWith('relay/') ? 'relay/database' : sources.database;
  return readFileSync(`src/${stem}.ts`, 'utf8').replace(/(?<!\* from )'(\.\.?\/[\w/.-]+)\.js'/g, (whole, relative) => {
    const [module] = names.get(path.join(stem, '..', relative))?.split('.') ?? [];
    return module === 'database' ? specifier(stem, database) : whole;
  });
}

/** @type {(module: string) => Map<string, string>} Returns the source of each export. Of variants, it is the first that has it. */
function locateExports(module) {
  const homes = new Map();
  for (const name of variantsByModule.get(module)?.map((variant) => `${module}.${variant}`) ?? [module])
    for (const symbol of checker.getExportsOfModule(
      checker.getSymbolAtLocation(program.getSourceFile(`/${sources[name]}.ts`)),
    ))
      if (!homes.has(symbol.getName())) homes.set(symbol.getName(), sources[name]);
  return homes;
}

/** @type {(stem: string, name: string) => 'function' | 'object' | 'type'} */
function kindOfExport(stem, name) {
  const exported = checker.tryGetMemberInModuleExports(
    name,
    checker.getSymbolAtLocation(program.getSourceFile(`/${stem}.ts`)),
  );
  const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
  if (symbol.flags & (ts.SymbolFlags.Function | ts.SymbolFlags.Class)) return 'function';
  if (!(symbol.flags & ts.SymbolFlags.Value)) return 'type';
  return checker.getTypeOfSymbol(symbol).getCallSignatures().length > 0 ? 'function' : 'object';
}

/** @type {(module: string) => void} Writes a module under its name. What is not public is marked as deprecated. */
function writeForwarder(module) {
  const source = specifier(module, sources[module]);
  const lent = module === LATE_BUS ? [`require('../lend.js').lend({ nestBus: () => module.exports });`] : [];
  const kinds = Object.groupBy(locateExports(module), ([name, stem]) => kindOfExport(stem, name));
  const [functions, objects] = [kinds.function, kinds.object].map((list = []) =>
    JSON.stringify(list.map(([name]) => name)),
  );
  write(
    `${module}.js`,
    `if (require(${specifier(module, 'index')}).isConfigured()) module.exports = require(${source});`,
    `else require(${specifier(module, 'early')}).standIn(exports, ${functions}, ${objects}, () => require(${source}));`,
    ...lent,
  );
  const declarations = [...locateExports(module).keys()].map((name) => {
    const warning = entryPoints[module]?.includes(name) ? '' : '/** @deprecated Not part of the public API. */ ';
    return `export { ${warning}${name} } from ${source};`;
  });
  write(`${module}.d.ts`, ...declarations);
}

/** Writes the table of what shared libraries get from the package. Each module is loaded on its first use. */
function writeLent() {
  const modules = Object.keys(entryPoints).filter((name) => name.startsWith('buses/') && name !== LATE_BUS);
  const homes = modules.flatMap((module) => entryPoints[module].map((name) => [name, module]));
  homes.push(['recoverWith', 'recover-with'], ['noteSend', 'legacy-send'], ['log', 'logger']);
  write(
    'lent.js',
    "require('./lend.js').lend({",
    ...homes.map(([name, module]) => `  ${name}: () => require('./${module}.js'),`),
    `  nestBus: () => { try { return Reflect.get(module, 'require').call(module, './${LATE_BUS}.js'); } catch (error) { return undefined; } },`,
    '});',
  );
}

/** @type {(module: string, source?: string) => void} Writes the file that loads the configured variant of `source`. */
function writeSelector(module, source = module) {
  const file = sources[module] ?? module;
  const homes = locateExports(source);
  const isOptional = ['metrics', 'tracing'].includes(kindOf(variantsByModule.get(source)));
  const fallback = isOptional ? `, () => require(${specifier(file, sources[`${source}.default`])})` : '';
  write(
    `${file}.js`,
    `const { loadVariant } = require(${specifier(file, 'index')});`,
    `module.exports = loadVariant('${module}'${fallback});`,
    '// From this line, Node reads the names that an ES module can import.',
    `0 && (module.exports = { ${[...homes.keys()].join(', ')} });`,
  );
  const types = ['Database', 'Transaction'];
  const declarations =
    source === 'database'
      ? [
          `import type { DataLayers } from ${specifier(file, 'index')};`,
          `type Member<Name extends string> = DataLayers[keyof DataLayers]['${module}'] extends Record<Name, infer Type> ? Type : never;`,
          ...[...homes.keys()].map(
            (name) => `export ${types.includes(name) ? `type ${name} =` : `declare const ${name}:`} Member<'${name}'>;`,
          ),
        ]
      : [...homes].map(([name, stem]) => `export { ${name} } from ${specifier(file, stem)};`);
  write(`${file}.d.ts`, ...declarations);
}

/** @type {(adapter: import('./adapters.mjs').Adapter) => void} */
function writeAdapter({ kind, name, path: stem, modules }) {
  write(
    `${stem}.js`,
    `exports.${kind} = { kind: '${kind}', name: '${name}', modules: {`,
    ...Object.entries(modules).map(([module, variant]) => `  '${module}': () => require('../${sources[variant]}.js'),`),
    '} };',
  );
  const types = [
    `import * as database from '../${sources[modules.database]}.js';`,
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

const texts = new Map([
  ...stems.map((stem) => [`/${stem}.ts`, readSource(stem)]),
  ...['early.ts', 'external.ts', 'index.ts', 'lend.ts', 'prepack.ts'].map((file) => [
    `/${file}`,
    readFileSync(`build/${file}`, 'utf8'),
  ]),
]);
// Drizzle declares `SQL` once for CommonJS and once for ES modules, and neither is assignable to the other.
const drizzle = '/orms/drizzle/database.ts';
texts.set(drizzle, texts.get(drizzle).replace('execute(query: SQL)', 'execute(query: unknown)'));

// The compiler finds no package, so the build is the same wherever it runs.
const host = ts.createCompilerHost(options);
host.fileExists = (file) => texts.has(file);
host.directoryExists = undefined;
host.readFile = (file) => texts.get(file) ?? ts.sys.readFile(file);
const program = ts.createProgram([...texts.keys()], options, host);
const checker = program.getTypeChecker();

rmSync('dist', { recursive: true, force: true });
const { emitSkipped, diagnostics } = program.emit(undefined, (file, text) => write(file, forBundlers(file, text)));
if (emitSkipped) throw new Error(ts.formatDiagnostics(diagnostics, host));
for (const module of variantsByModule.keys()) writeSelector(module);
writeSelector('relay/database', 'database');
for (const module of Object.keys(sources)) if (sources[module] !== module) writeForwarder(module);
writeLent();
for (const adapter of listAdapters(variantsByModule)) writeAdapter(adapter);
write(
  'common/settings.js',
  "const { configuration, instanceName } = require('../index.js');",
  'exports.settings = { ...configuration(), name: instanceName, get insertsAtCommit() { return configuration().insertsAtCommit; } };',
);
// The sources are ES modules, and the build is not.
write('package.json', '{ "type": "commonjs" }');
