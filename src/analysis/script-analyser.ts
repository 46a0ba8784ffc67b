import { generatedExports, pathExports, type Catalog } from '../adapters/catalog.js';
import { adapters } from '../adapters/registry.js';
import type { Config } from '../core/config.js';
import type { OnProgress } from '../core/progress.js';
import type { SkippedFile } from '../core/report.js';
import type { FileFacts } from '../ir/facts.js';
import type { ModuleLinks } from '../ir/modules.js';
import { runtimeFileTest } from '../workspace/shared-runtimes.js';
import { readingOnce, type Workspace } from '../workspace/workspace.js';
import { analyseProgram } from './findings/analyse-program.js';
import type { Analyser } from './incremental/update.js';
import { typescript } from './languages.js';
import { findMissingModules } from './symbols/missing-modules.js';
import { Program } from './symbols/program.js';
import { readReached } from './symbols/reach.js';
import { fileReader } from './read-files.js';

/** The scripts of a project, parsed. */
interface Scripts {
  readonly workspace: Workspace;
  readonly config: Config;
  readonly catalog: Catalog;
  readonly links: ModuleLinks;
  readonly facts: ReadonlyMap<string, FileFacts>;
  /** Files that declare types for a whole package. */
  readonly declared: readonly FileFacts[];
  readonly skipped: readonly SkippedFile[];
  readonly onProgress: OnProgress | undefined;
}

interface ScriptAnalyser extends Analyser {
  /** Parses only the edited files. Null: the project is small, or the edit is not one of scripts alone. */
  withEdit(edited: Workspace, files: readonly string[], onProgress?: OnProgress): Analyser | null;
}

/** A smaller project is analysed as a whole in about a second. */
const FEWEST_SCRIPTS = 300;

/** Links the scripts, ready to be interpreted. */
export function scriptAnalyser(scripts: Scripts): ScriptAnalyser {
  const { config, catalog, links, facts, declared, skipped, onProgress } = scripts;
  const { frontend, models } = typescript;
  const link: Analyser['link'] = (files) =>
    new Program(files, links.resolve, generatedExports(adapters), pathExports(adapters), declared);
  const current = link(facts);
  let ofParts: ReadonlyMap<string, string> | undefined;
  return {
    workspace: scripts.workspace,
    program: current,
    catalog,
    frontend,
    link,
    run(workspace, program, part) {
      const find = (): ReadonlyMap<string, string> => findMissingModules(current, { workspace, links, catalog });
      // The versions whose parts are compared import the same modules.
      const missingModules = part === undefined ? find() : (ofParts ??= find());
      return analyseProgram({
        workspace,
        config,
        program,
        catalog,
        missingModules,
        isJavaScript: true,
        frontend,
        models,
        onProgress,
        skipped,
        part,
      });
    },
    withEdit: (edited, files, onEditProgress) =>
      withEdit({ ...scripts, onProgress: onEditProgress }, readingOnce(edited), files),
  };
}

function withEdit(scripts: Scripts, workspace: Workspace, files: readonly string[]): Analyser | null {
  const { frontend } = typescript;
  const isScript = (file: string): boolean => frontend.isSource(file) && workspace.read(file) !== null;
  if (
    scripts.facts.size < FEWEST_SCRIPTS ||
    !files.every((file) => isScript(file) || /\/\.(?:generated\.json|gitattributes)$/.test(file))
  )
    return null;
  const links = frontend.linkModules(workspace);
  const sources = frontend.findSources(workspace.files(), new Set(scripts.config.disabledHeuristics));
  const reader = fileReader(workspace.read, undefined, frontend);
  const isRuntime = runtimeFileTest(workspace);
  const facts = readReached(
    [...scripts.facts.keys(), ...files.filter((file) => sources.includes(file) && !isRuntime(file))],
    sources,
    { ...links, ...frontend, isRuntime },
    (file) => (files.includes(file) ? undefined : scripts.facts.get(file)) ?? reader.read(file),
  );
  return reader.skipped.some(({ file }) => files.includes(file))
    ? null
    : scriptAnalyser({ ...scripts, workspace, links, facts });
}
