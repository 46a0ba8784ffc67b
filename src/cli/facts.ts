import type { Analysis } from '../analysis/analysis.js';
import { oncePerObject } from '../core/memo.js';
import { factsOf, type ProjectFacts } from '../plan/facts.js';
import type { Figures } from '../ops/figures.js';
import { readEvidence } from '../workspace/evidence.js';
import { notReadProblems } from '../plan/not-read.js';
import { findProofs } from '../plan/proofs.js';
import { printable } from '../report/text.js';
import { analyseProject } from './analyse.js';
import { assertProject, assertServices, type CommandContext } from './context.js';
import { neededFlags } from '../set-up/add-table/command.js';
import { externalSubscribers } from './subscribers.js';

/** Reads the code and tells how far the project is. */
export interface ReadProject {
  readonly analysis: Analysis;
  readonly facts: ProjectFacts;
}

export async function readProject(
  context: CommandContext,
  figures?: ReadonlyMap<string, Figures>,
): Promise<ReadProject> {
  assertProject(context);
  assertServices(context);
  const analysis = await analyseProject(context);
  return { analysis, facts: projectFacts(context, analysis, figures) };
}

/** Finding the flags reads the migrations, and `--all` asks for the facts in every job. */
const flagsByService = oncePerObject((_: Analysis) => new Map<string, string>());

export function projectFacts(
  context: CommandContext,
  analysis: Analysis,
  figures?: ReadonlyMap<string, Figures>,
): ProjectFacts {
  const { workspace, config, subscriberFiles } = context;
  const facts = factsOf({
    workspace,
    config,
    result: analysis.result,
    evidence: readEvidence(workspace),
    externalSubscribers: externalSubscribers(context),
    subscriberFiles,
    now: Date.now(),
    migrationFlags: (service) =>
      flagsByService(analysis).getOrInsertComputed(service.name, () =>
        neededFlags({ workspace, config, service, role: 'outbox', tool: null, database: null })
          .map((word) => ` ${word}`)
          .join(''),
      ),
    ...(figures === undefined ? {} : { figures }),
  });
  const services = facts.services.map((service) => service.config);
  return { ...facts, proofs: findProofs({ workspace, analysis, services }, facts.handlers) };
}

/** Says what the answer knows nothing of, where the answer itself has no place for it. */
export function noteNotRead({ out }: Pick<CommandContext, 'out'>, { result }: Analysis): void {
  const problems = notReadProblems(result);
  for (const { file, line, message } of problems.slice(0, 5))
    out.note(printable(`Not read: ${file}:${line}: ${message}`));
  if (problems.length > 5) out.note(`Not read: ${problems.length - 5} more; 'outboxify check' lists all.`);
}
