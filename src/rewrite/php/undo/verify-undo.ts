import { analyse } from '../../../analysis/analyse.js';
import type { Config } from '../../../core/config.js';
import type { Workspace } from '../../../workspace/workspace.js';
import type { UndoPlan } from '../../undo/plan-undo.js';
import type { UndoProof } from '../../undo/verify-undo.js';
import { changed, difference } from '../../verify.js';
import { checkSyntax, subscriberKeys } from '../verify.js';

/** Verifies a PHP undo in memory: it parses, and a scan shows the handler where it was and every other subscriber unchanged. */
export function provePhpUndo(workspace: Workspace, config: Config, { changes, record }: UndoPlan): UndoProof {
  const refused = (code: string, message: string): UndoProof => ({
    reasons: [{ code, message: `${message} Take it back by hand or with git. No file was changed.` }],
    typesChecked: false,
  });
  const { problem, isLinted } = checkSyntax(changes);
  if (problem !== null) return refused(problem.code, problem.message);
  const [before, after] = [analyse(workspace, config), analyse(changed(workspace, changes), config)];
  const isOwn = ({ file, name }: { readonly file: string; readonly name: string }): boolean =>
    file === record.file && name === record.name;
  const isInbox = record.stage === 'inbox';
  if (isInbox && after.result.subscribers.some((each) => isOwn(each) && each.inbox))
    return refused('scan-differs', `'${record.name}' would still be behind its inbox.`);
  if (
    record.stage === 'outbox-only' &&
    after.result.findings.some(({ handler, stage }) => isOwn(handler) && stage !== 'dual-publish')
  )
    return refused('scan-differs', `'${record.name}' would not be at 'dual-publish'.`);
  const other = difference(...subscriberKeys(before, after, (each) => isInbox && isOwn(each)));
  return other === null
    ? { reasons: [], typesChecked: isLinted }
    : refused('scan-differs', `Another subscriber would change: ${other}.`);
}
