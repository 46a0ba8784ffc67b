import { readFileSync } from 'node:fs';
import path from 'node:path';
import { globSync } from 'tinyglobby';
import ts from 'typescript';
import { describe, expect, test } from 'vitest';

const reading = ['ir', 'frontends', 'adapters', 'analysis'];
const code = ['generate/code', 'generate/symfony', 'generate/legacy'];

/** What each folder of src/ may import, besides itself and the folders that all may. A file belongs to the deepest one. */
const layers: Readonly<Record<string, readonly string[]>> = {
  core: [],
  workspace: [],
  sql: [],
  ir: [],
  frontends: ['ir'],
  adapters: [],
  analysis: reading,
  editing: reading,
  // A rewrite adds routes and files of the run time, so what renders them may not depend on it.
  rewrite: [...reading, 'editing', ...code],
  'generate/code': [...code, 'editing'],
  'generate/symfony': [...code, ...reading, 'editing'],
  // The upgrade of an existing table starts from what the checks find in it.
  'generate/set-up': [...reading, 'editing', 'rewrite', 'generate', 'check'],
  generate: [...reading, 'editing', 'rewrite'],
  'check/schema': [],
  check: [...reading, 'plan'],
  plan: [...reading, 'editing', 'rewrite', 'generate', 'check/schema'],
  report: [],
  prove: ['analysis', 'editing', 'plan', 'report'],
  wizard: [...reading, 'editing', 'rewrite', 'generate', 'check', 'plan', 'report'],
  cli: [...reading, 'editing', 'rewrite', 'generate', 'check', 'plan', 'prove', 'report', 'wizard'],
  'index.ts': [...reading, 'check/schema'],
  '../codemods': ['rewrite'],
};
const base = ['core', 'workspace', 'sql'];

/** The folders of the analysis. Each imports only from those before it; the files beside them may import all. */
const analysisLayers = [
  'heuristics',
  'symbols',
  'domain',
  'interpreter',
  'models/bus',
  'models/orm',
  'models/middleware',
  'models/injection',
  'models/libraries',
  'models/javascript',
  'models/php',
  'models/symfony',
  'paths',
  'findings',
  'incremental',
].map((folder) => `src/analysis/${folder}`);

/** The folders of the rewrite in each language. Each imports only from those before it; the files beside them may import all. */
const rewriteLayers = Object.entries({
  typescript: ['stacks', 'trace', 'rules', 'recovery', 'captured', 'quiet', 'explicit', 'outbox-only', 'undo', ''],
  php: ['source', 'trace', 'rules', 'project-tests', 'scoped', 'explicit', 'unused-bus', 'integration', 'undo', ''],
}).map(([language, folders]) => [
  'src/rewrite/engine/',
  ...folders.map((folder) => path.posix.join('src/rewrite', language, folder, '/')),
]);

