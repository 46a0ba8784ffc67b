/** Turns the tail of a site into the statements that go into its transaction, and leaves `send` in its place. */
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, isInside } from '../../../editing/ast.js';
import { declaredNames, findVariable, identifiersIn } from '../../../editing/scope.js';
import { quoted } from '../../../editing/style.js';
import { isJavaScript } from '../../engine/languages.js';
import { refuse } from '../../engine/refusal.js';
import { describe, fileOf, isUnder } from '../reading/code/steps.js';
import { useOf } from '../reading/code/uses.js';
import { toBlock } from '../writing/edits/wrap.js';
import { startTogether } from './loops.js';
import type { Publication } from './publishers.js';
import type { FormState } from './sites.js';
import { indentOf, listComments, removeStatement, renderAt, replaceNode } from './statements.js';
import { listLoops, type Guard, type Tail } from './tail.js';

/** The names of a site's `outboxEvent` and of its transaction's handle. */
export interface Names {
  readonly event: string;
  readonly handle: string;
}

/** Who opens the transaction: the patch, the handler, or a function below it that gets the stores in a callback. */
type Opener = 'patch' | 'handler' | 'helper';

export function listMoved(tail: Tail): readonly ts.Node[] {
  const { prefix, enclosed, statements, publications } = tail;
  const publishing = hasLonePublish(tail) ? [publications[0].expression] : statements;
  return [...prefix.map((each) => ('condition' in each ? each.condition : each)), ...enclosed, ...publishing];
}

/** True if a tail has one publish, which stands in no loop or condition that moves. */
export function hasLonePublish({ publications: [{ statement }], statements }: Tail): boolean {
  return statement === statements[0] && statements.length === 1;
}

/** True for code that stays behind the transaction. A guard is copied, so it does, like some declarations. */
export function staysBehind(tail: Tail, node: ts.Node): boolean {
  const isGuard = tail.prefix.some((each) => 'condition' in each && isInside(node, each.condition));
  return (
    isGuard || tail.copied.some((each) => isInside(node, each)) || !listMoved(tail).some((each) => isInside(node, each))
  );
}

/** Returns the declarations that leave their place. */
export function listDeclarations({ prefix, copied }: Tail): readonly ts.VariableStatement[] {
  return prefix.flatMap((each) => ('condition' in each || copied.includes(each) ? [] : each));
}

/** Returns those of `names` that the moved code reads. */
export function listNeeded(tail: Tail, names: readonly string[]): readonly string[] {
  const used = listMoved(tail).flatMap(identifiersIn);
  return names.filter((name) => used.some(({ text }) => text === name));
}

/** Refuses unless each name of the moved code means the same at `place`. `provided` are declared for it there. */
export function checkNames(tail: Tail, place: ts.Node, provided: readonly string[]): void {
  const moved = listMoved(tail);
  const isMoved = (node: ts.Node): boolean => moved.some((each) => isInside(node, each));
  const changes = (name: ts.Identifier): boolean => {
    const variable = findVariable(name, name.text);
    if (provided.includes(name.text) || (variable !== null && isMoved(variable))) return false;
    const isLate = variable !== null && enclosingFunction(variable) !== null && variable.end > place.end;
    return isLate || findVariable(place, name.text) !== variable;
  };
  const isTaken = (name: string): boolean => !isMoved(findVariable(place, name) ?? moved[0] ?? place);
  const name =
    moved.flatMap(identifiersIn).find(changes)?.text ??
    [...listDeclarations(tail), ...tail.copied].flatMap(declaredNames).find(isTaken);
  if (name !== undefined) refuse('name-taken', `'${name}' would mean something else at ${describe(place)}.`);
}

/** Returns `event.store(tx, () => publish(…))`. */
export function renderStore(
  state: FormState,
  publication: Publication,
  { event, handle }: Names,
  indent: string,
  enclosed: Tail['enclosed'] = [],
): string {
  const { id } = state.code.context.aggregate;
  const publisher = renderPublisher(state, publication, indent, enclosed);
  return `${event}.store(${handle}, ${publisher}${id === null ? '' : `, { aggregateId: ${id} }`})`;
}

