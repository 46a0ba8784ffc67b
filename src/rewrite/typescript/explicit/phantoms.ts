/**
 * Moves the sends inside a transaction behind its commit. Each publish becomes a `store` in its own place, so its
 * conditions and arguments are evaluated as before.
 */
import { ts } from '../../../core/typescript.js';
import { isInside, isInTry, isStatementList, unwrap } from '../../../editing/ast.js';
import { refuse } from '../../engine/refusal.js';
import { describeCallInWay } from '../sending/broker-calls.js';
import { describeHookBeforeSend } from '../sending/commit-hooks.js';
import { describeLockedValue } from '../rules/locked-values.js';
import { catchesAt, passesOn } from '../rules/catches.js';
import { loopsAround, precedes, runsWith } from '../rules/order.js';
import { describe, fileOf, isWrite, rangeOf } from '../reading/code/steps.js';
import { seesOtherValues } from '../rules/changed-values.js';
import { makeAsync } from '../writing/edits/wrap.js';
import { checkNarrowing } from './inert-code.js';
import { checkOwner, listQueriesIn, type OwnTransaction } from './own-transactions.js';
import type { Placement } from './placement.js';
import { readPublication, type Publication } from './publishers.js';
import type { FormState, Site } from './sites.js';
import { readAwaiting } from './awaiting.js';
import { chooseName, indentOf, replaceNode } from './statements.js';
import { renderStore } from './stores.js';

export function placePhantoms(
  state: FormState,
  { frame, head, sends }: Site,
  own: OwnTransaction,
): Pick<Placement, 'publications' | 'start' | 'write'> {
  const { edits } = state;
  const isByHand = own.commit !== null && own.wrapper === null;
  const publications = sends.map((send) => readPublication(state, own.body, send));
  for (const each of publications) checkPhantom(state, own, each, isByHand ? head : null);
  if (own.wrapper !== null) checkOwner(state, own);
  const returned = ts.isReturnStatement(head) ? head.expression : undefined;
  const isAwaited = returned !== undefined && ts.isAwaitExpression(returned);
  const awaiting = readAwaiting(head);
  const kept = awaiting?.takesPart === false ? awaiting.value : undefined;
  const value = isAwaited ? returned.expression : (returned ?? kept);
  const end = isByHand ? own.commit.node : (own.wrapper ?? own.opener).node;
  const list = head.parent;
  const start = isStatementList(list)
    ? list.statements.find((each) => each === head || publications.some(({ statement }) => isInside(statement, each)))
    : undefined;
  if (
    value === undefined ||
    unwrap(value) !== end ||
    start === undefined ||
    (returned !== undefined && !isAwaited && isInTry(head))
  )
    refuse('transaction-shape', `${describe(head)} does more than await the transaction, so 'send' cannot follow it.`);
  const write = (event: string): void => {
    const { text, style } = edits.set.open(fileOf(head));
    for (const each of publications) {
      const store = renderStore(state, each, { event, handle: own.handle }, indentOf(each.statement));
      replaceNode(edits.set, each.statement, `await ${store}${style.semicolon}`);
    }
    makeAsync(edits.set, own.body.fn);
    const lines = [`await ${event}.send()`];
    if (returned !== undefined) {
      const result = chooseName(frame.fn, 'result', 'committed');
      const keyword = { start: head.getStart(), end: rangeOf(value).start };
      edits.set.replace(fileOf(head), keyword, `const ${result} = await `);
      lines.push(`return ${result}`);
    }
    const after = ts.getTrailingCommentRanges(text, head.end)?.at(-1)?.end ?? head.end;
    edits.set.insert(
      fileOf(head),
      after,
      lines.map((line) => `${style.eol}${indentOf(head)}${line}${style.semicolon}`).join(''),
    );
  };
  return { publications, start, write };
}

/** `commit` is the statement that commits, if the code does that by hand. */
function checkPhantom(
  state: FormState,
  own: OwnTransaction,
  publication: Publication,
  commit: ts.Statement | null,
): void {
  const { body } = own;
  const { send, expression, statement, timing, isRead, goesOn } = publication;
  const level = { frame: body, node: expression };
  const isInTransaction = (node: ts.Node): boolean => commit === null || !isInside(commit, node);
  const isCaught = catchesAt(level).some((each) => isInTransaction(each.node) && !passesOn(state.code, each));
  const inWay = send.isPhantom
    ? (describeCallInWay(state.code, send.step, send.step.call) ?? describeLockedValue(state.code, send.step))
    : null;
  if (inWay !== null) refuse('publish-result-used', `${describe(expression)} cannot follow the commit: ${inWay}.`);
  if (isRead || send.isPhantom || isCaught || timing === 'unawaited')
    refuse(
      'publish-result-used',
      `The transaction goes on by the outcome of ${describe(expression)}, or does not wait for it.`,
    );
  const hook = describeHookBeforeSend(state.code, null);
  if (hook !== null && state.isByHand !== true) refuse('transaction-shape', hook);
  const loop = loopsAround(level).find(({ frame, node }) => frame === body && isInTransaction(node));
  if (loop !== undefined)
    refuse('publish-in-loop', `${describe(expression)} runs in a loop, whose stores would prolong your transaction.`);
  if (goesOn)
    refuse('publisher-does-more', `What ${describe(expression)} does after its send would leave the transaction.`);
  if (commit !== null && !isInside(statement, commit.parent))
    refuse('transaction-shape', `${describe(commit)} is not in the block of the publish.`);
  const writes = listQueriesIn(state, own).filter(isWrite);
  const earlier = writes.filter((write) => precedes(state.steps, write, send.step));
  // The row would say that its transaction has no write, and `status` and `prove` would report that.
  if (earlier.length < writes.length && !earlier.some((write) => runsWith(write, send.step, earlier)))
    refuse(
      'transaction-shape',
      `${describe(expression)} can precede every write of its transaction. Move it behind them.`,
    );
  checkNarrowing(state.code, [expression], []);
  if (seesOtherValues(state, level))
    refuse('message-changed-behind', `${describe(expression)} would see other values after the commit.`);
}
