/**
 * The rewrite that holds all writes of a handler and their messages in one transaction, as `--answer gap=close` asks:
 *   $this->outbox->dualPublish([Placed::class], function () { $em->flush(); …; $bus->dispatch(new Placed()); });
 * Each scope wraps a region. The rules record in `partial` where it departs from all-or-nothing: `points` get a
 * `commitSoFar()`, `deferrals` move into `afterCommit()`, and `keeps` commits the work despite an error.
 */
import type { Edit } from '../../../core/edit.js';
import type { GivenNote } from '../../../core/note.js';
import type { CodemodResult } from '../../../core/outcome.js';
import type { HandlerFindings } from '../../engine/codemod.js';
import { rewriteClientCalls } from '../writing/capture/client-edits.js';
import { recordTransaction, withRecord } from '../writing/capture/record.js';
import {
  blocked,
  isBlocked,
  readFunction,
  toResult,
  type ScopeMethod,
  SENT_AFTER_CALLERS_TRANSACTION,
  insertCommits,
  describeDeployment,
} from '../writing/capture/scope.js';
import { Injector } from '../writing/edits/injection.js';
import { checkFlushingCallers, findOuterTransactions } from '../rules/callers.js';
import { checkFlushAfterScope } from '../rules/late-flushes.js';
import { needsOnlyTransaction, ONE_TRANSACTION, OWN_DATABASE } from '../rules/own-database.js';
import { describeSubject, type Plan, type ScopePlan } from '../rules/plan-state.js';
import { checkGeneratedCode } from '../rules/service.js';
import { checkMovedSend } from '../rules/workers.js';
import { closureHead, planCaptures, wrapRegion } from '../reading/source/closure.js';
import { Imports } from '../reading/source/imports.js';
import { indentableLines, indentAt, indentUnit, insert, replace, startsLine } from '../reading/source/layout.js';
import { cite, type Located } from '../reading/source/nodes.js';
import { classAround } from '../reading/source/project.js';
import { referenceTakers } from '../reading/source/references.js';
import { findRegions } from '../reading/trace/regions.js';
import { publishesAmong } from '../reading/trace/steps.js';
import { checkScope, renderScope, toScopePlan, ALL_OR_NOTHING } from '../transaction-rules/scope-checks.js';
import { BEFORE_COMMIT, isAfterFlush, markListener, planListenerScope } from './flush-listener.js';

const IN_PARTS =
  'Each message now commits together with the writes since the last commit, and is sent only after that.';
const JOINED =
  'The messages are now stored in the transaction that is already open, and sent after its commit. A failed send is logged, not thrown.';

/** Puts a scope around the writes and publishes of a handler that holds them all in one transaction. */
export function planOneTransaction(
  plan: Plan,
  findings: HandlerFindings,
  method: ScopeMethod = 'dualPublish',
): CodemodResult {
  const { code, verdict } = plan;
  const handler = readFunction(plan, findings[0].handler.span);
  if (handler === null) return blocked(plan);
  const plans = planRegions(plan, handler, findings);
  if (plans === null) {
    verdict.refuse(
      'publish-not-found',
      `The write and the publish of ${describeSubject(plan)} are not statements of one function body. Put them into one.`,
    );
    return blocked(plan);
  }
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
  // A client's call may be in another class, which then gets an injection and imports of its own.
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
  // A listener's sends follow the commit of a flush that has returned by then.
  const moved = plans.filter(({ isInFlush }) => isInFlush === true).flatMap(({ steps }) => publishesAmong(steps));
  if (!findings.every(needsOnlyTransaction)) for (const send of moved) checkMovedSend(plan, send);
  if (verdict.reasons.length === 0) checkGeneratedCode(plan, 'outbox');
  let result: CodemodResult;
  if (isBlocked(plan)) result = blocked(plan);
  else result = toResult(plan, [...imports.edits(), ...edits], scopes, describeChange(plan, plans, findings));
  // A commit before an outside call leaves the earlier writes without their message if the process dies.
  const cut = plans.flatMap(({ partial }) => partial?.points ?? []).findLast(({ side }) => side === 'before');
  const call = cut && cite({ file: handler.file, node: cut.statement });
  return withRecord(plan, result, recordTransaction(findings, 'one-transaction', call));
}

/** Returns one plan for each scope that the handler needs, or null if its statements cannot be wrapped. */
function planRegions(plan: Plan, handler: Located, findings: HandlerFindings): readonly ScopePlan[] | null {
  if (findings.some(isAfterFlush)) {
    const scope = planListenerScope(plan, handler, findings);
    return scope === null ? null : [scope];
  }
  const plans = findRegions(plan.code, handler, findings)?.map((region) => ({
    ...toScopePlan(plan, handler, region, findings),
    partial: { points: [], deferrals: [], keeps: false },
  }));
  if (plans === undefined) return null;
  checkFlushingCallers(plan, handler);
  if (!plans.every(({ isAlwaysInTransaction }) => isAlwaysInTransaction)) checkFlushAfterScope(plan, handler);
  return plans;
}

/** Wraps each deferred statement in `afterCommit()`: an expression in an arrow function, others in a closure. */
function deferStatements({ region: { file, start }, partial }: ScopePlan, injector: Injector): readonly Edit[] {
  return (partial?.deferrals ?? []).flatMap(({ statement, uses }) => {
    const call = `${injector.use('Outbox')}->afterCommit(`;
    const last = { start: statement.end - 1, end: statement.end };
    if (statement.type === 'expression_statement')
      return [insert(file, statement.start, `${call}fn () => `), replace(file, last, ');')];
    const unit = indentUnit(file);
    const scopeIndent = startsLine(file.text, start) ? unit : '';
    const line = `\n${indentAt(file.text, statement.start)}${scopeIndent}`;
    return [
      insert(file, statement.start, `${call}${closureHead(uses, 'void')}${line}${unit}`),
      ...indentableLines(file, statement).map((offset) => insert(file, offset, unit)),
      replace(file, last, `${file.text.charAt(last.start)}${line}});`),
    ];
  });
}

/** Returns the notes that tell the user what behaves differently after the rewrite. */
function describeChange({ code }: Plan, plans: readonly ScopePlan[], findings: HandlerFindings): readonly GivenNote[] {
  const change = ({ isInFlush, isAlwaysInTransaction, partial }: ScopePlan): string => {
    if (isInFlush === true) return BEFORE_COMMIT;
    if (partial !== undefined && (partial.keeps || partial.points.length > 0) && !isAlwaysInTransaction)
      return IN_PARTS;
    if (findings.every(needsOnlyTransaction)) return ONE_TRANSACTION;
    return isAlwaysInTransaction ? JOINED : ALL_OR_NOTHING;
  };
  // A write without a receiver is a hook, such as a listener's flush. Only the commit of a middleware (`ambient`) is
  // followed at once by the end of a dispatch, which sends the messages. After any other they wait.
  const isHook = findings.some(({ writes }) => writes.some(({ receiver }) => receiver === null));
  const waits = plans.flatMap(findOuterTransactions).some(({ style }) => isHook || style !== 'ambient');
  const notes = [...new Set(plans.map(change))];
  if (findings.some(needsOnlyTransaction)) notes.push(OWN_DATABASE);
  if (findings.every(needsOnlyTransaction)) return notes;
  if (waits) notes.push(SENT_AFTER_CALLERS_TRANSACTION);
  return [...notes, ...describeDeployment(code)];
}
