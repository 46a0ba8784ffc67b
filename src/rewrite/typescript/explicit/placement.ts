/**
 * Decides in which transaction the messages of a site are stored. Each `place…` function checks its shape, and returns
 * the function that makes the edits. Those come last, since they move code that others have edited.
 */
import { transactionsOf } from '../../../core/finding.js';
import { isWithin } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import { isInside, unwrap } from '../../../editing/ast.js';
import { declaredNames, referencedNames } from '../../../editing/scope.js';
import { refuse } from '../../engine/refusal.js';
import { describe, fileOf, isInFailurePath, isWrite, rangeOf, type QueryStep } from '../reading/code/steps.js';
import { stepsUnder } from '../reading/trace/step-index.js';
import { toBlock } from '../writing/edits/wrap.js';
import { checkCapturedTargets, checkFailureReaders, readAwaiting, type AwaitingStatement } from './awaiting.js';
import { checkNarrowing } from './inert-code.js';
import { checkWriteStatement, listOwnQueries, passHandle } from './new-transaction.js';
import { placeInOwnTransaction } from './own-placement.js';
import { checkOwnTransaction, findOwnTransaction, listQueriesIn, type OwnTransaction } from './own-transactions.js';
import { placePhantoms } from './phantoms.js';
import type { Publication } from './publishers.js';
import { isSingleStatement, needsSingleStatement } from './single-statement.js';
import { endsWork, listLastStatements, type FormState, type Site } from './sites.js';
import { chooseName, indentOf, renderAt, replaceNode } from './statements.js';
import { checkNames, listDeclarations, listMoved, moveTail, staysBehind } from './stores.js';
import { listUses, readTail, type Tail } from './tail.js';

export interface Placement {
  readonly kind: 'new' | 'callback' | 'by-hand';
  /** What begins a transaction of the code's own. */
  readonly opener: QueryStep | null;
  /** The writes that the messages commit with. */
  readonly writes: readonly QueryStep[];
  readonly publications: readonly Publication[];
  /** The statement before which the `outboxEvent` is declared. */
  readonly start: ts.Statement;
  readonly write: (event: string) => void;
}

/** A statement with the last write of some runs. */
interface LastWrite extends AwaitingStatement {
  readonly statement: ts.Statement;
  readonly writes: readonly [QueryStep, ...QueryStep[]];
}

export function placeSite(state: FormState, site: Site): Placement {
  const { frame, head, around } = site;
  if (around !== null) return { ...placePhantoms(state, site, around), ...checkOwn(state, around) };
  const statements = listLastStatements(state, frame, head);
  const owned = statements.map((node) => {
    const last = stepsUnder(state.steps, { frame, node }).findLast((step) => endsWork(step) && !isInFailurePath(step));
    return last === undefined ? null : findOwnTransaction(state, last);
  });
  const [[own], [statement, other]] = [owned, statements];
  if (statement === undefined) refuse('conditional-publish', `No run of ${describe(head)} reaches the publish.`);
  if (owned.every((each) => each === null)) return placeInNewTransaction(state, site, statements);
  if (own == null || other !== undefined)
    refuse('mixed-transactions', `The branches of ${describe(head)} write in different transactions.`);
  const checked = checkOwn(state, own);
  const tail = readTail(state, site, listResults(state, readAwaiting(statement), checked.writes, false));
  const write = placeInOwnTransaction(state, { frame, statement, tail }, own);
  return { ...checked, publications: tail.publications, start: head, write };
}

function checkOwn(state: FormState, own: OwnTransaction): Pick<Placement, 'kind' | 'opener' | 'writes'> {
  checkOwnTransaction(state, own);
  const writes = listQueriesIn(state, own).filter((each) => isWrite(each) && !isInFailurePath(each));
  const found = state.findings.flatMap((finding) => finding.writes);
  const bypasses = (write: QueryStep): boolean => {
    const same = found.filter(({ span }) => isWithin(span, rangeOf(write.node)));
    return same.length > 0 && same.every((each) => transactionsOf(each).includes(null));
  };
  const outside = writes.find(bypasses);
  if (writes.length === 0 || outside !== undefined)
    refuse(
      'mixed-transactions',
      `${describe((outside ?? own.opener).node)} is not seen to write with the handle '${own.handle}'.`,
    );
  return { kind: own.commit === null ? 'callback' : 'by-hand', opener: own.opener, writes };
}

/**
 * Returns the variables with the result of the writes, if reading them is safe. An insert has a result. Another
 * statement may have none, but has then changed no row, so that an error undoes nothing if it `isAlone` in its transaction.
 */
function listResults(
  { findings }: FormState,
  awaiting: AwaitingStatement | null,
  writes: readonly QueryStep[],
  isAlone: boolean,
): readonly string[] {
  const isInsert = ({ node }: QueryStep): boolean =>
    findings.some((finding) =>
      finding.writes.some(
        ({ span, operation }) => isWithin(span, rangeOf(node)) && /^(?:insert|create|save)/i.test(operation),
      ),
    ) || /\bINSERT\s+INTO\b/i.test(node.getText());
  const isSafe = isAlone ? writes.every(({ node }) => !/\bupsert\s*:/.test(node.getText())) : writes.some(isInsert);
  return isSafe ? (awaiting?.names ?? []) : [];
}

