/**
 * The codemods that take a handler to dual-publish in the explicit form (`explicit/`). They share one planner, and
 * differ only in the transaction that it finds for the event.
 */
import type { CodemodResult } from '../../core/outcome.js';
import { adviseRegistration, canJoin } from '../../outbox-code/node/join.js';
import { hasTableCode } from '../../outbox-code/node/table-code.js';
import { isExported } from '../../workspace/entry.js';
import { hasDatabase } from '../../workspace/joins.js';
import type { CodemodContext, HandlerCodemod, HandlerFindings, Planned } from '../engine/codemod.js';
import { guarded, refuse } from '../engine/refusal.js';
import { questionId } from '../engine/verdict.js';
import { guardAbsentWrites } from './scope/absent-writes.js';
import { checkMessages } from './rules/unfit-messages.js';
import { planWithStoredCalls } from './scope/stored-calls.js';
import { completeHandPatch, needsCompletion } from './explicit/by-hand/completion.js';
import { planOutboxEvents } from './explicit/dual-publish.js';
import type { Placement } from './explicit/placement.js';
import { Code } from './reading/code/code.js';
import { checkPublishCount } from './reading/code/limits.js';

function toCodemod(id: string, title: string): HandlerCodemod {
  return { id, title, plan: (findings, context) => planExplicitForm(findings, context).result };
}

export const dualPublishDirect = toCodemod('dual-publish-direct', 'Open a transaction for the write and its event');
export const joinCallback = toCodemod('join-callback', "Store the event in a transaction's callback");
export const joinQueryRunner = toCodemod('join-query-runner', 'Store the event before a commit by hand');

const CODEMODS = { new: dualPublishDirect, callback: joinCallback, 'by-hand': joinQueryRunner };

export function planExplicitForm(findings: HandlerFindings, context: CodemodContext): Planned {
  const [{ handler, writes }] = findings;
  let kind: Placement['kind'] = writes.some(({ transaction }) => transaction !== null) ? 'callback' : 'new';
  const result = guarded((): CodemodResult => {
    checkPublishCount(findings);
    const code = new Code(context, true);
    const fn = code.functionAt(handler.span);
    if (fn === null)
      refuse('publish-not-found', `The function '${handler.name}' (${handler.file}:${handler.line}) was not found.`);
    checkRuntime(code, needsCompletion(findings));
    const gapId = questionId('gap', handler.file, handler.name);
    if (needsCompletion(findings))
      return planWithStoredCalls(code, findings, gapId, (trial) => completeHandPatch(trial, fn, findings));
    guardAbsentWrites(code, fn, findings);
    checkMessages(code, findings);
    if (findings.length > 1 && context.aggregate.id !== null)
      refuse('several-publishes', `'${handler.name}' publishes several events, and '--aggregate-id' gives one id.`);
    return planWithStoredCalls(code, findings, gapId, (trial) =>
      planOutboxEvents(trial, fn, findings, (found) => (kind = found)),
    );
  });
  return { codemod: CODEMODS[kind].id, result };
}

export function checkRuntime(code: Code, isByHand: boolean): void {
  const { workspace, service, advise } = code.context;
  // MikroORM 7 can be registered, but not joined.
  const needsNoJoin = isByHand || !canJoin(workspace, service);
  if (code.isJoined || (needsNoJoin && hasDatabase(workspace, service))) return;
  const cause = `'${service.name}' has not registered its database.`;
  if (!hasTableCode(workspace, service, 'outbox')) refuse('no-outbox', advise('outbox', cause));
  const isDoneByUpdate = service.form === 'explicit' && !isExported(workspace, service, 'registerDatabase');
  refuse('no-outbox', isDoneByUpdate ? advise('update', cause) : `${cause} ${adviseRegistration(workspace, service)}.`);
}
