import { basename } from 'node:path';
import { buildCatalog, generatedExports, pathExports, type Catalog } from '../adapters/catalog.js';
import { adapters } from '../adapters/registry.js';
import type { Config } from '../core/config.js';
import type { Finding } from '../core/finding.js';
import { applies } from '../core/heuristic.js';
import { findOtherLanguages } from '../core/not-read.js';
import type { Place } from '../core/place.js';
import { phaseCounter, type OnProgress } from '../core/progress.js';
import { withoutRecordedFiles } from '../workspace/generated.js';
import { brokenManifests } from '../workspace/manifests.js';
import { isPrismaClientFile } from '../workspace/prisma.js';
import { isInRuntime } from '../workspace/layout.js';
import { findStacks } from '../workspace/stacks.js';
import { isBeside, readingOnce, type Workspace } from '../workspace/workspace.js';
import { analysePhp, isPhpWrapper, type PhpAnalysis } from './analyse-php.js';
import type { Analysis } from './analysis.js';
import { withAnalysisCache } from './cache.js';
import { analyseProgram } from './findings/analyse-program.js';
import { DOCS_FOLDER } from './heuristics/control-flow.js';
import { applyIgnoreComments } from './ignored.js';
import { typescript } from './languages.js';
import { functionAt, implementationsOf, indexCalls, lookupsIn } from './lookups.js';
import { withDoctrine } from './php-project.js';
import { candidatesAmong } from './symbols/candidates.js';
import { declaredTypes } from './symbols/declared-types.js';
import { findMissingModules } from './symbols/missing-modules.js';
import { Program } from './symbols/program.js';
import { importedPackages, readReached, unreadImports } from './symbols/reach.js';
import { fileReader } from './read-files.js';
import { withLibrary } from '../workspace/bus-names.js';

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
  const php = analysePhp(readingOnce(withoutRecordedFiles(project)), config, options.onProgress);
  const ofScripts = (wrappers: Config['writers']): Config['writers'] => wrappers.filter((each) => !isPhpWrapper(each));
  const scripts = analyseScripts(
    project,
    { ...config, publishers: ofScripts(config.publishers), writers: ofScripts(config.writers) },
    options,
  );
  const { result, ...rest } = php === null ? scripts : withPhp(scripts, php, selector(options.paths ?? []));
  return {
    ...rest,
    result: {
      ...result,
      findings: result.findings.map((finding) => {
        const publish = withLibrary(project, finding.publish);
        return publish === finding.publish ? finding : { ...finding, publish };
      }),
      safe: result.safe.map((publish) => withLibrary(project, publish)),
      stats: { ...result.stats, milliseconds: Math.round(performance.now() - started) },
    },
  };
}

/** Adds the analysis of a project's PHP to that of its scripts. */
function withPhp(scripts: Analysis, php: PhpAnalysis, isWanted: (file: string) => boolean): Analysis {
  const { result } = scripts;
  const { program, calls } = php;
  const merged = <T>(a: readonly T[], b: readonly T[], fileOf: (item: T) => string): readonly T[] =>
    [...a, ...b].sort((x, y) => Number(fileOf(x) > fileOf(y)) - Number(fileOf(x) < fileOf(y)));
  const places = <T extends Place>(a: readonly T[], b: readonly T[]): readonly T[] =>
    merged(
      a,
      b.filter(({ file }) => isWanted(file)),
      ({ file }) => file,
    );
  const findings = php.findings.filter(({ handler, publish }) => isWanted(handler.file) || isWanted(publish.file));
  const callsIn = indexCalls(calls);
  const hasDoctrine = [...program.importedModules()].some((name) => name.startsWith('Doctrine\\'));
  return {
    ...scripts,
    result: {
      ...result,
      stats: { ...result.stats, parsed: result.stats.parsed + program.files.size },
      findings: merged(result.findings, findings, ({ handler }) => handler.file),
      safe: places(result.safe, php.safe),
      subscribers: places(result.subscribers, php.subscribers),
      unresolved: places(result.unresolved, php.unresolved),
      idleComments: places(result.idleComments ?? [], php.idleComments),
      stored: [...(result.stored ?? []), ...(php.stored ?? [])],
      skipped: [...result.skipped, ...php.skipped, ...php.notAnalysed],
      otherLanguages: result.otherLanguages?.filter(({ language }) => language !== 'PHP'),
      stacks: { ...result.stacks, hasOrm: result.stacks.hasOrm || hasDoctrine },
    },
    facts: new Map([...scripts.facts, ...program.files]),
    calls: () => [...scripts.calls(), ...calls],
    functionAt: (span) => (program.files.has(span.file) ? functionAt(program, span) : scripts.functionAt(span)),
    callsIn: (span) => (program.files.has(span.file) ? callsIn(span) : scripts.callsIn(span)),
    implementations: (file, typeName) =>
      program.files.has(file) ? implementationsOf(program, file, typeName) : scripts.implementations(file, typeName),
  };
}

