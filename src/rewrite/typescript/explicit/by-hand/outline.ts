/** Reads the writes and publishes that a task is about, from the findings and the syntax alone, so for any handler. */
import type { CitedCode } from '../../../../core/cited-code.js';
import type { Finding, Write } from '../../../../core/finding.js';
import { isSameSpan, isWithin, type Span } from '../../../../core/place.js';
import { ts } from '../../../../core/typescript.js';
import { callsIn, findIn, findNode, isFunctionNode, isInside, isStatementList } from '../../../../editing/ast.js';
import type { HandlerFindings } from '../../../engine/codemod.js';
import { findAnnouncedWrite, type Quote } from '../../../engine/hand-task.js';
import { listCertainAfter } from '../../rules/certain-statements.js';
import { onlyObserves } from '../../reading/calls/observing-calls.js';
import type { Code } from '../../reading/code/code.js';
import { cite, rangeOf } from '../../reading/code/steps.js';
import { alwaysFails } from '../../reading/code/uses.js';

/** A write, with the publishes that announce it. */
export interface TaskSite {
  readonly write: Write;
  /** The calls from the handler's own down to the write. */
  readonly way: readonly ts.Node[];
  /** The first of those. */
  readonly writeCall: ts.Node;
  /** The calls that publish, in the function in which their way parts from the write's. */
  readonly publishes: readonly ts.Node[];
  readonly findings: readonly Finding[];
}

/** What the steps and the rules of a task are written from. */
export interface TaskSubject {
  readonly code: Code;
  readonly findings: HandlerFindings;
  readonly sites: readonly TaskSite[];
  readonly quote: Quote;
  /** Some code runs between a write and its publish. */
  readonly hasWork: boolean;
}

const MOST_BETWEEN = 12;

export function findNodeAt({ project }: Code, span: Span): ts.Node | null {
  const source = project.source(span.file);
  return source && findNode(source, span);
}

/** Leaves out what is stored already, and a publish that tells of a failure. */
export function readSites(code: Code, findings: readonly Finding[]): readonly TaskSite[] {
  const pairs = findings.flatMap((finding) => {
    const write = findAnnouncedWrite(finding);
    if (write === undefined || (finding.event !== undefined && finding.stage !== 'legacy')) return [];
    const way = [...write.path, write].flatMap(({ span }) => findNodeAt(code, span) ?? []);
    const [outer, ...inner] = [...finding.publish.path, finding.publish].filter(
      ({ span }) => !write.path.some((each) => isSameSpan(each.span, span)),
    );
    // `store` takes the call in a callback, and not the `map` or the timer that runs it.
    const own = inner.findLast(({ span }) => outer !== undefined && isWithin(span, outer.span)) ?? outer;
    const publish = findNodeAt(code, (own ?? finding.publish).span);
    const [writeCall] = way;
    return publish === null || writeCall === undefined
      ? []
      : [{ finding, write, way, writeCall, publish: findChainEnd(publish) }];
  });
  const announcing = pairs.filter(
    ({ publish, way, write }) => !isOnlyAfterError(publish, way) && !isBeforeRollback(publish, write),
  );
  const byWrite = Map.groupBy(announcing.length > 0 ? announcing : pairs, ({ writeCall }) => writeCall);
  return [...byWrite.values()].flatMap((all) =>
    all.slice(0, 1).map(({ write, way, writeCall }) => ({
      write,
      way,
      writeCall,
      publishes: [...new Set(all.map(({ publish }) => publish))].toSorted((a, b) => a.pos - b.pos),
      findings: all.map(({ finding }) => finding),
    })),
  );
}

function isOnlyAfterError(publish: ts.Node, way: readonly ts.Node[]): boolean {
  const clause = ts.findAncestor(publish, ts.isCatchClause);
  return clause !== undefined && !way.some((each) => isInside(each, clause));
}

export function isBeforeRollback(publish: ts.Node, { transaction }: Write): boolean {
  const isUncommitted = transaction !== null && isWithin(rangeOf(publish), transaction.span);
  return isUncommitted && listCertainAfter(publish).some(alwaysFails);
}

/** Returns `publish(…).catch(log)` for `publish(…)`. */
export function findChainEnd(call: ts.Node): ts.Node {
  const { parent } = call;
  const goesOn =
    ts.isPropertyAccessExpression(parent) && ts.isCallExpression(parent.parent) && parent.parent.expression === parent;
  return goesOn ? findChainEnd(parent.parent) : call;
}

/** Returns the statements after each write, in the functions on its way, that call something or may leave. */
export function listBetween(code: Code, sites: readonly TaskSite[]): readonly CitedCode[] {
  const statements = sites.flatMap(({ write, way, publishes }) => {
    const last = publishes.at(-1);
    const isInTransaction = (node: ts.Node): boolean =>
      write.transaction !== null && isWithin(rangeOf(node), write.transaction.span);
    return way
      .toReversed()
      .flatMap((call) => listFollowing(call, last))
      .filter((each) => !isInTransaction(each) && !publishes.some((one) => isInside(one, each)));
  });
  // `toDto(order)` only computes, unless it is awaited or stands alone.
  const mayAct = (call: ts.CallExpression): boolean =>
    !ts.isIdentifier(call.expression) || ts.isAwaitExpression(call.parent) || ts.isExpressionStatement(call.parent);
  const matters = (statement: ts.Node): boolean =>
    callsIn(statement).some((call) => mayAct(call) && !onlyObserves(code, call) && !isInLog(code, call)) ||
    (!ts.isReturnStatement(statement) &&
      findIn(statement, (each) => ts.isReturnStatement(each) || ts.isThrowStatement(each)) !== undefined);
  return [...new Set(statements)].filter(matters).slice(0, MOST_BETWEEN).map(cite);
}

function isInLog(code: Code, call: ts.Node): boolean {
  return ts.findAncestor(call, (each) => ts.isCallExpression(each) && onlyObserves(code, each)) !== undefined;
}

/** Returns the statements that follow a call in its function, up to `end` if that is there. */
function listFollowing(call: ts.Node, end: ts.Node | undefined): readonly ts.Node[] {
  const following: ts.Node[] = [];
  const descend = (statement: ts.Node): void => {
    if (end === undefined || !isInside(end, statement)) return void following.push(statement);
    for (let node = end, inner: ts.Node[] = []; ; node = node.parent) {
      if (node === statement) return void following.push(...inner);
      const { parent, pos } = node;
      if (isStatementList(parent)) inner = [...parent.statements.filter((each) => each.end <= pos), ...inner];
    }
  };
  for (let node = call; !ts.isSourceFile(node) && !(end !== undefined && isInside(end, node)); node = node.parent) {
    const { parent } = node;
    if (isFunctionNode(node) && !ts.isCallExpression(parent)) break;
    const from = node.end;
    const limit = end?.getSourceFile() === call.getSourceFile() && isInside(end, parent) ? end.end : Infinity;
    if (isStatementList(parent)) parent.statements.filter(({ pos }) => pos >= from && pos < limit).forEach(descend);
    if (ts.isReturnStatement(node)) break;
  }
  return following;
}