/** Returns `() => publish(…)`, with the `enclosed` declarations before the publish. */
function renderPublisher(
  state: FormState,
  publication: Publication,
  indent: string,
  enclosed: Tail['enclosed'],
): string {
  const { edits } = state;
  const { expression } = publication;
  const { style } = edits.set.open(fileOf(expression));
  const mode = findMode(publication);
  const text = renderAt(edits.set, expression, indent);
  const publish = mode === null ? text : `sendAs(${quoted(style, mode)}, () => ${text})`;
  if (mode !== null) edits.needFunction(expression, 'sendAs');
  const lines = [
    ...enclosed.flatMap((each) => renderStatement(state, each, indent)),
    `return ${publish}${style.semicolon}`,
  ];
  return `() => ${enclosed.length === 0 ? publish : toBlock(lines.join(`${style.eol}${indent}`), indent, style)}`;
}

/** A client that returns at once is called at `send`, which must not throw an error that the code never got. */
function findMode({ send: { isSynchronous, mode, flow, step }, expression }: Publication): string | null {
  if (!isSynchronous) return null;
  if (mode === 'unawaited') return mode;
  const isCaughtInside = flow.swallowers.some((each) => isUnder(step, each) && !isInside(expression, each.node));
  return isCaughtInside ? 'caught' : null;
}

function renderStatement({ edits }: FormState, statement: ts.Statement, indent: string): readonly string[] {
  return [...listComments(statement), renderAt(edits.set, statement, indent)];
}

/**
 * Takes the tail's code out of its place, and leaves `send` there. Returns that code for each of `indents`, as
 * statements with `store`.
 */
export function moveTail(
  state: FormState,
  tail: Tail,
  names: Names,
  indents: readonly string[],
  opener: Opener,
): readonly (readonly string[])[] {
  const { edits } = state;
  const { publications, statements, enclosed } = tail;
  const [first, ...others] = statements;
  const { style } = edits.set.open(fileOf(first));
  const [only] = publications;
  const isAlone = hasLonePublish(tail);
  for (const each of isAlone ? [] : publications) {
    const [loop] = opener === 'patch' ? [] : listLoops(tail, each);
    const store = (at: ts.Node): string => renderStore(state, each, names, indentOf(at));
    const [inPlace, inLoop] = [store(each.statement), store(loop ?? each.statement)];
    replaceNode(edits.set, each.statement, `await ${inPlace}${style.semicolon}`);
    if (loop !== undefined) startTogether(state, loop, each, inLoop);
  }
  // A mock or a wrapper of the helper may never call back, and then only `send` has the publisher.
  const declared = [...listDeclarations(tail), ...enclosed];
  const publisher = opener === 'helper' ? renderPublisher(state, only, indentOf(first), declared) : '';
  const rendered = indents.map((indent) => {
    const stores = isAlone
      ? [`await ${renderStore(state, only, names, indent, enclosed)}${style.semicolon}`]
      : [renderAt(edits.set, first, indent), ...others.flatMap((each) => renderStatement(state, each, indent))];
    return tail.prefix.reduceRight((inner: readonly string[], each) => {
      if (!('condition' in each)) return [...renderStatement(state, each, indent), ...inner];
      return [`if (${renderCondition(each)}) ${toBlock(inner.join(`${style.eol}${indent}`), indent, style)}`];
    }, stores);
  });
  for (const each of [...listDeclarations(tail), ...enclosed, ...others]) removeStatement(edits.set, each);
  const send = `${names.event}.send(${publisher})`;
  if (isAlone && only.timing !== 'synchronous')
    replaceNode(edits.set, only.expression, needsVoid(only) ? `void ${send}` : send);
  else replaceNode(edits.set, first, `await ${send}${style.semicolon}`);
  return rendered;
}

/** The `catch` that showed a linter that the promise is handled has moved into `store`. */
function needsVoid({ timing, expression, send }: Publication): boolean {
  const isHandled =
    send.flow.swallowers.some(({ node }) => node === expression) || useOf(expression).swallowers.length > 0;
  return (
    timing === 'unawaited' &&
    isHandled &&
    ts.isExpressionStatement(expression.parent) &&
    !isJavaScript(fileOf(expression))
  );
}

function renderCondition({ condition, holds }: Guard): string {
  const text = condition.getText();
  if (holds) return text;
  if (ts.isPrefixUnaryExpression(condition) && condition.operator === ts.SyntaxKind.ExclamationToken)
    return text.slice(1);
  if (!ts.isBinaryExpression(condition)) return ts.isConditionalExpression(condition) ? `!(${text})` : `!${text}`;
  const { left, operatorToken, right } = condition;
  const opposite = { '===': '!==', '!==': '===', '==': '!=', '!=': '==' }[operatorToken.getText()];
  return opposite === undefined ? `!(${text})` : `${left.getText()} ${opposite} ${right.getText()}`;
}
