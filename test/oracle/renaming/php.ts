/** Plans PHP handlers twice: as they are generated, and with their variables, properties and methods renamed. */
import { analyse } from '../../../src/analysis/analyse.js';
import { isForOutbox } from '../../../src/core/finding.js';
import { guessIds } from '../../../src/core/guess.js';
import { loadPhpParser } from '../../../src/frontends/php/parse.js';
import { defaultConfig } from '../../../src/workspace/config.js';
import { memoryWorkspace } from '../../../src/workspace/workspace.js';
import type { Program } from '../php/grammar.js';
import { withMailer } from '../php/mails.js';
import { baseFiles, plan, toRewrite, withOutbox, withPrograms } from '../php/project.js';
import { folderOf, render, type Files } from '../php/render.js';
import { compareRenamed, toRefused, type Planner, type RenamingDifference } from './judge.js';
import { createNamer } from './names.js';

/** Symfony chooses a bus by the name of its parameter, so there the name is a fact. */
const KEPT = /^(?:this|GLOBALS|\w+Bus)$/;

const VARIABLE = /(?<=\$|\$this->|compact\(')\w+/;
const DECLARED_METHOD = /(?<=function )[a-z]\w*/;
/** The objects of a program's own classes, and the journal, whose class the tool cannot see. */
const MEMBER = /(?<=\$(?:this->(?:handler|publisher|journal)|command|event)->)\w+/;
const NAME = new RegExp([VARIABLE, DECLARED_METHOD, MEMBER].map(({ source }) => source).join('|'), 'g');

function renameProgram(program: Program): Files {
  const draw = createNamer('php', program.seed, (name) => KEPT.test(name));
  const rename = (text: string): string => text.replace(NAME, (name) => (KEPT.test(name) ? name : draw(name)));
  return Object.fromEntries(Object.entries(render(program)).map(([file, text]) => [file, rename(text)]));
}

/** Plans the class `Handler` of a program. */
function createPlanners(files: Files): (program: Program) => Planner {
  const workspace = memoryWorkspace(files);
  const analysis = analyse(workspace, defaultConfig);
  const findings = analysis.result.findings
    .filter(isForOutbox)
    .sort((one, other) => one.handler.line - other.handler.line);
  return (program) => (mayGuess) => {
    const finding = findings.find(({ handler }) => handler.file === `${folderOf(program)}/Handler.php`);
    if (finding === undefined) return toRefused('no-finding');
    const config = mayGuess ? defaultConfig : { ...defaultConfig, disabledHeuristics: guessIds };
    const rewrite = toRewrite('default');
    const result = plan(
      { input: { workspace, config, analysis }, finding, to: 'dual-publish', rewrite, choice: 0 },
      {},
    );
    return typeof result === 'string' ? toRefused(result) : rewrite.stated;
  };
}

export interface Renamed {
  readonly seed: number;
  readonly isRewritten: boolean;
  readonly difference: RenamingDifference | null;
  readonly files: Files;
}

export async function checkPhpRenaming(programs: readonly Program[]): Promise<Renamed[]> {
  await loadPhpParser();
  const base = withOutbox(withMailer(baseFiles(), programs));
  const renamed = programs.map(renameProgram);
  const planOriginal = createPlanners(withPrograms(base, programs));
  const planRenamed = createPlanners(Object.assign({}, base, ...renamed));
  return programs.map((program, at) => ({
    seed: program.seed,
    isRewritten: 'handler' in planRenamed(program)(true).protections,
    difference: compareRenamed(planOriginal(program), planRenamed(program)),
    files: renamed[at],
  }));
}