/** Modules that only some places may import. */
const reserved: readonly { readonly module: RegExp; readonly places: RegExp; readonly why: string }[] = [
  { module: /^(?:node:)?fs(?:\/promises)?$/, places: /^src\/workspace\//, why: 'only workspace touches the disk' },
  {
    module: /^(?:node:)?child_process$/,
    places: /^src\/workspace\/(?:git|forge|biome|php-lint|run-command)\.ts$/,
    why: 'only git, gh, glab, the formatter Biome, php -l and the command given to prove are started as processes',
  },
  { module: /^commander$/, places: /^src\/cli\/(?:program|help|errors)\.ts$/, why: 'commander stays in program' },
  { module: /^(?:inquirer|@inquirer\/.*)$/, places: /^src\/wizard\/ask\.ts$/, why: 'only the wizard asks' },
  { module: /^chalk$/, places: /^src\/(?:report\/text|cli\/ui)\.ts$/, why: 'colour stays in two places' },
  {
    module: /^(?:node:)?(?:http|https|net|tls|dgram|dns)$/,
    places: /^$/,
    why: 'nothing speaks to the network but the database drivers',
  },
];

/** Things that only some places may say. */
const reservedCalls: readonly { readonly text: RegExp; readonly places: RegExp; readonly why: string }[] = [
  { text: /\bprocess\.exit(?:Code)?\b/, places: /^src\/(?:cli|wizard)\//, why: 'only cli and wizard exit' },
  {
    text: /\bconsole\.\w+\(|\bprocess\.(?:stdout|stderr)\b/,
    places: /^src\/(?:cli|wizard)\//,
    why: 'only cli and wizard print',
  },
  {
    text: /\bfetch\(/,
    places: /^src\/check\/schema\/operations\/kafka-connect\.ts$/,
    why: 'no network, but for the Kafka Connect whose address the user gives',
  },
  { text: /\beval\(|\bnew Function\(/, places: /^$/, why: 'no code is made at run time' },
];

interface Module {
  readonly file: string;
  /** Code without comments and texts. */
  readonly code: string;
  readonly imports: readonly string[];
}

const modules: readonly Module[] = globSync(['src/**/*.ts', 'codemods/**/*.ts'], { ignore: ['**/*.test.ts'] })
  .sort()
  .map(readModule);

test('there are modules to look at', () => {
  expect(modules.length).toBeGreaterThan(50);
});

test('every module depends only on the layers below it', () => {
  expect(modules.filter(({ file }) => layers[layerOf(file)] === undefined).map(({ file }) => file)).toEqual([]);
  const violations = modules.flatMap(({ file, imports }) => {
    const layer = layerOf(file);
    const allowed = [layer, ...layers[layer], ...(base.includes(layer) ? base.slice(0, base.indexOf(layer)) : base)];
    return imports
      .filter((specifier) => specifier.startsWith('.'))
      .map((specifier) => path.posix.join(path.posix.dirname(file), specifier))
      .filter((target) => !allowed.some((each) => isInLayer(target, each)))
      .map((target) => `${file} imports ${target}`);
  });
  expect(violations).toEqual([]);
});

test('the analysis has no import cycle between folders, and knows a language only through its seams', () => {
  const rankOf = (file: string): number =>
    path.posix.dirname(file) === 'src/analysis' || file.startsWith('src/frontends/')
      ? analysisLayers.length
      : analysisLayers.indexOf(path.posix.dirname(file));
  const inAnalysis = modules.filter(({ file }) => file.startsWith('src/analysis/'));
  expect(inAnalysis.filter(({ file }) => rankOf(file) < 0).map(({ file }) => file)).toEqual([]);
  const violations = inAnalysis.flatMap(({ file, imports }) =>
    imports
      .filter((specifier) => specifier.startsWith('.'))
      .map((specifier) => path.posix.join(path.posix.dirname(file), specifier))
      .filter((target) => rankOf(target) > rankOf(file))
      .map((target) => `${file} imports ${target}`),
  );
  expect(violations).toEqual([]);
});

test('the rewrite has no import cycle between folders, and its languages share only the engine', () => {
  const violations = rewriteLayers.flatMap((folders) => {
    const rankOf = (file: string): number => folders.findIndex((folder) => file.startsWith(folder));
    return modules
      .filter(({ file }) => rankOf(file) >= 0)
      .flatMap(({ file, imports }) =>
        imports
          .map((specifier) => path.posix.join(path.posix.dirname(file), specifier))
          .filter((target) => target.endsWith('.js') && target.startsWith('src/rewrite/'))
          .filter((target) => rankOf(target) < 0 || rankOf(target) > rankOf(file))
          .map((target) => `${file} imports ${target}`),
      );
  });
  expect(violations).toEqual([]);
});

test.each(reserved)('$why', ({ module, places }) => {
  const violations = modules
    .filter(({ file }) => !places.test(file))
    .flatMap(({ file, imports }) =>
      imports.filter((name) => module.test(name)).map((name) => `${file} imports ${name}`),
    );
  expect(violations).toEqual([]);
});

describe.each(reservedCalls)('$why', ({ text, places }) => {
  test('everywhere else', () => {
    expect(modules.filter(({ file, code }) => !places.test(file) && text.test(code)).map(({ file }) => file)).toEqual(
      [],
    );
  });
});

test('default exports are for adapters and codemods; no file is a barrel', () => {
  const isData = (file: string): boolean => /^(?:src\/adapters|codemods)\/[^/]+\/index\.ts$/.test(file);
  expect(
    modules.filter(({ file, code }) => /^export default\b/m.test(code) && !isData(file)).map(({ file }) => file),
  ).toEqual([]);
  expect(modules.filter(({ code }) => /^export \* from\b/m.test(code)).map(({ file }) => file)).toEqual([]);
});

function isInLayer(file: string, layer: string): boolean {
  return `${file}/`.startsWith(path.posix.join('src', layer, '/'));
}

function layerOf(file: string): string {
  return Object.keys(layers).find((layer) => isInLayer(file, layer)) ?? file;
}

function readModule(file: string): Module {
  const source = ts.createSourceFile(file, readFileSync(file, 'utf8'), ts.ScriptTarget.Latest, false);
  const imports: string[] = [];
  const visit = (node: ts.Node): void => {
    const specifier =
      ts.isImportDeclaration(node) || ts.isExportDeclaration(node)
        ? node.moduleSpecifier
        : isDynamicImport(node)
          ? node.arguments[0]
          : undefined;
    if (specifier && ts.isStringLiteralLike(specifier)) imports.push(specifier.text);
    ts.forEachChild(node, visit);
  };
  visit(source);
  return { file, imports, code: withoutTexts(source) };
}

function isDynamicImport(node: ts.Node): node is ts.CallExpression {
  return ts.isCallExpression(node) && node.expression.kind === ts.SyntaxKind.ImportKeyword;
}

/** The tokens of a file, texts and comments left out: a message may well say `console.log`. */
function withoutTexts(source: ts.SourceFile): string {
  const dropped: [number, number][] = [];
  const visit = (node: ts.Node): void => {
    if (
      ts.isStringLiteralLike(node) ||
      ts.isRegularExpressionLiteral(node) ||
      ts.isTemplateHead(node) ||
      ts.isTemplateMiddle(node) ||
      ts.isTemplateTail(node)
    ) {
      dropped.push([node.getStart(source), node.getEnd()]);
    }
    for (const comment of ts.getLeadingCommentRanges(source.text, node.getFullStart()) ?? [])
      dropped.push([comment.pos, comment.end]);
    ts.forEachChild(node, visit);
  };
  visit(source);
  const characters = [...source.text.split('')];
  for (const [start, end] of dropped) characters.fill(' ', start, end);
  return characters.join('');
}
