import { contextFor } from '../../../../src/rewrite/engine/context.js';
import { prepareRewrite } from '../../../../src/rewrite/execute.js';
import { findingsOfHandler, planRewrite } from '../../../../src/rewrite/planner.js';
import { preparedProject } from '../../../cli/prepared.js';
import { openProject } from '../../../codemods/harness.js';

export const queue = "const { Queue } = require('bullmq');\nexports.queue = new Queue('loans');\n";

/** Returns a service that has its outbox, and has not chosen a form. */
export function setUp(files: Readonly<Record<string, string>>, packages: readonly string[], ...flags: string[]) {
  const dependencies = Object.fromEntries(['bullmq', ...packages].map((name) => [name, '*']));
  return preparedProject({ 'package.json': JSON.stringify({ name: 'library', dependencies }), ...files }, [
    ['init'],
    ['migration', 'outbox', '--write', ...flags],
  ]);
}

/** Plans the handlers of a service, each of which has a file with its name. */
export function openPlanner(cwd: string) {
  const input = openProject(cwd);
  const findingsOf = (name: string) => {
    const inFile = input.analysis.result.findings.filter(({ handler }) => handler.file.startsWith(`src/${name}.`));
    const finding = inFile.find(({ handler }) => handler.name === name) ?? inFile[0];
    if (finding === undefined) throw new Error(`'${name}' has no finding`);
    return findingsOfHandler(input.analysis, finding);
  };
  return {
    /** Returns the codemod and its protection, the kind of a question, or the id of a refusal. */
    outcome(name: string, wishes = {}) {
      const findings = findingsOf(name);
      const { codemod, result } = planRewrite(
        findings,
        'dual-publish',
        contextFor(input, findings[0].handler.file, wishes),
      );
      if (result.kind === 'edits') return `${codemod} ${result.protection}`;
      if (result.kind !== 'blocked') return result.reason.code;
      return result.reasons[0]?.code ?? `asks ${result.questions[0].id.split(':')[0]}`;
    },
    verify: (name: string, wishes = {}) => prepareRewrite(input, findingsOf(name), 'dual-publish', wishes),
  };
}
