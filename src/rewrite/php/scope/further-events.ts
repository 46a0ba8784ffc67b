/**
 * Rewrites a handler again whose scope has come to publish a message that it does not list, as when an aggregate
 * records a second event. The scope is taken out in memory, and the handler is planned as if it had never had one. So
 * the new message passes every rule, and the scope gets the options that several messages need.
 */
import type { Edit } from '../../../core/edit.js';
import { isStorable, MAILER } from '../../../core/finding.js';
import { isWithin } from '../../../core/place.js';
import { fieldOf, sourceOf, type PhpNode } from '../../../frontends/php/syntax.js';
import type { CodemodContext, HandlerFindings, Planned } from '../../engine/codemod.js';
import { planAfterEdits } from '../../engine/publish-first.js';
import { staysAheadOfWrite } from '../../engine/stage-guard.js';
import { isTail } from '../reading/source/flow.js';
import { deleteStatement, indentAt, indentableLines, replace } from '../reading/source/layout.js';
import { argumentValues, bodyOf, contains, findOwn, isClosure, ofType, spanOf } from '../reading/source/nodes.js';
import type { Located } from '../reading/source/nodes.js';
import { isOneWriteScope } from '../reading/trace/actions.js';
import { PhpCode } from '../reading/trace/code.js';
import { findOutboxCalls } from '../reading/trace/regions.js';
import { listTransportNames } from '../reading/trace/routing.js';

/** What the owner may have added to a scope. A new plan must not drop it. */
const OWN_CHOICES = /\b\w+::class|\b(?:withdraw|inTransaction|hold): (?:true|false)/g;

/** Returns null unless the handler has such a scope, in a form that can be taken out. */
export function planFurtherEvents(
  findings: HandlerFindings,
  context: CodemodContext,
  plan: (findings: HandlerFindings, context: CodemodContext) => Planned,
): Planned | null {
  const unlisted = findings.filter((each) => each.stage === 'legacy' && isStorable(each) && !staysAheadOfWrite(each));
  if (unlisted.length === 0 || !findings.some(({ stage }) => stage === 'dual-publish')) return null;
  const code = new PhpCode(context);
  const handler = code.project.functionAt(findings[0].handler.span);
  if (handler === null) return null;
  const { file } = handler;
  const scopes = findOutboxCalls(handler, /^dualPublish$/).map((node) => ({ file, node }));
  const isInScope = unlisted.some(({ publish }) =>
    [...publish.path, publish].some(({ span }) => scopes.some((scope) => isWithin(span, spanOf(scope)))),
  );
  const removals = scopes.map((scope) => unwrapScope(scope, handler.node));
  const hasOtherCalls = findOutboxCalls(handler, /^(?:storeOnly|store|publishThrough|publishWith)$/).length > 0;
  // A mail also counts if it stands behind the scope.
  const hasMail = unlisted.some(({ publish }) => publish.bus === MAILER);
  if (!(isInScope || hasMail) || hasOtherCalls || !removals.every((edits) => edits !== null)) return null;
  const stampedTransports = findings
    .flatMap(({ stage, publish }) => (stage === 'legacy' ? [] : (publish.messageClasses ?? [])))
    .flatMap((message) => listTransportNames(code, message));
  const planned = planAfterEdits(removals.flat(), findings, { ...context, form: 'captured', stampedTransports }, plan);
  if (planned?.result.kind !== 'edits') return planned;
  const text = planned.result.edits[0]?.text ?? '';
  const heads = scopes.map(({ node }) => file.text.slice(node.start, argumentValues(node).find(isClosure)?.start));
  const count = (source: string, choice: string): number => source.split(choice).length;
  const isKept = (choice: string): boolean => count(text, choice) >= count(file.text, choice);
  return heads.flatMap((head) => head.match(OWN_CHOICES) ?? []).every(isKept) ? planned : null;
}

/** Returns the edits that put a scope's statements in its place. */
function unwrapScope(scope: Located, fn: PhpNode): readonly Edit[] | null {
  const { file, node } = scope;
  const closure = argumentValues(node).find(isClosure);
  const body = closure?.type === 'anonymous_function' ? fieldOf(closure, 'body') : undefined;
  const target = node.parent?.type === 'assignment_expression' ? fieldOf(node.parent, 'left') : undefined;
  const statement = target === undefined ? node.parent : node.parent?.parent;
  if (closure === undefined || body === undefined || !statement?.type.endsWith('_statement') || !isOneWriteScope(scope))
    return null;
  const statements = bodyOf(closure);
  const handBack = handBackResult({ file, node: statement }, statements, { target, fn });
  if (handBack === null) return null;
  const commits = findOutboxCalls({ file, node: closure }, /^commitSoFar$/).flatMap(({ parent }) => parent ?? []);
  const inner = sourceOf(file, body).slice(1, -1);
  const range = { start: body.end - 1 - inner.trimStart().length, end: body.start + 1 + inner.trimEnd().length };
  const edits = [...handBack, ...commits.map((commit) => deleteStatement(file, commit))];
  const surplus = indentAt(file.text, range.start).slice(indentAt(file.text, statement.start).length);
  const dedents = indentableLines(file, range)
    .filter((start) => file.text.startsWith(surplus, start))
    .map((start) => replace(file, { start, end: start + surplus.length }, ''))
    .filter((dedent) => !edits.some((edit) => contains(edit, dedent)));
  const start = Math.min(range.start, ...edits.map((edit) => edit.start));
  const end = Math.max(range.end, ...edits.map((edit) => edit.end));
  return [
    replace(file, { start: statement.start, end: start }, ''),
    ...edits,
    ...dedents,
    replace(file, { start: end, end: statement.end }, ''),
  ];
}

/** Returns the edits after which the closure's `return` statements mean the same outside it, or null if they cannot. */
function handBackResult(
  { file, node: statement }: Located,
  statements: readonly PhpNode[],
  { target, fn }: { readonly target: PhpNode | undefined; readonly fn: PhpNode },
): readonly Edit[] | null {
  const returns = findOwn(statements, ofType('return_statement'));
  const [last, previous] = [statements.at(-1), statements.at(-2)];
  const endsInReturn = last?.type === 'return_statement';
  if (statement.type === 'return_statement') return endsInReturn || isTail(statement, fn) ? [] : null;
  if (statement.type !== 'expression_statement') return null;
  if (target === undefined) {
    const isPlain = returns.every(({ children }) => children.length === 0) && isTail(statement, fn);
    return returns.length === 0 || isPlain ? [] : null;
  }
  const [value] = last?.children ?? [];
  if (!endsInReturn || returns.length > 1 || value === undefined) return null;
  if (sourceOf(file, value) === sourceOf(file, target) && previous !== undefined)
    return [replace(file, { start: previous.end, end: last.end }, '')];
  return [replace(file, { start: last.start, end: value.start }, `${sourceOf(file, target)} = `)];
}
