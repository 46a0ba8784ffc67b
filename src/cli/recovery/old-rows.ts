import type { ServiceConfig } from '../../core/config.js';
import { ToolError } from '../../core/errors.js';
import type { Backlog } from '../../ops/cut-over.js';
import { findOwnTypes } from '../../plan/own-types.js';
import { recoveryCommand } from '../../plan/recovery.js';
import { count } from '../../report/figures.js';
import type { CommandContext } from '../context.js';
import { databaseTarget, withOperations } from '../database.js';
import type { RecoveryOptions } from '../options.js';

/** What recovery will do with the rows that are pending now. */
export interface OldRows {
  /** Their send was not confirmed. */
  readonly send: number;
  /** They are noted as sent. */
  readonly close: number;
  /** They have no note, or recovery cannot send their type. */
  readonly leave: number;
}

/** Returns null if no database answers, unless `--db` names it. */
export async function countOldRows(
  context: CommandContext,
  options: RecoveryOptions,
  service: ServiceConfig,
  unrecoveredTypes: readonly string[],
): Promise<OldRows | null> {
  const own = findOwnTypes(context.workspace, service);
  const recovered = own?.filter((type) => !unrecoveredTypes.includes(type));
  try {
    const target = databaseTarget(context, { ...options, service: service.name });
    return await withOperations(context, target, async (database) => {
      const read = async (types: readonly string[] | undefined): Promise<Backlog> =>
        types?.length === 0 ? { sent: 0, missed: 0, unnoted: 0 } : (await database.outbox(types)).readBacklog();
      const all = await read(own);
      const { sent, missed } = recovered?.length === own?.length ? all : await read(recovered);
      return { send: missed, close: sent, leave: Math.max(0, all.sent + all.missed + all.unnoted - sent - missed) };
    });
  } catch (error) {
    if (options.db !== undefined || !(error instanceof ToolError)) throw error;
    if (error.code !== 'no-database-url') context.out.note(error.message);
    return null;
  }
}

export function describeOldRows(rows: OldRows | null, service: string): string {
  if (rows === null)
    return `Once deployed, recovery sends every old row whose send was not confirmed. Outside a backlog, one that is older than 24 hours waits for 'ops retry'. Without a database, outboxify cannot tell how many there are: run '${recoveryCommand(service)} --db <url>' for each environment.`;
  return `Of the rows that are pending in this database, recovery would send ${count(rows.send, 'old event')} (not confirmed), mark ${rows.close} as sent (already published) and leave ${rows.leave} pending (outcome unknown, or not recoverable). Outside a backlog, one that is older than 24 hours waits for 'ops retry'.`;
}
