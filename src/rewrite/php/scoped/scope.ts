import type { GivenNote } from '../../../core/note.js';
import type { Edit } from '../../../core/edit.js';
import type { Finding } from '../../../core/finding.js';
import type { CodemodResult, Protection, Protections } from '../../../core/outcome.js';
import { symfonyRuntimeChanges } from '../../../scaffold/symfony/whitelist.js';
import { describeProtection } from '../../engine/questions/protection.js';
import type { Injector } from './injection.js';
import { describeSubject, type Plan, type ScopePlan } from '../rules/plan-state.js';
import { findStoredCalls, isThroughPort, rewritePortCall, type StoredCalls } from './ports.js';
import { stepsBelow } from './client-calls.js';
import { renderClientRoutes } from '../../../scaffold/symfony/client-route.js';
import { needsOnlyTransaction, sendsInTransaction } from '../rules/own-database.js';
import { checkConsumer, checkMessage, noteCallSecrets } from '../rules/messages.js';
import { checkDeferredHandlers } from '../rules/deferred-handlers.js';
import { checkSends } from '../rules/sends.js';
import { checkConnection } from '../rules/connection.js';
import { checkSharedTransaction } from '../rules/shared-transaction.js';
import { checkTransaction } from '../rules/transaction.js';
import { checkMovable, type Wrapper } from '../source/closure.js';
import type { Imports } from '../source/imports.js';
import { lineOf } from '../../../frontends/php/syntax.js';
import type { Located } from '../source/nodes.js';
import type { Step } from '../trace/steps.js';
import { renderDoubles } from '../project-tests/doubles.js';

export type ScopeMethod = 'dualPublish' | 'storeOnly';

export const READ_COMMITTED_ARGUMENT = ', readCommitted: true';

/** What a scope stores. */
export interface Scope extends StoredCalls {
  readonly method: ScopeMethod;
  readonly messages: readonly string[];
  readonly logsSendErrors: boolean;
  readonly isReadCommitted: boolean;
  readonly keeps: boolean;
}

/** Applies every rule to a region that gets a transaction, and returns what its scope stores. */
export function checkScope(plan: ScopePlan, otherMessages: readonly string[] = []): Scope {
  const { portCalls, clientCalls } = findStoredCalls(plan);
  const outer = { ...plan, steps: withoutPortSteps(plan.steps, { portCalls, clientCalls }) };
  const messages = checkMessages(plan, { portCalls, clientCalls }, otherMessages);
  checkDeferredHandlers(plan);
  checkMovable(plan.region, plan.verdict);
  checkTransaction(outer);
  const isReadCommitted = checkSharedTransaction(outer);
  checkConnection(outer);
  return {
    method: 'dualPublish',
    messages,
    portCalls,
    clientCalls,
    logsSendErrors: checkSends(outer),
    isReadCommitted,
    keeps: plan.partial?.keeps === true,
  };
}

/** A port runs after the commit, so it counts as one publish. */
export function withoutPortSteps(steps: readonly Step[], { portCalls, clientCalls }: StoredCalls): readonly Step[] {
  return steps.flatMap((step) => {
    const call = [...portCalls, ...clientCalls].find((each) => stepsBelow([step], each).length > 0);
    return call === undefined ? step : step.kind === 'publish' ? { ...step, ...call } : [];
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
  return [
    ...new Set([
      ...dispatched,
      ...portCalls.map(({ message }) => message),
      ...clientCalls.map(() => plan.code.generatedClass('ClientCall')),
    ]),
  ];
}

export function dispatchedClasses({ verdict }: Plan, finding: Finding): readonly string[] {
  if (isThroughPort(finding)) return [];
  const { messageClasses = [], file, line } = finding.publish;
  if (messageClasses.length === 0)
    verdict.refuse(
      'message-shape-unknown',
      `The class of the message at ${file}:${line} is not known, and the relay builds only listed classes. Declare its class or interface as a type.`,
    );
  return messageClasses;
}

/** Returns the call of `dualPublish`, and the edits that it needs inside its region. */
export function renderScope(
  { method, messages, portCalls, logsSendErrors, isReadCommitted, keeps }: Scope,
  injector: Injector,
  imports: Imports,
): { readonly wrapper: Wrapper; readonly edits: readonly Edit[] } {
  const outbox = injector.use('Outbox');
  const classes = messages.map((name) => `${imports.nameFor(name)}::class`).join(', ');
  const options =
    (logsSendErrors ? ', logSendErrors: true' : '') +
    (isReadCommitted ? READ_COMMITTED_ARGUMENT : '') +
    (keeps ? ', keep: true' : '');
  return {
    wrapper: {
      open: messages.length === 0 ? `${outbox}->transactional(` : `${outbox}->${method}([${classes}], `,
      close: `${options})`,
    },
    edits: portCalls.flatMap((call) => rewritePortCall(call, outbox, imports)),
  };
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

export function isBlocked({ verdict }: Plan): boolean {
  return verdict.reasons.length > 0 || verdict.questions.length > 0;
}

export function blocked({ verdict: { reasons, questions } }: Plan, snippet: string): CodemodResult {
  return { kind: 'blocked', reasons, questions, snippet: reasons.length > 0 ? snippet : null };
}

/** States the protection of a form that holds all its writes in one transaction, or in the parts that its owner has chosen. */
export function withProtection(
  result: CodemodResult,
  protection: Protection,
  place = '',
  protections?: Protections,
): CodemodResult {
  if (result.kind === 'edits')
    return {
      ...result,
      protection,
      protections,
      followUps: [describeProtection(protection, place), ...result.followUps],
    };
  return result.kind === 'blocked' && result.reasons.length === 0 ? { ...result, protection, protections } : result;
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
    newFiles: [
      ...whitelist.newFiles,
      ...renderClientRoutes(code.context.workspace, code.context.service, routes),
      ...renderDoubles(code, edits),
    ],
    followUps: [...followUps, ...verdict.notes],
    answers: verdict.answered,
  };
}
