/**
 * Moves a handler in the explicit form from dual-publish to outbox-only. Its `store(…)` stays. Its legacy publishes,
 * its own calls of the broker such as `await this.client.emit('placed', event)`, are removed with what only they used.
 */
import type { Finding } from '../../../../core/finding.js';
import type { CodemodResult } from '../../../../core/outcome.js';
import { ts } from '../../../../core/typescript.js';
import { callsIn, findCall, findFunction, findNode, walk, type FunctionNode } from '../../../../editing/ast.js';
import { mergeDeletions } from '../../../../editing/deletions.js';
import { EditSet, linesAround } from '../../../../editing/edits.js';
import { finishEdits } from '../../../../editing/imports.js';
import type { CodemodContext, HandlerFindings } from '../../../engine/codemod.js';
import { refuse } from '../../../engine/refusal.js';
import { rangeOf } from '../../reading/code/steps.js';
import { isUnroutable } from '../../reading/stacks/supported.js';
import { callSite } from '../calls.js';
import { guardNoOtherWork } from './other-work.js';
import { iteratedVariables, withEmptiedStatements, statementOfPublish } from './emptied.js';
import { removeHandedOut } from './handed-out.js';
import { removeUnused } from './unused.js';

export function removePublishes(findings: HandlerFindings, context: CodemodContext): CodemodResult {
  const [{ handler }] = findings;
  const edits = new EditSet(context.workspace);
  const { source, text } = edits.open(handler.file);
  const fn = findFunction(source, handler.span);
  if (fn === null)
    refuse(
      'publish-not-found',
      `The function '${handler.name}' (${handler.file}:${handler.line}) could not be found again.`,
    );
  // Several findings may share one call, so each call is read once.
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

/** Keeps the type check of a removed `emit<void, OrderPlaced>(…)`, by writing `integrationEvent<OrderPlaced>(…)`. */
function keepType(edits: EditSet, file: string, fn: FunctionNode, publish: ts.Statement, name: string): void {
  const typed = callsIn(publish).findLast(
    (call) => call.typeArguments !== undefined && call.arguments.some((argument) => argument.getText() === name),
  );
  const type = typed?.typeArguments?.at(-1)?.getText();
  if (type === undefined || /^(?:any|unknown|void|object)$/.test(type)) return;
  walk(fn, (node) => {
    const isBuild =
      ts.isCallExpression(node) && node.expression.getText() === 'integrationEvent' && node.typeArguments === undefined;
    if (!isBuild) return;
    const { parent } = node;
    if (!ts.isVariableDeclaration(parent) && !ts.isBinaryExpression(parent)) return;
    const target = ts.isVariableDeclaration(parent) ? parent.name : parent.left;
    if (target.getText() === name) edits.insert(file, node.expression.getEnd(), `<${type}>`);
  });
}

/** Removes `noteSendIn` from a handler's calls of `store`, once it has no legacy publish. */
function removeSendNotes(edits: EditSet, file: string, fn: FunctionNode): void {
  walk(fn, (node) => {
    if (!ts.isObjectLiteralExpression(node)) return;
    const index = node.properties.findIndex(({ name }) => name?.getText() === 'noteSendIn');
    const [previous, property, next] = [-1, 0, 1].map((offset) => node.properties[index + offset]);
    if (index === -1 || property === undefined) return;
    if (previous !== undefined) edits.replace(file, { start: previous.end, end: property.end }, '');
    else if (next !== undefined) edits.replace(file, { start: property.getStart(), end: next.getStart() }, '');
  });
}

/**
 * Refuses a publish that the relay has no route for: one that is only guessed from names, passes an
 * in-process bus, or uses a bus that no codemod knows.
 */
export function guardRoute({ handler, publish, confidence }: Finding): void {
  const at = `(${publish.file}:${publish.line})`;
  if (confidence === 'low')
    refuse(
      'by-name',
      `Only names say that '${publish.bus}' ${at} publishes, or that its handler writes: no adapter knows the package. Name what publishes under 'publishers', and what writes under 'writers', in outboxify.json.`,
    );
  const bridge = publish.path.find(({ bus }) => bus !== undefined);
  if (bridge !== undefined)
    refuse(
      'bridge',
      `Between '${handler.name}' and the publish ${at} stands '${bridge.bus ?? ''}' (${bridge.file}:${bridge.line}), an in-process bus. Publish in '${handler.name}' itself, or store the event there by hand.`,
    );
  const byHand = "Take this publish away by hand, once 'outboxify plan' shows the gates of outbox-only as met.";
  if (isUnroutable(publish))
    refuse('no-codemod', `'${publish.bus}' ${at} is a bus whose publishes no codemod rewrites yet. ${byHand}`);
}
