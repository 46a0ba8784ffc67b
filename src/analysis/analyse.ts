import { basename } from 'node:path';
import { adapters } from '../adapters/registry.js';
import { buildCatalog, type Catalog, generatedExports, pathExports } from '../adapters/catalog.js';
import type { Config } from '../core/config.js';
import type { FunctionRef } from '../core/finding.js';
import { findOtherLanguages } from '../core/not-read.js';
import { isWithin, type Place, type Span } from '../core/place.js';
import { brokenManifests } from '../workspace/manifests.js';
import { findStacks } from '../workspace/stacks.js';
import { isBeside, readingOnce, type Workspace } from '../workspace/workspace.js';
import type { Analysis } from './analysis.js';
import { judge } from './judge.js';
import { remembered } from './remembered.js';
import { candidatesAmong } from './program/candidates.js';
import { declaredTypes } from './program/declared-types.js';
import { functionRef, spanKey } from './run/machine.js';
import { Program } from './program/program.js';
import { importedPackages, readReached, unreadImports } from './program/reach.js';
import { fileReader } from './program/read-files.js';
import { moduleLinks } from './program/resolve-modules.js';
import { isScript, parseScript } from './typescript/parse.js';

export interface AnalyseOptions {
  /** Only handlers in these files or folders are reported; the whole project is still read. */
  readonly paths?: readonly string[];
}

/** Below `src`, a folder `test` may be what the project is about; the files of tests have names that say so, and what stands in for the real thing lies in `test/fixtures` and its like. */
const TESTS =
  /(^|\/)(__tests__|__mocks__|([^/]+-)?test-(utils|helpers|kit|support))\/|(^|\/)tests?\/(fixtures|mocks|fakes|stubs|doubles|helpers|support|_*set-?up)\/|(^|\/)(?<!(?:^|\/)src\/(?:.*\/)?)(tests?|e2e)\/|([.-](spec|test|e2e-spec|e2e)|\.(spec|test)\.(unit|int|integration|functional|e2e|api|db|it|smoke|contract|acceptance|component|system)|\.[a-z-]+(spec|test))\.[cm]?[jt]sx?$/;

/** Wherever a test lies, it has this at its top: `describe('orders', () => …`. */
const SUITE = /^(?:describe|it)\(['"`].{0,200},\s*(?:async\s*)?(?:function\s*)?\((?:done)?\)/m;

/** The catalog is read-only, so every analysis of a process uses the same one. */
let sharedCatalog: Catalog | undefined;

/** Analyses a project: facts of every file, linked, run from every entry, and judged. Runs none of the project's code. */
export function analyse(project: Workspace, config: Config, options: AnalyseOptions = {}): Analysis {
  const started = performance.now();
  const workspace = readingOnce(project);
  const files = workspace.files();
  const links = moduleLinks(workspace);
  const catalog = (sharedCatalog ??= buildCatalog(adapters));
  const sources = sourcesOf(files);
  // What only documentation or a test holds is no part of the service, unless that imports it.
  const isOfDocs = (file: string): boolean => file.startsWith('docs/') && basename(workspace.root) !== 'src';
  const candidates = candidatesAmong(
    sources.filter((file) => !isOfDocs(file) && !SUITE.test(workspace.read(file) ?? '')),
    { workspace, resolve: links.resolve, catalog, config },
  );
  const reader = fileReader(workspace);
  const facts = readReached(candidates.files, sources, links, reader.read);
  const declared = declaredTypes(workspace, catalog, reader.read);
  for (const each of declared) facts.set(each.file, each);
  reader.done();
  const program = new Program(facts, links.resolve, generatedExports(adapters), pathExports(adapters), declared);
  const { calls, notAnalysed, ...judged } = remembered(workspace, { config, scripts: new Set(facts.keys()) }, (read) =>
    judge({ workspace: read, config, program, catalog, links, skipped: [...workspace.skipped(), ...reader.skipped] }),
  );
  const isWanted = selector(options.paths ?? []);
  const isSelected = ({ file }: Place): boolean => !isBeside(file) && isWanted(file);
  const besideFiles = [...facts.keys()].filter(isBeside).length;
  return {
    result: {
      root: workspace.root,
      stats: {
        files: files.length + besideFiles,
        parsed: facts.size,
        milliseconds: Math.round(performance.now() - started),
      },
      findings: judged.findings.filter(({ handler, publish }) => isSelected(handler) || isSelected(publish)),
      safe: judged.safe.filter(isSelected),
      subscribers: judged.subscribers.filter(isSelected),
      stored: judged.stored,
      unresolved: judged.unresolved.filter(isSelected),
      skipped: [...workspace.skipped(), ...brokenManifests(workspace), ...reader.skipped, ...notAnalysed],
      unread: unreadImports(facts.values(), links, workspace),
      otherLanguages: findOtherLanguages(files.filter(isWanted)),
      stacks: findStacks(
        workspace,
        config,
        new Map([...candidates.importedElsewhere, ...importedPackages(facts.values(), links)]),
        calls.some(({ effects }) => effects.write || effects.read),
      ),
      beside:
        workspace.surroundings === null
          ? null
          : {
              root: workspace.surroundings.root,
              files: besideFiles,
              findings: judged.findings.filter(
                ({ handler, publish }) => isBeside(handler.file) && isBeside(publish.file),
              ).length,
            },
    },
    facts,
    calls: () => calls,
    functionAt: (span) => functionAt(program, span),
    callsIn: (span) =>
      calls
        .filter((call) => isWithin(call.span, span))
        .sort((a, b) => a.span.start - b.span.start || b.span.end - a.span.end),
    sourceFile: (file) => {
      const text = facts.has(file) ? project.read(file) : null;
      return text === null ? null : parseScript(file, text);
    },
    implementations: (file, typeName) => {
      const symbol = program.lookup(file, typeName);
      return symbol === null ? [] : program.concreteClasses(symbol).map((ref) => program.classFact(ref).name);
    },
  };
}

/** Scripts to read: no tests, and no JavaScript that was built from a TypeScript file beside it. */
function sourcesOf(files: readonly string[]): string[] {
  const all = new Set(files);
  const isBuilt = (file: string): boolean =>
    /\.[cm]?jsx?$/.test(file) && all.has(file.replace(/\.([cm]?)js(x?)$/, '.$1ts$2'));
  return files.filter((file) => isScript(file) && !TESTS.test(file) && !isBuilt(file));
}

function selector(paths: readonly string[]): (file: string) => boolean {
  const wanted = paths.map((path) => path.replace(/^\.\//, '').replace(/\/$/, ''));
  return (file) =>
    wanted.length === 0 || wanted.some((path) => path === '.' || file === path || file.startsWith(`${path}/`));
}

function functionAt(program: Program, span: Span): FunctionRef | null {
  const facts = program.files.get(span.file);
  let best: FunctionRef | null = null;
  for (const fact of facts?.functions ?? []) {
    const ref = functionRef({ program }, span.file, fact);
    if (isWithin(span, ref.span) && (best === null || isWithin(ref.span, best.span))) best = ref;
    if (spanKey(ref.span) === spanKey(span)) return ref;
  }
  return best;
}
