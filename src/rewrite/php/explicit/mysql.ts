/** What the explicit form cannot keep on MySQL and MariaDB. */
import { composerVersion } from '../../../workspace/composer.js';
import { refuse } from '../../engine/refusal.js';
import { describe } from '../reading/source/nodes.js';
import type { PhpCode } from '../reading/trace/code.js';
import { isWrite, mayPrecede, type TraceStep } from '../reading/trace/steps.js';
import type { ScopePlan } from '../rules/plan-state.js';
import { canHoldCommits } from '../rules/implementations.js';
import type { Dispatch } from './dispatches.js';

export const MYSQL_RISK =
  "On MySQL, a read that the flush makes before it writes, as of a lazy association, now fixes what the transaction sees. With MariaDB's snapshot isolation, a concurrent change of the row then fails the write.";

/** A scope opens no transaction around a flush, so it is the default there. */
export function guardMysqlTransaction({ code, verdict }: ScopePlan, steps: readonly TraceStep[]): void {
  if (!code.isOnMysql) return;
  const nested = steps.flatMap(({ transactions }) => transactions)[0];
  if (nested !== undefined)
    refuse('transaction-shape', `On MySQL, a deadlock would become another error if ${describe(nested)} were nested.`);
  if (code.context.form !== 'explicit' && canHoldCommits(code.context)) refuse('transaction-shape', MYSQL_RISK);
  verdict.notes.add(`${MYSQL_RISK} A scope does not have that risk.`);
}

export function guardInsertId({ code, steps }: ScopePlan, { publish }: Pick<Dispatch, 'publish'>): void {
  const reader = findInsertIdReader(
    code,
    steps.filter((step) => mayPrecede(step, publish)),
  );
  if (reader !== undefined)
    refuse('transaction-shape', `'${reader}' reads 'lastInsertId()', which the insert of the message would reset.`);
}

/**
 * Returns a file that may read the id which these steps leave. Each statement resets the id of the last insert. A flush
 * ends with one of its own, so only a bare insert leaves it.
 */
export function findInsertIdReader(code: PhpCode, steps: readonly TraceStep[]): string | undefined {
  if (!code.isOnMysql || steps.findLast(isWrite)?.kind !== 'statement') return undefined;
  return code.project.sourcesMentioning('lastInsertId').find(({ path }) => !code.isGenerated(path))?.path;
}

/**
 * Whether a deadlock in a nested transaction leaves the connection broken. The savepoint is gone with the whole
 * transaction, and DBAL never leaves its level. The bundle mends that for a flush.
 */
export function breaksAfterDeadlock({ isOnMysql, context, settings }: PhpCode): boolean {
  const { workspace, service } = context;
  const [major = Infinity] = composerVersion(workspace, service.root, 'doctrine/dbal') ?? [];
  const isSet = (file: string): boolean => /use_?savepoints\W+true/i.test(workspace.read(file) ?? '');
  return isOnMysql && (major >= 4 || settings.files.some(isSet));
}
