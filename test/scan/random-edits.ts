import { readdirSync } from 'node:fs';
import path from 'node:path';
import ts from 'typescript';
import { analyse } from '../../src/analysis/analyse.js';
import type { Cache } from '../../src/workspace/cache.js';
import { defaultConfig } from '../../src/workspace/config.js';
import { openWorkspace } from '../../src/workspace/disk.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';

export type Files = Readonly<Record<string, string>>;
export type Choose = <T>(items: readonly T[]) => T;

const isScript = (file: string) => /\.[cm]?[jt]sx?$/.test(file);

export function filesOf(folder: string): Files {
  const workspace = openWorkspace(folder, defaultConfig);
  return Object.fromEntries(
    [...workspace.files(), ...workspace.declarations()].map((file) => [file, workspace.read(file) ?? '']),
  );
}

/** The scan fixtures with several scripts. */
export function fixtures(): string[] {
  const below = (folder: string) =>
    readdirSync(folder, { withFileTypes: true })
      .flatMap((entry) => (entry.isDirectory() ? path.join(folder, entry.name) : []))
      .sort();
  return below('fixtures/scan')
    .flatMap(below)
    .filter((folder) => readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter(isScript).length > 1);
}

/** A small project is not cached. */
export function padded(files: Files, count = 50): Files {
  return { ...files, ...Object.fromEntries(Array.from({ length: count }, (_, at) => [`padding/file-${at}.ts`, ''])) };
}

/** Scans a project. `edited` scans another version from that cache, and says whether the whole analysis was repeated. */
export function scanned(files: Files) {
  let stored: ReadonlyMap<string, Buffer> | undefined;
  const scan = (version: Files) => {
    let isWhole = false;
    const analysis: Cache = {
      get: (key) => stored?.get(key) ?? null,
      replace(entries) {
        stored ??= entries;
        isWhole = true;
      },
    };
    const caches = { analysis, facts: { get: () => null, replace: () => undefined } };
    const { result, calls } = analyse({ ...memoryWorkspace(version), caches }, defaultConfig);
    return {
      isWhole,
      said: { ...result, stats: null, calls: [...calls()].map((call) => JSON.stringify(call)).sort() },
    };
  };
  return { said: scan(files).said, edited: scan };
}

/** Returns the project with one edit, of the kinds that people make and of kinds that rewire it. */
export function editAtRandom(files: Files, choose: Choose): { files: Files; description: string } {
  const file = choose(Object.keys(files).filter((name) => isScript(name) && files[name] !== ''));
  const text = files[file] as string;
  const nodes: ts.Node[] = [];
  const visit = (node: ts.Node): void => {
    nodes.push(node);
    node.forEachChild(visit);
  };
  visit(ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true));
  const inBodies = nodes.filter((node) => ts.findAncestor(node.parent, ts.isFunctionLike));
  const statements = inBodies.filter((node) => ts.isBlock(node.parent));
  const names = inBodies.filter(ts.isIdentifier);
  const declarations = nodes.slice(1).filter((node) => ts.isSourceFile(node.parent) || ts.isClassElement(node));
  const edits: [readonly ts.Node[], (code: string) => string][] = [
    [statements, () => ''],
    [statements, () => ''],
    [statements, (code) => `${code}\n${choose(statements).getText()}`],
    [statements, (code) => `// A remark.\n${code}`],
    [statements, (code) => `console.log('reached');\n${code}`],
    [statements, (code) => `const doubled = [1, 2].map((each) => each * 2);\n${code}`],
    [statements, (code) => `if (Date.now() > 1) ${choose(['return;', "throw new Error('late');", ''])}\n${code}`],
    [statements, (code) => `try { ${code} } catch {}`],
    [statements, (code) => `return;\n${code}`],
    [names, () => choose(names).getText()],
    [names, () => 'somethingElse'],
    [inBodies.filter(ts.isStringLiteral), () => "'another.text'"],
    [inBodies.filter(ts.isAwaitExpression), (code) => code.slice('await'.length)],
    [inBodies.filter(ts.isCallExpression).flatMap((call) => call.arguments), () => 'undefined'],
    [inBodies.filter(ts.isObjectLiteralElement), () => 'other: 1'],
    [declarations, () => ''],
    [declarations, (code) => `/* A remark. */\n\n${code}`],
    [
      nodes.slice(0, 1),
      (code) => `${code}\nexport function grandTotal(lines) { return lines.map((line) => line.price); }\n`,
    ],
  ];
  const [candidates, change] = choose(edits.filter(([some]) => some.length > 0));
  const node = choose(candidates);
  const code = change(node.getText());
  return {
    files: { ...files, [file]: text.slice(0, node.getStart()) + code + text.slice(node.end) },
    description: `${file}@${node.getStart()}: ${JSON.stringify(node.getText().slice(-120))} → ${JSON.stringify(code.slice(-120))}`,
  };
}
