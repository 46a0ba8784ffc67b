import { buildCatalog } from '../adapters/catalog.js';
import type { Config, WrapperConfig } from '../core/config.js';
import { applies } from '../core/heuristic.js';
import type { IdleComment } from '../core/ignore-comment.js';
import { phaseCounter, type OnProgress } from '../core/progress.js';
import type { SkippedFile } from '../core/report.js';
import { linkDeclarations, phpFrontend } from '../frontends/php/index.js';
import { isPhpParserLoaded } from '../frontends/php/parse.js';
import type { FileFacts, FunctionFact } from '../ir/facts.js';
import { isInFolder } from '../workspace/paths.js';
import type { RereadWorkspace } from '../workspace/workspace.js';
import { withAnalysisCache } from './cache.js';
import { analyseProgram, type ProgramAnalysis } from './findings/analyse-program.js';
import { DOCS_FOLDER } from './heuristics/control-flow.js';
import { applyIgnoreComments } from './ignored.js';
import { phpModel } from './models/php/index.js';
import { bufferingMethods } from './models/symfony/buffers.js';
import { symfonyModel } from './models/symfony/index.js';
import { publishingMethods } from './models/symfony/publishing-methods.js';
import { describeProject, findGeneratedClasses, readApplications } from './php-project.js';
import { Program } from './symbols/program.js';
import { fileReader } from './read-files.js';
import { functionsReaching } from './symbols/slice.js';
import { testCodeIn } from '../frontends/php/test-code.js';

export interface PhpAnalysis extends ProgramAnalysis {
  readonly program: Program;
  readonly idleComments: readonly IdleComment[];
  /** Sources and configuration files that could not be read. */
  readonly skipped: readonly SkippedFile[];
}

/** A wrapper in outboxify.json is PHP's if its `module` is a class with a namespace. */
export function isPhpWrapper({ module }: WrapperConfig): boolean {
  return module.includes('\\');
}

/** The functions that may publish, or may leave a message in a list from which it is published. */
function sliceOf(program: Program, methods: readonly string[]): ReadonlySet<FunctionFact> {
  const publishing = functionsReaching(program, methods);
  const buffering = bufferingMethods(program, publishing);
  if (buffering.length === 0) return publishing;
  return new Set([
    ...buffering,
    ...functionsReaching(program, [...methods, ...buffering.flatMap(({ name }) => name ?? [])]),
  ]);
}

/** Analyses a project's PHP. Null if it has none, or the parser was not loaded. */
export function analysePhp(workspace: RereadWorkspace, config: Config, onProgress?: OnProgress): PhpAnalysis | null {
  const disabled = new Set(config.disabledHeuristics);
  const all = isPhpParserLoaded() ? phpFrontend.findSources(workspace.files(), disabled) : [];
  if (all.length === 0) return null;
  const generated = findGeneratedClasses(workspace);
  const isTest = disabled.has('test-file') ? () => false : testCodeIn(workspace);
  const sources = all.filter(
    (file) =>
      !isTest(file) &&
      !applies(DOCS_FOLDER, file, disabled) &&
      !generated.some(({ folder }) => isInFolder(file, folder)),
  );
  const reader = fileReader(workspace.read, workspace.caches?.phpFacts, phpFrontend);
  const count = phaseCounter(onProgress, 'parsing', () => sources.length);
  const facts = new Map<string, FileFacts>();
  reader.parseAhead('php', sources.toSorted());
  for (const file of sources.toSorted()) {
    count(file);
    const read = reader.read(file);
    if (read !== null) facts.set(file, read);
  }
  reader.done();
  const links = linkDeclarations(facts.values());
  const program = new Program(facts, links.resolve);
  const applications = readApplications(workspace);
  const unread = [...workspace.skipped().filter(({ file }) => phpFrontend.isSource(file)), ...reader.skipped];
  const own = (wrappers: readonly WrapperConfig[]): readonly WrapperConfig[] =>
    wrappers.filter(isPhpWrapper).map((wrapper) => ({ ...wrapper, export: wrapper.module }));
  const methods = [
    ...publishingMethods(program.importedModules(), applications),
    ...own(config.publishers).flatMap(({ method }) => method ?? []),
  ];
  const inputs = { config, scripts: new Set(facts.keys()), skipped: unread, slot: 'phpAnalysis' } as const;
  const found = withAnalysisCache(workspace, inputs, (read) =>
    analyseProgram({
      workspace: read,
      config: { ...config, publishers: own(config.publishers), writers: own(config.writers) },
      program,
      catalog: buildCatalog([]),
      missingModules: new Map(),
      isJavaScript: false,
      // Any call into a file that was not read may publish.
      slice: unread.length > 0 ? undefined : sliceOf(program, methods),
      frontend: phpFrontend,
      models: [symfonyModel(describeProject(read, { applications, generated, sources, skipped: unread })), phpModel],
      onProgress,
      skipped: unread,
    }),
  );
  const files = [...facts.keys()].filter((file) => unread.every((each) => each.file !== file));
  return {
    ...found,
    ...applyIgnoreComments(found.findings, { files, workspace, frontend: phpFrontend }),
    program,
    skipped: [...applications.flatMap(({ problems }) => problems), ...reader.skipped],
  };
}
