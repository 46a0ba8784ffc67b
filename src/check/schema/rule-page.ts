import { readPackageFile } from '../../workspace/package.js';

/** The page of a rule of the check. */
export interface RulePage {
  readonly problem: string;
  readonly solution: string;
}

/** Reads `rules/<id>.md` of a room of the source, which ships with the package. */
export function readRulePage(id: string, room = 'schema'): RulePage {
  const text = readPackageFile(`src/check/${room}/rules/${id}.md`).replaceAll('\r\n', '\n');
  const [, problem, solution] = /\n## Problem\n\n([\s\S]*?)\n\n## Solution\n\n([\s\S]*?)\s*$/.exec(text) ?? [];
  if (problem === undefined || solution === undefined)
    throw new Error(`the page of rule '${id}' has no problem and solution`);
  return { problem, solution };
}
