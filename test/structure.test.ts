import { readFileSync } from 'node:fs';
import path from 'node:path';
import { globSync } from 'tinyglobby';
import ts from 'typescript';
import { describe, expect, test } from 'vitest';
import { refusalReasons } from '../src/rewrite/engine/reasons.js';

/** The folders of src/, from the bottom up, as docs/contributing.md lists them. Each imports only from those before it. */
const layers = (/^src\/ +(.*)$/m.exec(readFileSync('docs/contributing.md', 'utf8'))?.[1] ?? '')
  .split(/[\s|]+/)
  .map((folder) => `src/${folder}/`);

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
  'warnings',
  'stakes',
  'findings',
].map((folder) => `src/analysis/${folder}`);

const within = (folder, names) => names.split(' ').map((name) => `${folder}/${name}`);

/** What all kinds of scope share in each language. Each folder imports only from those before it. */
const sharedLayers = {
  typescript: [
    ...within('reading', 'stacks code values calls pools queries region trace'),
    'rules',
    ...within('writing', 'recovery edits capture project-tests'),
    'sending',
    'transaction-rules',
    'subscriber-rules',
  ],
  php: [
    ...within('reading', 'source trace'),
    'rules',
    ...within('writing', 'project-tests edits capture'),
    'transaction-rules',
  ],
};

/** The kinds of scope, the inboxes and the explicit form. Only the files beside these folders choose among them. */
const kinds = ['scope', 'one-transaction', 'inbox', 'explicit'];

/** The folders of the rewrite in each language. Each imports only from those before it; the files beside them may import all. */
const rewriteLayers = Object.entries(sharedLayers).map(([language, shared]) => {
  const folders = [...shared, ...kinds, 'integration', 'undo', ''];
  return ['src/rewrite/engine/', ...folders.map((folder) => path.posix.join('src/rewrite', language, folder, '/'))];
});

/** Modules that only some places may import. */
const reserved: readonly { readonly module: RegExp; readonly places: RegExp; readonly why: string }[] = [
  { module: /^(?:node:)?fs(?:\/promises)?$/, places: /^src\/workspace\//, why: 'only workspace touches the disk' },
  {
    module: /^(?:node:)?child_process$/,
    places: /^src\/workspace\/(?:git|forge|biome|eslint|php-lint|run-command|process-group)\.ts$/,
    why: 'only git, gh, glab, Biome, ESLint, php -l and the commands given to prove and crash are started as processes',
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
    places: /^src\/ops\/kafka-connect\.ts$/,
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

const ownImports = modules.flatMap(({ file, imports }) =>
  imports
    .filter((specifier) => specifier.startsWith('.'))
    .map((specifier) => ({ file, target: path.posix.join(path.posix.dirname(file), specifier) })),
);

test('there are modules to look at', () => {
  expect(modules.length).toBeGreaterThan(50);
});

test('every folder imports only from those to its left in the manual', () => {
  const rankOf = (file: string): number =>
    /^(?:src\/index\.|codemods\/)/.test(file) ? layers.length : layers.findIndex((folder) => file.startsWith(folder));
  expect(modules.filter(({ file }) => rankOf(file) < 0).map(({ file }) => file)).toEqual([]);
  expect(ownImports.filter(({ file, target }) => rankOf(target) > rankOf(file))).toEqual([]);
});

test('no folders side by side import each other, at any depth', () => {
  const edges = ownImports.flatMap(({ file, target }) => {
    const [from, to] = [path.posix.dirname(file).split('/'), path.posix.dirname(target).split('/')];
    const fork = from.findIndex((name, index) => name !== to[index]);
    if (fork < 0 || fork === to.length) return [];
    return [{ file, target, from: from.slice(0, fork + 1).join('/'), to: to.slice(0, fork + 1).join('/') }];
  });
  const reachableFrom = (start: string): Set<string> => {
    const seen = new Set([start]);
    for (const folder of seen) for (const { from, to } of edges) if (from === folder) seen.add(to);
    return seen;
  };
  const reachable = new Map([...new Set(edges.map(({ to }) => to))].map((folder) => [folder, reachableFrom(folder)]));
  expect(edges.length).toBeGreaterThan(1000);
  expect(edges.filter(({ from, to }) => reachable.get(to)?.has(from))).toEqual([]);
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

test('no folder of the rewrite imports a kind of scope other than its own', () => {
  const folderOf = (file) => /^src\/rewrite\/(?:typescript|php)\/([^/]+)\//.exec(file)?.[1];
  const intoKinds = ownImports.filter(({ target }) => kinds.includes(folderOf(target)));
  expect(new Set(intoKinds.map(({ target }) => folderOf(target)))).toEqual(new Set(kinds));
  const mayImport = ({ file, target }) => [undefined, folderOf(target)].includes(folderOf(file));
  expect(intoKinds.filter((each) => !mayImport(each))).toEqual([]);
});

test('the default scope applies no rule of one transaction or of a subscriber', () => {
  const isForbidden = ({ file, target }) =>
    /^src\/rewrite\/\w+\/scope\//.test(file) && /\/(?:transaction|subscriber)-rules\//.test(target);
  expect(ownImports.filter(isForbidden)).toEqual([]);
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

test('each refusal that is explained is raised somewhere', () => {
  const sources = globSync('src/{rewrite,editing,cli/relay}/**/*.ts', { ignore: ['src/rewrite/engine/reasons.ts'] });
  const code = sources.map((file) => readFileSync(file, 'utf8')).join('\n');
  expect(Object.keys(refusalReasons).filter((id) => !code.includes(`'${id}'`))).toEqual([]);
});
