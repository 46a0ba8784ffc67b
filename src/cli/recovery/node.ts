import type { ServiceConfig } from '../../core/config.js';
import { invocation, shellWord } from '../../core/invocation.js';
import type { NewFile, Reason } from '../../core/outcome.js';
import { formatChanges, formatNewChanges, formatNewFiles } from '../../editing/format.js';
import { supports } from '../../outbox-code/api-level.js';
import { hasScope, upgradeCommand } from '../../outbox-code/node/delivery.js';
import { hasOutboxCheck } from '../../outbox-code/node/checks.js';
import { planEntry } from '../../outbox-code/node/entry.js';
import { codeFile } from '../../outbox-code/common/language.js';
import { recoveryExports, renderRecoveryFiles, withCutOverNeeded } from '../../outbox-code/node/recovery.js';
import { olderCode } from '../../set-up/relay/older-code.js';
import { contextFor } from '../../rewrite/engine/context.js';
import { toChanges } from '../../rewrite/engine/verification.js';
import { recoverEarlierScopes } from '../../rewrite/typescript/earlier-scopes.js';
import { chain, withChanges } from '../../workspace/changes.js';
import { readGenerated, tablesOf } from '../../workspace/generated.js';
import { hasDatabase } from '../../workspace/joins.js';
import type { Change } from '../../workspace/sink.js';
import { analyseProject } from '../analyse.js';
import type { CommandContext } from '../context.js';
import { layoutOf } from '../../outbox-code/older-layouts/layouts.js';
import { adviseRegistration, isHookless, joinCommand } from '../../outbox-code/node/join.js';

/** The changes that add recovery to a service. */
export interface RecoveryPlan {
  readonly changes: readonly Change[];
  /** The generated files, as the record is to have them. */
  readonly files: readonly NewFile[];
  readonly notes: readonly string[];
  readonly refusals: readonly Reason[];
}

export function refusedPlan(refusals: readonly Reason[]): RecoveryPlan {
  return { changes: [], files: [], notes: [], refusals };
}

export async function planNodeRecovery(context: CommandContext, service: ServiceConfig): Promise<RecoveryPlan> {
  const obstacles = await findObstacles(context, service);
  if (obstacles.length > 0) return refusedPlan(obstacles);
  const { workspace, config } = context;
  const tables = tablesOf(config, readGenerated(workspace, service));
  const settings = codeFile(workspace, service, 'recovery');
  if (workspace.read(settings) !== null)
    return refusedPlan([
      { code: 'file-exists', message: `'${settings}' exists, and does not start recovery. Move it away.` },
    ]);
  const hasCheck = hasOutboxCheck(readGenerated(workspace, service)?.files.keys());
  const missing = renderRecoveryFiles(workspace, service, tables, hasCheck).filter(
    ({ file }) => workspace.read(file) === null,
  );
  // The record has the template without `needsCutOver`, so that `update` keeps it.
  const added = await formatNewChanges(
    workspace,
    missing.map(({ file, content }) => ({
      file,
      before: null,
      after: file === settings ? withCutOverNeeded(content) : content,
    })),
  );
  const started = chain(added, planEntry(withChanges(workspace, added), service, recoveryExports));
  const staged = withChanges(workspace, started);
  const analysis = await analyseProject(context);
  const scopes = recoverEarlierScopes({
    ...contextFor({ workspace: staged, config, analysis }, settings, {}),
    service,
    tables,
  });
  const edited = await formatNewChanges(
    staged,
    await formatChanges(staged, toChanges(staged, scopes.edits, scopes.newFiles)),
  );
  return {
    changes: chain(started, edited),
    files: await formatNewFiles(workspace, missing),
    notes: scopes.notes,
    refusals: scopes.reasons,
  };
}

async function findObstacles(context: CommandContext, service: ServiceConfig): Promise<readonly Reason[]> {
  const { workspace } = context;
  const { name } = service;
  const update = `${invocation} update --service ${shellWord(name)}`;
  if (!layoutOf(service).allowsRecovery)
    return [
      {
        code: 'older-code',
        message: `Recovery needs the runtime of '${name}' in a folder of its own. Run '${update} --move-runtime --write' first.`,
      },
    ];
  const older = await olderCode(context, service);
  if (older.length > 0) return older;
  if (!supports(workspace, service, 'recovery'))
    return [
      {
        code: 'older-code',
        message: `The runtime of '${name}' is too old for recovery. If it is a package, install its new version; then run '${update} --write'.`,
      },
    ];
  if (!hasScope(workspace, service))
    return [
      {
        code: 'no-outbox',
        message: `Recovery sends the events of 'withOutbox', which '${name}' does not have. Run '${upgradeCommand(service)}' first.`,
      },
    ];
  return hasDatabase(workspace, service)
    ? []
    : [
        {
          code: 'pool-not-joined',
          message: isHookless(workspace, service)
            ? `Recovery needs the database of '${name}'. ${adviseRegistration(workspace, service)}.`
            : `Recovery reads the outbox through the joined pool, and '${name}' has none. Run '${joinCommand(service)}' first.`,
        },
      ];
}
