/** Checks the transaction of a `store`: that the database can have one, and what runs in one that the patch has added. */
import { ts } from '../../../../core/typescript.js';
import type { RefusalCode } from '../../../engine/reasons.js';
import { Verdict } from '../../../engine/verdict.js';
import { isQuery, isWrite, type Level, type QueryStep } from '../../reading/code/steps.js';
import { stepsUnder } from '../../reading/trace/step-index.js';
import { checkDatabase } from '../../rules/service-rules.js';
import { ScopeEdits } from '../../writing/edits/scope-edits.js';
import { findAddedTransaction, listSteps, toFault, type PatchFault, type WrittenEvent } from './written-event.js';
import { checkTransaction } from '../check-transaction.js';

export function findTransactionFaults(event: WrittenEvent): readonly PatchFault[] {
  const { code, steps } = event;
  const added = listSteps(event, event.stores).flatMap((store) => findAddedTransaction(code, store) ?? []);
  return [...new Map(added.map((each) => [each.node, each])).values()].flatMap((opener) => {
    const writes = stepsUnder(steps, opener).filter(isWrite);
    return [...findDatabaseFaults(event, opener, writes), ...checkTransaction(code, steps, opener)];
  });
}

/** Judges the writes as if they ran on the object that the transaction is opened on. */
function findDatabaseFaults(event: WrittenEvent, opener: Level, writes: readonly QueryStep[]): readonly PatchFault[] {
  const [root] = ts.isCallExpression(opener.node) ? opener.node.arguments : [];
  if (root === undefined) return [];
  const steps = writes.map((write): QueryStep => ({ ...write, frame: opener.frame, root, enlistment: 'needed' }));
  return listDatabaseObstacles({ ...event, steps }).map(({ code, message }) => toFault(code, opener.node, message, ''));
}

/** Returns why these queries cannot share a transaction with the service's outbox, whatever their handler does. */
export function listDatabaseObstacles({
  code,
  frame,
  findings,
  steps,
}: Pick<WrittenEvent, 'code' | 'frame' | 'findings' | 'steps'>): readonly { code: RefusalCode; message: string }[] {
  const [first] = findings;
  if (first === undefined) return [];
  const verdict = new Verdict(code.context.answers);
  const region = { fn: frame.fn, statements: frame.statements ?? [], isReturned: false };
  const edits = new ScopeEdits(code, verdict, true);
  const shared = { code, subject: first.handler, host: frame.fn, kind: 'handler', region, verdict, edits } as const;
  checkDatabase({ ...shared, findings, steps: steps.filter(isQuery) }, { isDefault: true });
  return verdict.reasons.flatMap(({ code: id, message }) =>
    id === 'database-unsupported' || id === 'several-data-sources' ? { code: id, message } : [],
  );
}
