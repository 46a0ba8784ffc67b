/**
 * Splits a handler at the loops that write and publish in each iteration, which is called a round:
 *
 *     for (const order of orders) { await save(order); await publish(order); }
 *
 * Each round commits by itself today. It therefore gets a scope of its own, separate from the code before and after the
 * loop.
 */
import { transactionsOf, type Finding, type Publish, type Write } from '../../../../core/finding.js';
import { isWithin, sideOf } from '../../../../core/place.js';
import { ts } from '../../../../core/typescript.js';
import { enclosingFunction, findNode, isAsync, isInside, type FunctionNode } from '../../../../editing/ast.js';
import { findVariable, identifiersIn } from '../../../../editing/scope.js';
import { rangeOf } from '../code/steps.js';
import { alwaysExits } from '../values/exits.js';

export interface Rounds {
  /** The bodies of the loops. */
  readonly bodies: readonly ts.Block[];
  /**
   * The findings grouped by transaction (a loop's body, or the code before or after it), each with only the writes in
   * that part.
   */
  readonly parts: readonly (readonly Finding[])[];
}

/**
 * Splits a handler at its loops. Returns null if no loop qualifies, or if a publish would be separated from its write.
 */
export function findRounds(fn: FunctionNode, findings: readonly Finding[]): Rounds | null {
  const bodies = [...new Set(findings.flatMap((finding) => findRoundBody(fn, finding) ?? []))];
  if (bodies.length === 0) return null;
  if (!findings.every(({ writes }) => writes.every((each) => commitsByItself(fn, each)))) return null;
  // A key that says for each loop whether the effect is before, inside or after it.
  const sectionOf = (effect: Publish | Write): string =>
    bodies.map((body) => sideOf(rangeOf(findCallInHandler(fn, effect)), rangeOf(body))).join();
  const divided = findings.map((finding) => ({
    ...finding,
    writes: finding.writes.filter((write) => sectionOf(write) === sectionOf(finding.publish)),
  }));
  if (!divided.every((finding) => alwaysFollowsWrite(fn, finding, fn))) return null;
  return { bodies, parts: [...Map.groupBy(divided, ({ publish }) => sectionOf(publish)).values()] };
}

/** Returns the call in the handler that leads to a write or a publish, or the handler itself if there is none. */
function findCallInHandler(fn: FunctionNode, effect: Publish | Write): ts.Node {
  const site = [...effect.path, effect].find(({ span }) => isWithin(span, rangeOf(fn)));
  if (site === undefined) return fn;
  return findNode(fn.getSourceFile(), site.span) ?? fn;
}

/** True if the handler awaits a write (its order is not 'started'), and holds no transaction open around it. */
function commitsByItself(fn: FunctionNode, write: Write): boolean {
  const site = findCallInHandler(fn, write);
  if (site === fn || write.order === 'started') return false;
  return transactionsOf(write).every((transaction) => {
    if (transaction === null) return true;
    const isUncommittedAtPublish = write.order === 'pending';
    const isOpenedByHandler = isWithin(transaction.span, rangeOf(fn)) && !isWithin(transaction.span, rangeOf(site));
    return !isUncommittedAtPublish && !isOpenedByHandler;
  });
}

/** Returns the body of the innermost loop in which the publish belongs to a write of the same iteration. */
function findRoundBody(fn: FunctionNode, finding: Finding): ts.Block | undefined {
  const publish = findCallInHandler(fn, finding.publish);
  const isRound = (node: ts.Node): node is ts.Block =>
    ts.isBlock(node) && ts.isIterationStatement(node.parent, false) && alwaysFollowsWrite(fn, finding, node);
  const body = ts.findAncestor(publish, isRound);
  if (body === undefined || enclosingFunction(body) !== fn || !isAsync(fn)) return undefined;
  const writes = finding.writes.map((write) => findCallInHandler(fn, write));
  if (writes.every(({ pos }) => pos >= body.pos)) return body;
  const variables = identifiersIn(publish).flatMap((name) => findVariable(name, name.text) ?? []);
  const results = variables
    .flatMap((variable) => ts.findAncestor(variable, ts.isVariableDeclaration) ?? [])
    .filter((holder) => isInside(holder, fn) && writes.some((write) => isInside(write, holder)));
  // Writes before the loop exist too. A message that carries only their results is their event, and does not belong to
  // the round.
  const carried: readonly ts.Node[] = results.length > 0 ? results : variables;
  if (!carried.some((each) => isInside(each, body.parent))) return undefined;
  return body;
}

/** Whether each path from the start of a node to the publish has one of the finding's writes. */
function alwaysFollowsWrite(fn: FunctionNode, { publish, writes }: Finding, root: ts.Node): boolean {
  const sites = writes.map((write) => findCallInHandler(fn, write));
  const alwaysWrites = (node: ts.Statement | undefined): boolean => {
    if (node === undefined) return false;
    if (ts.isBlock(node)) return node.statements.some(alwaysWrites);
    const writesOrExits = (branch: ts.Statement | undefined): boolean => alwaysWrites(branch) || alwaysExits(branch);
    if (ts.isIfStatement(node)) return [node.thenStatement, node.elseStatement].every(writesOrExits);
    if (ts.isTryStatement(node)) return [node.tryBlock, node.catchClause?.block ?? node.tryBlock].every(writesOrExits);
    return (
      (ts.isExpressionStatement(node) || ts.isVariableStatement(node)) && sites.some((site) => isInside(site, node))
    );
  };
  for (let node = findCallInHandler(fn, publish); node !== root && node !== fn; node = node.parent) {
    const { parent, pos } = node;
    if (ts.isBlock(parent) && parent.statements.some((each) => each.end <= pos && alwaysWrites(each))) return true;
  }
  return false;
}