/** Analyses TypeScript and JavaScript. */
function analyseScripts(project: Workspace, config: Config, options: AnalyseOptions): Analysis {
  const started = performance.now();
  const workspace = readingOnce(withoutRecordedFiles(project));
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
  const isRuntime = isInRuntime;
  const countRead = phaseCounter(onProgress, 'reading', () => sources.length);
  const ownSources = sources.filter((file) => {
    countRead(file);
    return !isRuntime(file) && !isOfDocs(file) && !frontend.isTestSuite(workspace.read(file) ?? '');
  });
  const candidates = candidatesAmong(ownSources, { workspace, resolve: links.resolve, frontend, catalog, config });
  const reader = fileReader(workspace.read, workspace.caches?.facts, frontend);
  reader.parseAhead('typescript', candidates.files);
  const facts = readReached(candidates.files, sources, { ...links, ...frontend, isRuntime, onProgress }, reader.read);
  const declared = declaredTypes(workspace, catalog, reader.read);
  for (const each of declared) facts.set(each.file, each);
  reader.done();
  const skipped = [...workspace.skipped(), ...reader.skipped];
  const program = new Program(
    facts,
    links.resolve,
    generatedExports(adapters),
    pathExports(adapters),
    declared,
    (file) => isPrismaClientFile(workspace, file),
  );
  const found = withAnalysisCache(
    workspace,
    { config, scripts: new Set(facts.keys()), skipped: skipped.filter(({ file }) => frontend.isSource(file)) },
    (read) =>
      analyseProgram({
        workspace: read,
        config,
        program,
        catalog,
        missingModules: findMissingModules(program, { workspace: read, links, catalog }),
        isJavaScript: true,
        frontend,
        models,
        onProgress,
        skipped,
      }),
  );
  const { calls, notAnalysed } = found;
  const { findings, idleComments } = applyIgnoreComments(found.findings, {
    files: [...new Set([...facts.keys(), ...ownSources])].filter((file) => skipped.every((each) => each.file !== file)),
    workspace,
    frontend,
  });
  const isWanted = selector(options.paths ?? []);
  const isSelected = ({ file }: Place): boolean => !isBeside(file) && isWanted(file);
  const isReported = ({ handler, publish }: Finding): boolean => isSelected(handler) || isSelected(publish);
  const besideFiles = [...facts.keys()].filter(isBeside).length;
  return {
    result: {
      root: workspace.root,
      stats: {
        files: files.length + besideFiles,
        parsed: facts.size,
        milliseconds: Math.round(performance.now() - started),
      },
      findings: findings.filter(isReported),
      idleComments: idleComments.filter(isSelected),
      safe: found.safe.filter(isSelected),
      subscribers: found.subscribers.filter(isSelected),
      stored: found.stored,
      eventFaults: found.eventFaults,
      unresolved: found.unresolved.filter(isSelected),
      skipped: [...workspace.skipped(), ...brokenManifests(workspace), ...reader.skipped, ...notAnalysed],
      unread: unreadImports(facts.values(), links, workspace),
      otherLanguages: findOtherLanguages(files.filter(isWanted)),
      stacks: withDoctrine(
        workspace,
        findStacks(
          workspace,
          config,
          new Map([...candidates.importedElsewhere, ...importedPackages(facts.values(), links)]),
          calls.some(({ effects }) => effects.write || effects.read),
        ),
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
    ...lookupsIn(project, program, calls),
  };
}

function selector(paths: readonly string[]): (file: string) => boolean {
  const wanted = paths.map((path) => path.replace(/^\.\//, '').replace(/\/$/, ''));
  return (file) =>
    wanted.length === 0 || wanted.some((path) => path === '.' || file === path || file.startsWith(`${path}/`));
}
