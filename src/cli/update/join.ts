import { platformOf } from '../../adapters/orms.js';
import { type PoolCall } from '../../core/scope-names.js';
import type { ServiceConfig } from '../../core/config.js';
import type { Reason } from '../../core/outcome.js';
import { formatNewChanges, formatNewFiles } from '../../editing/format.js';
import { joinCommand, canJoin, canRegister } from '../../outbox-code/node/join.js';
import { libraryOutboxes } from '../../workspace/library-outboxes.js';
import type { CommandContext } from '../context.js';
import { chain, withChanges } from '../../workspace/changes.js';
import { prepareJoin, removeEnlistCalls, toRegisterByHand } from '../../set-up/join/prepare-join.js';
import type { UpdatePlan } from '../../set-up/update/plan.js';
import { recordFiles } from '../../set-up/update/record.js';
import { planEntry } from '../../outbox-code/node/entry.js';
import { joinPath } from '../../workspace/paths.js';
import { isExported } from '../../workspace/entry.js';
import { hasDatabase } from '../../workspace/joins.js';
import { analyserOf } from '../analyse.js';

const WHAT_CHANGES = {
  registerDatabase:
    "The service now passes its pool to 'registerDatabase', which hooks no query. New patches in the explicit form need that.",
  joinPool:
    "Every query below a scope now takes part in its transaction, also those of hooks and libraries. A scope that sends no statement for 5 s commits early: give it 'idleMs' if it waits for a slow call.",
};

/** A service that was set up for the explicit form of an earlier release has not told the runtime its database. */
export async function withRegistration(
  context: CommandContext,
  given: ServiceConfig,
  plan: UpdatePlan,
): Promise<UpdatePlan> {
  const service = { ...given, ...plan.generated.stack };
  const workspace = withChanges(context.workspace, plan.changes);
  const isWanted =
    service.form === 'explicit' &&
    canRegister(service) &&
    isExported(workspace, service, 'capture') &&
    !hasDatabase(workspace, service) &&
    plan.reasons.every(({ code }) => code !== 'conflict');
  return isWanted ? addPoolCall(context, service, plan, 'registerDatabase') : plan;
}

/** Adds to an update: the service's pool is joined, and `enlist` is taken out. */
export async function withJoin(context: CommandContext, given: ServiceConfig, plan: UpdatePlan): Promise<UpdatePlan> {
  const service = { ...given, ...plan.generated.stack };
  const workspace = withChanges(context.workspace, plan.changes);
  const stop = (why: string): UpdatePlan => ({ ...plan, reasons: [...plan.reasons, notJoined(service, why)] });
  if (platformOf(service) === 'symfony' || libraryOutboxes(workspace).includes(service.outbox)) return plan;
  if (!canJoin(workspace, service)) return stop("'joinPool' is not written for its ORM and database.");
  if (plan.reasons.some(({ code }) => code === 'conflict')) return stop('Resolve the conflicts, and run this again.');
  return addPoolCall(context, service, plan, 'joinPool');
}

async function addPoolCall(
  context: CommandContext,
  service: ServiceConfig,
  plan: UpdatePlan,
  call: PoolCall,
): Promise<UpdatePlan> {
  const workspace = withChanges(context.workspace, plan.changes);
  const { tables } = plan.generated;
  const {
    changes,
    code,
    exported,
    obstacle,
    notes = [],
  } = await prepareJoin(analyserOf(context), { ...context, workspace }, service, tables, call);
  const missing = code.filter(({ file }) => workspace.read(file) === null);
  const added = await formatNewChanges(
    workspace,
    missing.map(({ file, content }) => ({ file, before: null, after: content })),
  );
  const { files } = recordFiles(workspace, service, { files: await formatNewFiles(workspace, missing), tables });
  const called = [...added, ...changes];
  const joined = chain(called, planEntry(withChanges(workspace, called), service, [exported]));
  const removals =
    obstacle === null && call === 'joinPool'
      ? await removeEnlistCalls({ ...context, workspace: withChanges(workspace, joined) }, service)
      : [];
  const done = changes.length + removals.length > 0 ? [{ code: 'pool-joined', message: WHAT_CHANGES[call] }] : [];
  const byHand = call === 'joinPool' ? toJoinByHand : toRegisterByHand;
  return {
    changes: chain(chain(plan.changes, joined), removals),
    generated: {
      ...plan.generated,
      files: new Map(
        [...files]
          .filter(([name]) => missing.some(({ file }) => file === joinPath(service.outbox, name)))
          .concat([...plan.generated.files]),
      ),
    },
    reasons: [...plan.reasons, ...notes, ...(obstacle === null ? done : [byHand(service, obstacle)])],
  };
}

function toJoinByHand(service: ServiceConfig, obstacle: string): Reason {
  const why = obstacle.replace(/^./, (first) => first.toUpperCase());
  return notJoined(
    service,
    `${why}. Pass the pool of the outbox's database to 'joinPool' of '${service.outbox}' where it is made, and run '${joinCommand(service)}' again.`,
  );
}

function notJoined({ name }: ServiceConfig, why: string): Reason {
  return { code: 'pool-not-joined', message: `The pool of '${name}' is not joined. ${why}` };
}
