import { basename } from 'node:path';
import { buildCatalog, generatedExports, pathExports, type Catalog } from '../adapters/catalog.js';
import { adapters } from '../adapters/registry.js';
import type { Config } from '../core/config.js';
import type { FunctionRef } from '../core/finding.js';
import { applies } from '../core/heuristic.js';
import { findOtherLanguages } from '../core/not-read.js';
import { isWithin, type Place, type Span } from '../core/place.js';
import { phaseCounter, type OnProgress } from '../core/progress.js';
import { parseScript } from '../frontends/typescript/parse.js';
import { brokenManifests } from '../workspace/manifests.js';
import { findStacks } from '../workspace/stacks.js';
import { isBeside, readingOnce, type Workspace } from '../workspace/workspace.js';
import type { Analysis } from './analysis.js';
import { withAnalysisCache } from './cache.js';
import { analyseProgram } from './findings/analyse-program.js';
import { DOCS_FOLDER } from './heuristics/control-flow.js';
import { functionRef } from './interpreter/state.js';
import { typescript } from './languages.js';
import { candidatesAmong } from './symbols/candidates.js';
import { declaredTypes } from './symbols/declared-types.js';
import { spanKey } from './symbols/keys.js';
import { Program } from './symbols/program.js';
import { importedPackages, readReached, unreadImports } from './symbols/reach.js';
import { fileReader } from './symbols/read-files.js';

export interface AnalyseOptions {
  /** Only handlers in these files or folders are reported; the whole project is still read. */
  readonly paths?: readonly string[];
  /** Called as the analysis advances. */
  readonly onProgress?: OnProgress;
}

/** The catalog is read-only, so every analysis of a process uses the same one. */
let sharedCatalog: Catalog | undefined;

/** Analyses a project: facts of every file, linked and interpreted from every entry. Runs none of the project's code. */
export function analyse(project: Workspace, config: Config, options: AnalyseOptions = {}): Analysis {
  const started = performance.now();
  const workspace = readingOnce(project);
  const files = workspace.files();
  const { frontend, models } = typescript;
  const links = frontend.linkModules(workspace);
  const catalog = (sharedCatalog ??= buildCatalog(adapters));
  const disabled = new Set(config.disabledHeuristics);
  const sources = frontend.findSources(files, disabled);
  // What only documentation or a test holds is no part of the service, unless that imports it.
  const isOfDocs = (file: string): boolean =>
    applies(DOCS_FOLDER, file, disabled) && basename(workspace.root) !== 'src';
  const { onProgress } = options;
  const countRead = phaseCounter(onProgress, 'reading', () => sources.length);
  const candidates = candidatesAmong(
    sources.filter((file) => {
      countRead(file);
      return !isOfDocs(file) && !frontend.isTestSuite(workspace.read(file) ?? '');
    }),
    { workspace, resolve: links.resolve, frontend, catalog, config },
  );
  const reader = fileReader(workspace, frontend);
  const facts = readReached(candidates.files, sources, { ...links, ...frontend, onProgress }, reader.read);
  const declared = declaredTypes(workspace, catalog, reader.read);
  for (const each of declared) facts.set(each.file, each);
  reader.done();
  const program = new Program(facts, links.resolve, generatedExports(adapters), pathExports(adapters), declared);
  const skipped = [...workspace.skipped(), ...reader.skipped];
  const { calls, notAnalysed, ...found } = withAnalysisCache(
    workspace,
    { config, scripts: new Set(facts.keys()), skipped: skipped.filter(({ file }) => frontend.isSource(file)) },
    (read) =>
      analyseProgram({
        workspace: read,
        config,
        program,
        catalog,
        links,
        frontend,
        models,
        onProgress,
        skipped,
      }),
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
      findings: found.findings.filter(({ handler, publish }) => isSelected(handler) || isSelected(publish)),
      safe: found.safe.filter(isSelected),
      subscribers: found.subscribers.filter(isSelected),
      stored: found.stored,
      unresolved: found.unresolved.filter(isSelected),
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
              findings: found.findings.filter(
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
