// Writes the tables of docs/runtime-api.md from the doc comments of the runtime's entry points. It fails if an export or an
// option has no comment. `--print` prints the page instead.
import { readFileSync, writeFileSync } from 'node:fs';
import ts from 'typescript';
import { entryPoints, sources, variantsByModule } from '../packages/runtime/build/modules.mjs';

const page = 'docs/runtime-api.md';
const marker = '<!-- The rest is written by scripts/runtime-api.mjs. -->';

/** The heading of each group, and what the names of its modules match. The first match counts. */
const groups = {
  'The explicit form': /^(?:outbox-event|register-database)$/,
  Handlers: /^(?:join-registered|scope|decorator|capture|store-ahead|harmless|outside-scope|join|enlist|delivery)$/,
  Subscribers: /^(?:skip-duplicates|with-inbox|inbox|message-id)$/,
  'Storing by hand': /^(?:store|integration-event|legacy-send|database|route-types)$/,
  Brokers: /^buses\/|\/resend\/|-publisher$/,
  Recovery: /^recover/,
  'The relay': /^relay\/|-versions$|-promises$/,
  'Logs, metrics, encryption and tests': /./,
};

/** @type {(module: string) => string[]} Returns the files that define a module's exports, the default variant first. */
function listFiles(module) {
  const names = variantsByModule.get(module)?.map((variant) => `${module}.${variant}`) ?? [module];
  return names.map((name) => `packages/runtime/src/${sources[name]}.ts`);
}

// Comments need no packages, so only relative imports are followed.
const options = { lib: ['lib.es5.d.ts'], types: [], strict: true };
const host = ts.createCompilerHost(options);
host.resolveModuleNameLiterals = (literals, file) =>
  literals.map(({ text }) =>
    text.startsWith('.') ? ts.resolveModuleName(text, file, options, ts.sys) : { resolvedModule: undefined },
  );
const program = ts.createProgram(Object.keys(entryPoints).flatMap(listFiles), options, host);
const checker = program.getTypeChecker();

/** @type {Set<string>} */
const problems = new Set();

/** @type {(symbol: ts.Symbol) => string} */
function readComment(symbol) {
  const text = ts.displayPartsToString(symbol.getDocumentationComment(checker));
  if (text === '')
    problems.add(`${symbol.declarations[0].getSourceFile().fileName}: add a doc comment to '${symbol.name}'.`);
  return text.replace(/\s+/g, ' ').replaceAll('|', '\\|');
}

/** @type {(symbol: ts.Symbol) => ts.Symbol[]} Returns the members of an interface, except those that it forbids. */
function listMembers(symbol) {
  if ((symbol.flags & ts.SymbolFlags.Interface) === 0) return [];
  const members = checker.getDeclaredTypeOfSymbol(symbol).getProperties();
  return members.filter(
    (member) => member.declarations !== undefined && checker.getTypeOfSymbol(member).flags !== ts.TypeFlags.Undefined,
  );
}

/** @type {Map<string, string>} The type under which each row of an option was first listed. */
const firstListed = new Map();

/** @type {(name: string, rows: string[]) => string[]} Lists a type's options, and links to those that an earlier table has. */
function listOptions(name, rows) {
  const links = [...new Set(rows.flatMap((row) => firstListed.get(row) ?? []))].map((type) => {
    const names = rows.filter((row) => firstListed.get(row) === type).map((row) => row.split(' ')[1]);
    return `| ${names.join(', ')} | As in [${type}](#${type.toLowerCase()}). |`;
  });
  const own = rows.filter((row) => !firstListed.has(row));
  for (const row of own) firstListed.set(row, name);
  return ['', `### ${name}`, '', '| Option | Meaning |', '|---|---|', ...own, ...links];
}

/** @type {(module: string, name: string) => { row: string, optionTable: string[] }} */
function describe(module, name) {
  const symbols = listFiles(module)
    .flatMap(
      (file) =>
        checker.tryGetMemberInModuleExports(name, checker.getSymbolAtLocation(program.getSourceFile(file))) ?? [],
    )
    .map((symbol) => (symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol));
  if (symbols.length === 0) throw new Error(`The entry point '${module}' does not export '${name}'.`);
  // Every variant needs its comments. The page shows those of the first.
  const [comment] = symbols.map(readComment);
  const [members] = symbols.map((symbol) =>
    listMembers(symbol).map((member) => `| \`${member.name}\` | ${readComment(member)} |`),
  );
  // The relay's options are environment variables, which its own page lists. The other two would repeat tables.
  const hasTable = name.endsWith('Options') && !/^(?:Relay|Scope|Decorator)Options$/.test(name) && members.length > 0;
  return {
    row: `| \`${module}\` | \`${name}\` | ${comment} |`,
    optionTable: hasTable ? listOptions(name, members) : [],
  };
}

const sections = Object.keys(groups).flatMap((heading) => {
  const exports = Object.entries(entryPoints)
    .filter(([module]) => Object.keys(groups).find((each) => groups[each].test(module)) === heading)
    .flatMap(([module, names]) => names.map((name) => describe(module, name)));
  const table = ['| Entry point | Export | Meaning |', '|---|---|---|', ...exports.map(({ row }) => row)];
  return ['', `## ${heading}`, '', ...table, ...exports.flatMap(({ optionTable }) => optionTable)];
});

const text = `${readFileSync(page, 'utf8').split(marker)[0]}${marker}\n${sections.join('\n')}\n`;
if (process.argv.includes('--print')) process.stdout.write(text);
else writeFileSync(page, text);
for (const problem of problems) console.error(problem);
process.exitCode = problems.size === 0 ? 0 : 1;
