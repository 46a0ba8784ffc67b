/** Builds the context of a codemod from the project and the user's options. */
import { adviseCommand, type Advice } from '../../core/advice.js';
import type { Analysis } from '../../analysis/analysis.js';
import { analyseState } from '../../analysis/recent.js';
import type { Config, ServiceConfig } from '../../core/config.js';
import { guessIds } from '../../core/guess.js';
import { oncePerObject } from '../../core/memo.js';
import type { Reason } from '../../core/outcome.js';
import type { OnProgress } from '../../core/progress.js';
import { readKeptAnswers } from '../../workspace/answers.js';
import { resolveServices, serviceOf } from '../../workspace/services.js';
import type { Workspace } from '../../workspace/workspace.js';
import type { CodemodContext, Prerequisite, RewriteForm } from './codemod.js';
import { withHandlerPackages } from './handler-packages.js';

/** What all rewrites work on. */
export interface RewriteInput {
  readonly workspace: Workspace;
  readonly config: Config;
  readonly analysis: Analysis;
  readonly readCommitted?: CodemodContext['readCommitted'];
  /** Called as a verification advances. */
  readonly onProgress?: OnProgress;
  /** The caller verifies the rewrite together with others; see `Prepared.unverified`. */
  readonly defersVerification?: boolean;
  /** Words the command for a prerequisite with the flags that the project and the caller need. */
  readonly advise?: (prerequisite: Prerequisite, cause: string, service: ServiceConfig) => Advice;
}

/** The options that the user gives for one rewrite. */
export interface RewriteWishes {
  readonly event?: string;
  readonly aggregateType?: string;
  readonly aggregateId?: string;
  readonly force?: string;
  readonly form?: RewriteForm;
  readonly integrationEvent?: boolean;
  readonly idempotent?: string;
  readonly transaction?: boolean | undefined;
  /** Answers to questions, in addition to those in the configuration. */
  readonly answers?: Readonly<Record<string, string>>;
  /** What is not met yet of the gate before outbox-only; missing: nothing is known about the relay. */
  readonly gate?: readonly Reason[];
}

const relayUnknown: Reason = {
  code: 'gate-not-met',
  message:
    'Nothing says that the relay delivers: it has to be able to send the event before the direct publish may go.',
};

const keptAnswersOf = oncePerObject(readKeptAnswers);

/** Returns the context for the service that `file` belongs to. */
export function contextFor(
  { workspace, config, analysis, readCommitted, advise = advisePlainly }: RewriteInput,
  file: string,
  wishes: RewriteWishes,
): CodemodContext {
  const services = withHandlerPackages(workspace, resolveServices(workspace, config), analysis);
  const service = serviceOf(services, file) ?? services[0];
  if (service === undefined) throw new Error('a project has at least one service');
  return {
    workspace,
    analysis,
    analyse: (edited) => analyseState('proposed', edited, config),
    readCommitted,
    service,
    services,
    form: wishes.form ?? null,
    idempotent: wishes.idempotent ?? null,
    transaction: wishes.transaction,
    integrationEvent: wishes.integrationEvent === true,
    disabledGuesses: guessIds.filter((id) => config.disabledHeuristics?.includes(id)),
    tables: config.tables,
    advise: (prerequisite, cause) => advise(prerequisite, cause, service),
    answers: { ...keptAnswersOf(workspace), ...config.answers, ...wishes.answers },
    event: wishes.event ?? null,
    force: wishes.force ?? null,
    gate: wishes.gate ?? [relayUnknown],
    aggregate: { type: wishes.aggregateType ?? null, id: wishes.aggregateId ?? null },
  };
}

function advisePlainly(prerequisite: Prerequisite, cause: string): Advice {
  const command = prerequisite === 'update' ? ['update'] : ['migration', prerequisite];
  return adviseCommand(cause, [...command, '--write']);
}
