/** Plans the Node handlers of a batch a second time, in a project where everything is renamed. */
import { analyse } from '../../../src/analysis/analyse.js';
import type { HeuristicId } from '../../../src/core/heuristic.js';
import { ormRewriters } from '../../../src/adapters/orms.js';
import { defaultConfig } from '../../../src/workspace/config.js';
import { memoryWorkspace } from '../../../src/workspace/workspace.js';
import type { Program } from '../grammar.js';
import {
  createPlanner,
  filesOf,
  legacyFiles,
  withSetUp,
  type Rewrite,
  type Rewriter,
  type Setting,
} from '../project.js';
import { folderOf, type Files } from '../render.js';
import { compareRenamed, toRefused, type RenamingDifference, type Stated } from './judge.js';
import { renameProject } from './typescript.js';

export interface RenamingFailure {
  readonly program: Program;
  readonly difference: RenamingDifference;
  /** The handler and its clients, with the old names and with the new ones. Neither is rewritten. */
  readonly before: Files;
  readonly after: Files;
}

function toStated(rewrite: Rewrite): Stated {
  return 'refusal' in rewrite ? toRefused(`${rewrite.refusal}: ${rewrite.message}`) : rewrite.stated;
}

function select(files: Files, isWanted: (file: string) => boolean): Files {
  return Object.fromEntries(Object.entries(files).filter(([file]) => isWanted(file)));
}

/** Returns the heuristics that the scan names as its reason to leave out a publish of the program. */
function listScanGuesses(files: Files, program: Program): HeuristicId[] {
  const { safe } = analyse(memoryWorkspace(files), defaultConfig).result;
  return safe
    .filter(({ file }) => file.startsWith(`${folderOf(program)}/`))
    .flatMap(({ heuristic }) => heuristic ?? []);
}

/** `rewriteOf` plans the programs with their old names. */
export function checkRenaming(
  setting: Setting,
  programs: readonly Program[],
  rewriteOf: ReturnType<Rewriter>,
): RenamingFailure[] {
  const shared = legacyFiles(setting);
  const original: Files = Object.assign({}, shared, ...programs.map((each) => filesOf(each, setting)));
  const orm = ormRewriters.find(({ id }) => id === setting.syntax.orm);
  const isHook = (name: string): boolean => [orm?.hooks, orm?.readHooks].some((names) => names?.test(name));
  const renamed = renameProject(original, programs[0].seed, isHook);
  const renamedShared = select(renamed, (file) => file in shared);
  const base = withSetUp(renamedShared, setting, programs[0].subscription !== undefined);
  const files = { ...renamed, ...base };
  const rewriteRenamed = createPlanner(setting, files);
  return programs.flatMap((program) => {
    const rewrite = rewriteRenamed(program);
    // The new name is one that the rewrite imports, and the refusal asks for another.
    if ('refusal' in rewrite && rewrite.refusal === 'name-taken') return [];
    const compareWith = (planner: ReturnType<Rewriter>): RenamingDifference | null =>
      compareRenamed(
        (mayGuess) => toStated(rewriteOf(program, mayGuess)),
        (mayGuess) => toStated(planner(program, mayGuess)),
      );
    const difference = compareWith(rewriteRenamed);
    if (difference === null) return [];
    const heuristics = listScanGuesses(files, program);
    if (heuristics.length > 0 && compareWith(createPlanner(setting, files, heuristics)) === null) return [];
    const isShown = (file: string): boolean => file.startsWith(`${folderOf(program)}/`) || /^src\/[^/]+$/.test(file);
    return { program, difference, before: select(original, isShown), after: select(renamed, isShown) };
  });
}
