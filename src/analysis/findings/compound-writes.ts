// One call of an ORM can send several writes. Without a transaction, a scope of one write holds only the last of them.
import type { Write } from '../../core/finding.js';
import { SEVERAL_WRITES } from '../../core/protection.js';
import type { Workspace } from '../../workspace/workspace.js';
import type { InterpreterState } from '../interpreter/state.js';
import { writingHooks, type Hook } from '../models/orm/hooks.js';
import { implicitTransactionOperations } from '../models/orm/implicit-transactions.js';

export function isCompoundWrite(state: InterpreterState, workspace: Pick<Workspace, 'read'>, write: Write): boolean {
  if (write.order === 'after' || write.transaction !== null) return false;
  const { file, start, end } = write.span;
  const call = workspace.read(file)?.slice(start, end) ?? '';
  const pattern = SEVERAL_WRITES[write.orm === 'objection' ? 'knex' : write.orm];
  return (
    pattern?.test(call) === true || writingHooks(state).some((hook) => firesOutsideTransaction(state, write, hook))
  );
}

function firesOutsideTransaction(state: InterpreterState, write: Write, { matcher, entities }: Hook): boolean {
  if (matcher.orm !== write.orm) return false;
  if (matcher.firedBy?.includes(write.operation) === false) return false;
  if (implicitTransactionOperations(state, matcher).includes(write.operation)) return false;
  return entities.length === 0 || entities.includes(write.target ?? '');
}
