import type { Edit } from '../../../core/edit.js';
import type { Finding } from '../../../core/finding.js';
import type { CodemodResult } from '../../../core/outcome.js';
import { shortName } from '../../../ir/php.js';
import type { HandlerFindings } from '../../engine/codemod.js';
import { Injector } from './injection.js';
import { describeSubject, type Plan, type ScopePlan } from '../rules/plan-state.js';
import { anchorOf, findRegions, isInInbox, hasOuterTransaction } from '../trace/regions.js';
import { surveyOf, traceRegion } from '../trace/traces.js';
import { checkFlushingCallers, findOuterTransactions } from '../rules/callers.js';
import { checkFlushAfterScope } from '../rules/late-flushes.js';
import { checkGeneratedCode } from '../rules/service.js';
import {
  blocked,
  checkScope,
  isBlocked,
  readFunction,
  renderScope,
  toResult,
  withProtection,
  type ScopeMethod,
} from './scope.js';
import { closureHead, planCaptures, wrapRegion } from '../source/closure.js';
import { Imports } from '../source/imports.js';
import { contains, describe, type Located } from '../source/nodes.js';
import { referenceTakers } from '../source/references.js';
import type { Region } from '../source/region.js';
import { needsOnlyTransaction, ONE_TRANSACTION, OWN_DATABASE } from '../rules/own-database.js';
import type { CommitPoint } from '../rules/partial-commits.js';
import { hasCurrentScopes, requireGenerated } from '../rules/run-time.js';
import { indentableLines, indentAt, indentUnit, insert, replace, startsLine, withComments } from '../source/layout.js';
import { classAround } from '../source/project.js';
import { isThroughPort } from './ports.js';
import { rewriteClientCalls } from './client-edits.js';
import { BEFORE_COMMIT, isAfterFlush, markListener, planListenerScope, WAITS } from './flush-listener.js';

export const ALL_OR_NOTHING =
  'The writes and their messages now commit together. An error between the first write and the last publish rolls all of them back, and messages are sent only after the commit.';
const IN_PARTS =
  'Each message now commits together with the writes since the last commit, and is sent only after that.';
const JOINED =
  'The messages are now stored in the transaction that is already open, and sent after its commit. A failed send is logged, not thrown.';
export const DEPLOY_FIRST =
  "Before this goes live, run the outbox's migration and restart the workers and the relay with the generated code: messages now carry its EventIdStamp.";

/** Puts a scope around the writes and publishes of a handler that holds them all in one transaction. */
export function planScoped(plan: Plan, findings: HandlerFindings, method: ScopeMethod = 'dualPublish'): CodemodResult {
  const { code, verdict } = plan;
  const handler = readFunction(plan, findings[0].handler.span);
  const plans = handler === null ? null : planRegions(plan, handler, findings);
  if (handler !== null && plans === null)
    verdict.refuse(
      'publish-not-found',
      `The write and the publish of ${describeSubject(plan)} are not statements of one function body. Put them into one.`,
    );
  if (handler === null || plans === null) return blocked(plan, renderSnippet(findings));
  const injector = new Injector(plan, handler);
  const imports = new Imports(handler.file, handler.node.start);
  const planned = plans.map((each) => {
    const scope = checkScope(each);
    const captures = planCaptures(
      each.region,
      { takesReference: referenceTakers(code.project), mayReturn: true },
      verdict,
    );
    const { wrapper, edits } = renderScope({ ...scope, method }, injector, imports);
    if (scope.messages.length === 0 && verdict.reasons.length === 0) requireGenerated(plan, 'Outbox.php');
    return {
      scope,
      edits: [
        ...wrapRegion(each.region, captures, [wrapper]),
        ...insertCommits(each.region, each.partial?.points ?? [], injector),
        ...deferStatements(each, injector),
        ...edits,
      ],
    };
  });
  const scopes = planned.map(({ scope }) => scope);
  const home = { name: classAround(handler)?.name, injector, imports };
  const edits = [
    ...injector.edits(imports),
    ...(findings.some(isAfterFlush) ? [markListener(plan, handler, imports)] : []),
    ...planned.flatMap((each) => each.edits),
    ...rewriteClientCalls(
      plan,
      scopes.flatMap(({ clientCalls }) => clientCalls),
      home,
    ),
  ];
  if (verdict.reasons.length === 0)
    checkGeneratedCode(
      plan,
      'outbox',
      scopes.some(({ isReadCommitted }) => isReadCommitted),
    );
  const result = isBlocked(plan)
    ? blocked(plan, renderSnippet(findings))
    : toResult(plan, [...imports.edits(), ...edits], scopes, describeChange(plans, findings));
  const cut = plans.flatMap(({ partial }) => partial?.points ?? []).findLast(({ side }) => side === 'before');
  return cut === undefined
    ? withProtection(result, 'all-writes')
    : withProtection(result, 'last-write', describe({ file: handler.file, node: cut.statement }));
}

function planRegions(plan: Plan, handler: Located, findings: HandlerFindings): readonly ScopePlan[] | null {
  if (findings.some(isAfterFlush)) {
    const scope = planListenerScope(plan, handler, findings);
    return scope && [scope];
  }
  const plans = findRegions(plan.code, handler, findings)?.map((region) => ({
    ...toScopePlan(plan, handler, region, findings),
    partial: hasCurrentScopes(plan) ? { points: [], deferrals: [], keeps: false } : undefined,
  }));
  if (plans === undefined) return null;
  checkFlushingCallers(plan, handler);
  if (!plans.every(({ isJoined }) => isJoined)) checkFlushAfterScope(plan, handler);
  return plans;
}

