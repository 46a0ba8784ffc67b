import { hasPoolCall } from '../../core/scope-names.js';
import { choosePoolCall, isFirstSetUp, joinCommand } from '../../outbox-code/node/join.js';
import { chain, withChanges } from '../../workspace/changes.js';
import { prepareJoin, toRegisterByHand } from '../join/prepare-join.js';
import type { MigrationPlan, MigrationRequest } from './plan.js';
import { hasDatabase } from '../../workspace/joins.js';
import { isRuntimeFile } from '../../workspace/layout.js';
import type { Analyser } from '../project.js';

/** The first set-up of a service registers or joins its pool. So does a later one, once the owner has named that. */
export async function withJoin(
  analyser: Analyser,
  { workspace, config, service: given, role, isManual }: MigrationRequest,
  plan: MigrationPlan,
): Promise<MigrationPlan> {
  const service = { ...given, database: plan.database };
  const hasCapture = role === 'inbox' || plan.code.some(({ file }) => /\/capture\.[jt]s$/.test(file));
  const isFirst = isFirstSetUp(workspace, service);
  const isNamed = service.pool !== undefined && !hasDatabase(workspace, service);
  if (!(isFirst ? hasCapture && plan.code.length > 0 : isNamed) || plan.refusals.length > 0) return plan;
  const call = choosePoolCall(workspace, service);
  if (call === null) return plan;
  const generated = new Set(plan.code.map(({ file }) => file));
  const edited = plan.changes.filter(({ file }) => !generated.has(file));
  const context = { workspace: withChanges(workspace, edited), config };
  const {
    changes,
    code,
    obstacle,
    place,
    notes = [],
    isUnsupported,
  } = await prepareJoin(analyser, context, service, config.tables, call);
  if (isUnsupported === true)
    return isManual === true || service.form === 'explicit'
      ? plan
      : { ...plan, refusals: [{ code: 'several-data-sources', message: obstacle ?? '' }] };
  if (isNamed && obstacle !== null) {
    const message = `The pool of '${service.name}' cannot be registered: ${obstacle}. Correct that with '--pool'.`;
    return { ...plan, refusals: [{ code: 'pool-not-joined', message }] };
  }
  const more = code.filter(({ file }) => !generated.has(file));
  const taken = more.find(({ file }) => workspace.read(file) !== null && !isRuntimeFile(service, file));
  const isByHand = obstacle !== null && call === 'registerDatabase' && taken === undefined;
  if (!isByHand && (obstacle !== null || taken !== undefined)) {
    const why = obstacle ?? `'${taken?.file ?? ''}' exists`;
    const message = `The pool of '${service.name}' cannot share the outbox's transaction yet: ${why}. Until it does, there is no recovery, more handlers are refused, and rewrites wrap each query in 'enlist'. Before the first rewrite, run '${joinCommand(service)}', and add the call that it names.`;
    return { ...plan, followUps: [...plan.followUps, { code: 'pool-not-joined', message }] };
  }
  const added = more
    .filter(({ file }) => workspace.read(file) === null)
    .map(({ file, content }) => ({ file, before: null, after: content }));
  return {
    ...plan,
    changes: chain([...plan.changes, ...added], changes),
    code: [...plan.code, ...more],
    joinedIn: changes
      .filter(({ before, after }) => before !== null && hasPoolCall(after ?? '', '%'))
      .map(({ file }) => file),
    followUps: [...plan.followUps, ...notes, ...(isByHand ? [toRegisterByHand(service, obstacle, place)] : [])],
  };
}
