import { guardNoOtherWork } from '../explicit/message/other-work.js';
import { ts } from '../../../core/typescript.js';
import type { CodemodResult } from '../../../core/outcome.js';
import type { Finding } from '../../../core/finding.js';
import { findCall, findFunction, findNode, walk, type FunctionNode } from '../../../editing/ast.js';
import type { CodemodContext, HandlerCodemod, HandlerFindings } from '../../engine/codemod.js';
import { findStages, toOutboxOnly } from '../captured/stages.js';
import { EditSet, linesAround } from '../../../editing/edits.js';
import { callSite } from '../explicit/handler/handler.js';
import { finishEdits } from '../../../editing/imports.js';
import { findExpectation } from '../rules/expected-messages.js';
import { checkStandIns } from '../quiet/stand-ins.js';
import { Code } from '../trace/code.js';
import { rangeOf } from '../trace/trace.js';
import { iteratedVariables, statementOfPublish, withEmptiedStatements } from './emptied.js';
import { helpWithTests } from './publish-tests.js';
import { removeHandedOut } from './handed-out.js';
import { removeSendNotes } from '../explicit/message/note-send.js';
import { mergeDeletions } from '../../../editing/deletions.js';
import { guarded, refuse } from '../../engine/refusal.js';
import { removeUnused } from './unused.js';

/** Removes the legacy publish of a handler that stores its event: from now on the relay delivers it. */
export const outboxOnly = {
  id: 'outbox-only',
  title: 'Remove the legacy publish',
  plan: (findings, context) => guarded(() => plan(findings, context)),
} as const satisfies HandlerCodemod;

function plan(findings: HandlerFindings, context: CodemodContext): CodemodResult {
  const [unmet] = context.gate;
  if (unmet !== undefined && context.force === null)
    refuse('gate-not-met', `${unmet.message} ${"Pass it with '--force <why>'; the commit will say why."}`);
  checkExpectations(findings, new Code(context));
  const { reasons, questions, answered: answers, notes } = checkStandIns(findings, context);
  if (reasons.length > 0 || questions.length > 0) return { kind: 'blocked', reasons, questions, snippet: null };
  const stages = findStages(findings, context);
  const result = stages.length > 0 ? toOutboxOnly(stages) : removePublishes(findings, context);
  if (result.kind !== 'edits') return result;
  const { followUps, newFiles } = helpWithTests(findings, context);
  return { ...result, newFiles, answers, followUps: [...result.followUps, ...notes, ...followUps] };
}

/** From now on a message reaches the broker only after the handler and its callers have gone on. */
function checkExpectations(findings: HandlerFindings, code: Code): void {
  for (const { publish } of findings) {
    const sites = [...publish.path, publish].flatMap(({ span }) => code.callAt(span) ?? []).reverse();
    const reason = findExpectation(code, sites, () => true);
    if (reason !== null) refuse('publish-result-used', reason);
  }
}

function removePublishes(findings: HandlerFindings, context: CodemodContext): CodemodResult {
  const [{ handler }] = findings;
  const edits = new EditSet(context.workspace);
  const { source, text } = edits.open(handler.file);
  const fn = findFunction(source, handler.span);
  if (fn === null)
    refuse(
      'publish-not-found',
      `The function '${handler.name}' (${handler.file}:${handler.line}) could not be found again.`,
    );
  const publishes = findings
    .filter((finding, index) => findings.map(callSite).indexOf(callSite(finding)) === index)
    .map((finding) => readLegacyPublish(source, finding, context));
  const gone = withEmptiedStatements(
    handler.file,
    fn,
    publishes.map(({ statement }) => statement),
  );
  for (const statement of gone) edits.replace(handler.file, linesAround(text, rangeOf(statement)), '');
  for (const { statement, event } of publishes)
    if (event !== null) keepType(edits, handler.file, fn, statement, event.text);
  removeSendNotes(edits, handler.file, fn);
  removeHandedOut(edits, {
    file: handler.file,
    fn,
    gone,
    events: [...publishes.flatMap(({ event }) => event ?? []), ...gone.flatMap(iteratedVariables)],
  });
  const followUps = removeUnused(edits, { file: handler.file, fn, statements: gone }, context);
  return { kind: 'edits', edits: mergeDeletions(finishEdits(edits)), followUps };
}

/** The publish statement, and the variable of the event that it sends. */
function readLegacyPublish(
  source: ts.SourceFile,
  finding: Finding,
  context: CodemodContext,
): { readonly statement: ts.Statement; readonly event: ts.Identifier | null } {
  const span = finding.publish.path[0]?.span ?? finding.publish.span;
  const call = span.file === finding.handler.file ? findCall(source, span) : null;
  if (call === null)
    refuse(
      'publish-not-found',
      `The publish of '${finding.handler.name}' (${finding.publish.file}:${finding.publish.line}) could not be found again.`,
    );
  const statement = statementOfPublish(call);
  guardNoOtherWork(finding, call, context);
  const message = finding.publish.message === null ? null : findNode(source, finding.publish.message.span);
  return {
    statement,
    event: message !== null && ts.isIdentifier(message) ? message : null,
  };
}

/** `emit<void, OrderPlaced>(…)` checked the message; `integrationEvent<OrderPlaced>(…)` goes on doing so. */
function keepType(edits: EditSet, file: string, fn: FunctionNode, publish: ts.Statement, name: string): void {
  let type: string | null = null;
  walk(publish, (node) => {
    if (
      ts.isCallExpression(node) &&
      node.typeArguments !== undefined &&
      node.arguments.some((argument) => argument.getText() === name)
    )
      type = node.typeArguments[node.typeArguments.length - 1]?.getText() ?? null;
  });
  if (type === null || /^(?:any|unknown|void|object)$/.test(type)) return;
  walk(fn, (node) => {
    const isBuild =
      ts.isCallExpression(node) && node.expression.getText() === 'integrationEvent' && node.typeArguments === undefined;
    if (
      isBuild &&
      (ts.isVariableDeclaration(node.parent) || ts.isBinaryExpression(node.parent)) &&
      (ts.isVariableDeclaration(node.parent) ? node.parent.name : node.parent.left).getText() === name
    ) {
      edits.insert(file, node.expression.getEnd(), `<${type ?? ''}>`);
    }
  });
}
