/**
 * What every kind of scope needs to plan a rewrite: it reads the handler, checks the messages to store, and builds the
 * result.
 */
import { findSymfonyObstacle } from '../../../../outbox-code/common/php-application.js';
import type { Edit } from '../../../../core/edit.js';
import type { Finding } from '../../../../core/finding.js';
import { note, type GivenNote } from '../../../../core/note.js';
import type { CodemodResult } from '../../../../core/outcome.js';
import { lineOf } from '../../../../frontends/php/syntax.js';
import { renderClientRoutes } from '../../../../outbox-code/symfony/client-route.js';
import { hasSendableStamp } from '../../../../outbox-code/symfony/sendable-stamp.js';
import { symfonyRuntimeChanges } from '../../../../outbox-code/symfony/whitelist.js';
import type { Injector } from '../edits/injection.js';
import { noteHashedValues } from '../../rules/hashed-values.js';
import { checkConsumer, checkMessage, noteCallSecrets } from '../../rules/messages.js';
import { needsOnlyTransaction, sendsInTransaction } from '../../rules/own-database.js';
import type { CommitPoint } from '../../rules/partial-commits.js';
import { describeSubject, type Plan, type ScopePlan } from '../../rules/plan-state.js';
import { describeMissingWorker } from '../../rules/workers.js';
import { indentAt, indentUnit, insert, startsLine, withComments } from '../../reading/source/layout.js';
import type { Located } from '../../reading/source/nodes.js';
import type { Region } from '../../reading/source/region.js';
import type { PhpCode } from '../../reading/trace/code.js';
import type { TraceStep } from '../../reading/trace/steps.js';
import { stepsBelow } from './client-calls.js';
import { isThroughPort, type StoredCalls } from './ports.js';

export type ScopeMethod = 'dualPublish' | 'storeOnly';

/** What a scope stores. */
export interface Scope extends StoredCalls {
  /** `dualPublish` stores and sends. `storeOnly` leaves the send to the relay. */
  readonly method: ScopeMethod;
  /** The classes that the scope lists. */
  readonly messages: readonly string[];
  readonly logsSendErrors: boolean;
  readonly isReadCommitted: boolean;
  /** Whether the work commits despite an error. */
  readonly keeps: boolean;
}

/**
 * Replaces the steps inside each stored call by one publish. Such a call is of a port (the project's own publisher) or
 * of a broker's client, and runs after the commit.
 */
export function withoutPortSteps(
  steps: readonly TraceStep[],
  { portCalls, clientCalls }: StoredCalls,
): readonly TraceStep[] {
  return steps.flatMap((step) => {
    const call = [...portCalls, ...clientCalls].find((each) => stepsBelow([step], each).length > 0);
    if (call === undefined) return step;
    if (step.kind !== 'publish') return [];
    return { ...step, ...call };
  });
}

/** Checks that the messages of a region can be stored, and returns the classes that its scope lists. */
export function checkMessages(
  plan: ScopePlan,
  { portCalls, clientCalls }: StoredCalls,
  otherMessages: readonly string[] = [],
): readonly string[] {
  const stored = plan.findings.filter((each) => !(needsOnlyTransaction(each) && sendsInTransaction(plan)));
  const dispatched = [...new Set([...stored.flatMap((each) => dispatchedClasses(plan, each)), ...otherMessages])];
  for (const message of dispatched) {
    checkMessage(plan, message);
    checkConsumer(plan, message);
  }
  for (const call of clientCalls) noteCallSecrets(plan, call);
  for (const finding of stored) noteHashedValues(plan, finding);
  return [
    ...new Set([
      ...dispatched,
      ...portCalls.map(({ message }) => message),
      ...clientCalls.map(() => plan.code.generatedClass('ClientCall')),
    ]),
  ];
}

function dispatchedClasses({ verdict }: Plan, finding: Finding): readonly string[] {
  if (isThroughPort(finding)) return [];
  const { messageClasses = [], file, line } = finding.publish;
  if (messageClasses.length === 0)
    verdict.refuse(
      'message-shape-unknown',
      `The class of the message at ${file}:${line} is not known, and the outbox builds only listed classes. Declare its class or interface as a type.`,
    );
  return messageClasses;
}