function placeInNewTransaction(state: FormState, site: Site, statements: readonly ts.Statement[]): Placement {
  const { frame, head } = site;
  const lasts = statements.map((statement): LastWrite => {
    const awaiting = readAwaiting(statement);
    // A `catch` stays outside, where it gets the error of the commit too.
    const node = awaiting?.catching == null ? statement : awaiting.value;
    const writes = (state.isByHand === true ? listOwnQueries : checkWriteStatement)(state, { frame, node });
    if (awaiting === null)
      refuse('write-not-awaited', `${describe(statement)} does more than await the write and keep its result.`);
    return { ...awaiting, statement, writes };
  });
  const results = lasts.map((last) => listResults(state, last, last.writes, true));
  const tail = readTail(
    state,
    site,
    results.reduce((common, each) => common.filter((name) => each.includes(name))),
  );
  const handle = chooseName(
    state.host,
    state.code.context.service.database === 'mongodb' ? 'session' : 'tx',
    'tx',
    'trx',
  );
  const wraps = lasts.map((last) => planWrap(state, site, { last, tail, handle }));
  const write = (event: string): void => {
    const stores = moveTail(state, tail, { event, handle }, statements.map(indentOf), 'patch');
    wraps.forEach((wrap, at) => wrap(stores[at] ?? []));
  };
  return {
    kind: 'new',
    opener: null,
    writes: lasts.flatMap(({ writes }) => writes),
    publications: tail.publications,
    start: head,
    write,
  };
}

/** Returns the edit that puts one statement, and the stores after it, into `transaction(db, …)`. */
function planWrap(
  state: FormState,
  { frame }: Site,
  { last, tail, handle }: { readonly last: LastWrite; readonly tail: Tail; readonly handle: string },
): (stores: readonly string[]) => void {
  const { edits } = state;
  const { statement, value, catching, writes } = last;
  const assigned = last.isAssignment ? last.names : [];
  const readsItself = assigned.some((name) => referencedNames(value).has(name));
  if (readsItself && state.code.context.service.database === 'mongodb')
    refuse('reassigned-variable', `${describe(statement)} would run again with each attempt of the transaction.`);
  if (readsItself) checkFailureReaders(statement, last);
  else checkCapturedTargets(statement, last);
  checkNames(tail, statement, []);
  checkNarrowing(state.code, [value, ...listMoved(tail)], readsItself ? [] : assigned);
  const [database, ...others] = new Set(writes.map((write) => passHandle(state, frame, write, handle)));
  if (others.length > 0 && state.isByHand !== true)
    refuse('several-data-sources', `The writes of ${describe(statement)} start from different objects.`);
  const declarations = [statement, ...listDeclarations(tail)];
  const isUsedLater = (name: ts.Identifier): boolean => !isInside(name, statement) && staysBehind(tail, name);
  const firstGuard = tail.prefix.find((each) => 'condition' in each)?.condition.pos ?? Infinity;
  const names = declarations.flatMap((each) => {
    const used = listUses(each).filter(isUsedLater);
    const isVisible =
      each === statement || (each.parent === statement.parent && each.end <= firstGuard && !last.isAssignment);
    if (used.length > 0 && !isVisible)
      refuse('declaration-in-span', `${describe(each)} would move into the transaction, and later code uses it.`);
    return declaredNames(each).filter((name) => used.some(({ text }) => text === name));
  });
  for (const name of ['outboxEvent', 'transaction']) edits.need(statement, name, 'outbox-event');
  return (stores) => {
    const { style } = edits.set.open(fileOf(statement));
    const indent = indentOf(statement);
    const isShadowed = assigned.length > 0 && !readsItself;
    const result = isShadowed ? assigned : names;
    const returned = result.length === 1 ? result.join('') : `{ ${result.join(', ')} }`;
    const isConstant = declarations.every(
      (each) => !ts.isVariableStatement(each) || each.getText().startsWith('const'),
    );
    const receiver = isShadowed ? `${returned} = ` : `${isConstant ? 'const' : 'let'} ${returned} = `;
    const onError =
      catching === null ? '' : `.catch(${renderAt(edits.set, catching.arguments[0] ?? catching, indent)})`;
    if (catching !== null) {
      const range = { start: value.end, end: catching.end };
      edits.set.drop(fileOf(statement), range);
      edits.set.replace(fileOf(statement), range, '');
    }
    const declaration = isShadowed && ts.isExpressionStatement(statement) ? unwrap(statement.expression) : null;
    const lines = [
      declaration === null
        ? renderAt(edits.set, statement, indent)
        : `const ${renderAt(edits.set, declaration, indent)}${style.semicolon}`,
      ...stores,
      ...(result.length === 0 ? [] : [`return ${returned}${style.semicolon}`]),
    ];
    const block = toBlock(lines.join(`${style.eol}${indent}`), indent, style);
    const mayRepeat = state.isByHand !== true || (writes.length === 1 && isSingleStatement(state.code, writes[0]));
    const options =
      mayRepeat && needsSingleStatement(state.code, writes[0].orm.id) ? ', { singleStatement: true }' : '';
    const call = `await transaction(${database}, async (${handle}) => ${block}${options})${onError}`;
    const text = (result.length === 0 ? '' : receiver) + call;
    replaceNode(edits.set, statement, `${text.startsWith('{') ? `(${text})` : text}${style.semicolon}`);
  };
}