export function insertCommits(
  { file, start }: Region,
  points: readonly CommitPoint[],
  injector: Injector,
): readonly Edit[] {
  const call = `${injector.use('Outbox')}->commitSoFar();`;
  const edits = points.map(({ statement, side }) => {
    const indent = indentAt(file.text, statement.start) + (startsLine(file.text, start) ? indentUnit(file) : '');
    const isOnOwnLine = startsLine(file.text, statement.start);
    const range = isOnOwnLine ? withComments(file, statement) : statement;
    const gap = isOnOwnLine ? `\n${indent}` : ' ';
    return side === 'before' ? insert(file, range.start, call + gap) : insert(file, range.end, gap + call);
  });
  return [...new Map(edits.map((edit) => [edit.start, edit])).values()];
}

function deferStatements({ region: { file, start }, partial }: ScopePlan, injector: Injector): readonly Edit[] {
  return (partial?.deferrals ?? []).flatMap(({ statement, uses }) => {
    const call = `${injector.use('Outbox')}->afterCommit(`;
    const last = { start: statement.end - 1, end: statement.end };
    if (statement.type === 'expression_statement')
      return [insert(file, statement.start, `${call}fn () => `), replace(file, last, ');')];
    const unit = indentUnit(file);
    const line = `\n${indentAt(file.text, statement.start)}${startsLine(file.text, start) ? unit : ''}`;
    return [
      insert(file, statement.start, `${call}${closureHead(uses, 'void')}${line}${unit}`),
      ...indentableLines(file, statement).map((offset) => insert(file, offset, unit)),
      replace(file, last, `${file.text.charAt(last.start)}${line}});`),
    ];
  });
}

function describeChange(plans: readonly ScopePlan[], findings: HandlerFindings): readonly string[] {
  const change = ({ isInFlush, isJoined, partial }: ScopePlan): string => {
    if (isInFlush === true) return BEFORE_COMMIT;
    if (partial !== undefined && (partial.keeps || partial.points.length > 0) && !isJoined) return IN_PARTS;
    return findings.every(needsOnlyTransaction) ? ONE_TRANSACTION : isJoined ? JOINED : ALL_OR_NOTHING;
  };
  // The end of a dispatch follows the commit of its middleware at once.
  const isHook = findings.some(({ writes }) => writes.some(({ receiver }) => receiver === null));
  const waits = plans.flatMap(findOuterTransactions).some(({ style }) => isHook || style !== 'ambient');
  return [
    ...new Set(plans.map(change)),
    ...(findings.some(needsOnlyTransaction) ? [OWN_DATABASE] : []),
    ...(findings.every(needsOnlyTransaction) ? [] : [...(waits ? [WAITS] : []), DEPLOY_FIRST]),
  ];
}

export function toScopePlan(plan: Plan, handler: Located, region: Region, all: readonly Finding[]): ScopePlan {
  const steps = traceRegion(plan.code, region);
  const isReached = ({ publish }: Finding): boolean => {
    const anchor = anchorOf(plan.code, handler, publish);
    return anchor !== undefined && contains(region, anchor);
  };
  // A region around a second call of a helper has the findings that show the first.
  const isRepeated = ({ publish: { span } }: Finding): boolean =>
    steps.some(({ kind, file, node }) => kind === 'publish' && file.path === span.file && node.start === span.start);
  const findings = all.some(isReached) ? all.filter(isReached) : all.filter(isRepeated);
  const isJoined = isInInbox(region) || hasOuterTransaction(handler, findings, surveyOf(plan.code, handler));
  return { ...plan, region, findings, steps, isJoined, isSubscriber: false };
}

const PORT_SNIPPET = `// A scope does not see a call of a broker's client. Move that into a service, and give it a PortRoute and its message a Route.
$this->outbox->quiet(recover: true)->dualPublish([YourMessage::class], function (): void {
    // The writes, with their flush.
    $this->outbox->publishThrough(YourPublisher::class, 'publish', [new YourMessage()]);
});`;

const TRANSACTION_SNIPPET = `$this->entityManager->wrapInTransaction(function (): void {
    // The writes, and the dispatch.
});`;

/** The code to write by hand. */
export function renderSnippet(findings: HandlerFindings): string {
  if (findings.some(isThroughPort)) return PORT_SNIPPET;
  if (findings.every(needsOnlyTransaction)) return TRANSACTION_SNIPPET;
  const classes = new Set(findings.flatMap(({ publish }) => publish.messageClasses ?? []).map(shortName));
  const places = (all: readonly { readonly file: string; readonly line: number }[]): string =>
    [...new Set(all.map(({ file, line }) => `${file}:${line}`))].slice(0, 4).join(', ');
  return [
    '// Inject the generated OutboxInterface, and add a class to its Routes folder for each message.',
    `$this->outbox->quiet(recover: true)->dualPublish([${[...(classes.size > 0 ? classes : ['Message'])].map((name) => `${name}::class`).join(', ')}], function (): void {`,
    `    // The writes, with their flush: ${places(findings.flatMap(({ writes }) => writes))}`,
    `    // The dispatch: ${places(findings.map(({ publish }) => publish))}`,
    '});',
  ].join('\n');
}