/** Returns a plan's function, or refuses one that cannot be read for certain. */
export function readFunction(plan: Plan, span: Finding['handler']['span']): Located | null {
  const found = plan.code.project.functionAt(span);
  if (found === null) {
    plan.verdict.refuse(
      'publish-not-found',
      `${describeSubject(plan)} is not a function. Move the code into a method of a service.`,
    );
    return null;
  }
  // Imports and the constructor are edited too, so only an error inside another method's body is harmless.
  const { file, node } = found;
  const others = (node.parent?.children ?? []).filter((each) => each !== node && each.type === 'method_declaration');
  const bodies = others.flatMap(({ children }) => children.filter(({ field }) => field === 'body'));
  const error = file.errors.find(({ start, end }) => !bodies.some((body) => body.start < start && end < body.end));
  if (error === undefined) return found;
  plan.verdict.refuse(
    'syntax-error',
    `'${file.path}' cannot be parsed at line ${lineOf(file, error.start)}, so it is not edited. Fix or simplify that line.`,
  );
  return null;
}

/** Whether a rule has refused, or a question is unanswered. */
export function isBlocked({ verdict }: Plan): boolean {
  return verdict.reasons.length > 0 || verdict.questions.length > 0;
}

/** Returns the result of a plan that cannot go ahead. The refusal of an inbox comes with a snippet to write by hand. */
export function blocked(
  { verdict: { reasons, questions, answered }, code }: Plan,
  snippet: string | null = null,
): CodemodResult {
  // The snippet calls generated code, which an old application cannot have.
  const hasSnippet = reasons.length > 0 && findSymfonyObstacle(code.context.workspace, code.context.service) === null;
  return { kind: 'blocked', reasons, questions, answers: answered, snippet: hasSnippet ? snippet : null };
}

/** Completes edits with the whitelist entries for what the scopes store. */
export function toResult(
  { code, verdict }: Plan,
  edits: readonly Edit[],
  scopes: readonly Pick<Scope, 'messages' | 'portCalls' | 'clientCalls'>[],
  followUps: readonly GivenNote[],
): CodemodResult {
  const whitelist = symfonyRuntimeChanges(code.context.workspace, code.context.service, {
    messages: scopes.flatMap(({ messages }) => messages),
    ports: scopes.flatMap(({ portCalls }) => portCalls.map(({ port }) => port)),
  });
  const routes = scopes.flatMap(({ clientCalls }) => clientCalls.flatMap(({ route }) => route ?? []));
  return {
    kind: 'edits',
    edits: [...edits, ...whitelist.edits],
    newFiles: [...whitelist.newFiles, ...renderClientRoutes(code.context.workspace, code.context.service, routes)],
    followUps: [...followUps, ...verdict.notes],
    answers: verdict.answered,
  };
}

const DEPLOY_FIRST = note('deploy', 'Restart all workers first: they need EventIdStamp.');

/** Returns what has to be in place for a patch that stores messages for a broker. */
export function describeDeployment(code: PhpCode): readonly GivenNote[] {
  const { workspace, service } = code.context;
  return [...describeMissingWorker(code), ...(hasSendableStamp(workspace, service) ? [DEPLOY_FIRST] : [])];
}

/** Returns the edits that put a `commitSoFar()` at each commit point. */
export function insertCommits(
  { file, start }: Region,
  points: readonly CommitPoint[],
  injector: Injector,
): readonly Edit[] {
  const call = `${injector.use('Outbox')}->commitSoFar();`;
  const closureIndent = startsLine(file.text, start) ? indentUnit(file) : '';
  const edits = points.map(({ statement, side }) => {
    const indent = indentAt(file.text, statement.start) + closureIndent;
    const isOnOwnLine = startsLine(file.text, statement.start);
    const range = isOnOwnLine ? withComments(file, statement) : statement;
    const gap = isOnOwnLine ? `\n${indent}` : ' ';
    return side === 'before' ? insert(file, range.start, call + gap) : insert(file, range.end, gap + call);
  });
  return [...new Map(edits.map((edit) => [edit.start, edit])).values()];
}

export const SENT_AFTER_CALLERS_TRANSACTION =
  "In a caller's transaction, messages wait until the next dispatch outside one, or until the request, message or command ends.";
