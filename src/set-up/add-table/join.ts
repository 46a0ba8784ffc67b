import { hasPoolCall } from '../../core/scope-names.js';
import { isSource } from '../../editing/project.js';
import { choosePoolCall, isFirstSetUp, joinCommand } from '../../outbox-code/node/join.js';
import { chain, withChanges } from '../../workspace/changes.js';
import { prepareJoin, toRegisterByHand } from '../join/prepare-join.js';
import type { MigrationPlan, MigrationRequest } from './plan.js';
import { hasDatabase } from '../../workspace/joins.js';
import type { Analyser } from '../project.js';

/** The first set-up of a service registers or joins its pool. So does a later one, once the owner has named that. */
export async function withJoin(
  analyser: Analyser,
  { workspace, config, service: given, isManual }: MigrationRequest,
  plan: MigrationPlan,
): Promise<MigrationPlan> {
  const service = { ...given, database: plan.database };
  const isFirst = isFirstSetUp(workspace, service);
  const isNamed = service.pool !== undefined && !hasDatabase(workspace, service);
  if (!(isFirst ? plan.code.length > 0 : isNamed) || plan.refusals.length > 0) return plan;
  const call = choosePoolCall(workspace, service);
  if (call === null) return plan;
  const generated = new Set(plan.code.map(({ file }) => file));
  const edited = plan.changes.filter(({ file }) => !generated.has(file));
  const context = { workspace: withChanges(workspace, edited), config };
  // A migration's own files do not bear on the pool, and the analysis of the project without them may be at hand.
  const editsCode = edited.some(({ file, before }) => before !== null && isSource(file));
  const analyse: Analyser['analyse'] = async (project) =>
    editsCode ? analyser.analyse(project) : { ...(await analyser.analyse({ workspace, config })) };
  const {
    changes,
    code,
    exported,
    obstacle,
    place,
    notes = [],
    isUnsupported,
  } = await prepareJoin({ ...analyser, analyse }, context, service, config.tables, call);
  if (isUnsupported === true)
    return isManual === true || service.form === 'explicit'
      ? plan
      : { ...plan, refusals: [{ code: 'several-data-sources', message: obstacle ?? '' }] };
  if (isNamed && obstacle !== null) {
    const message = `The pool of '${service.name}' cannot be registered: ${obstacle}. Correct that with '--pool'.`;
    return { ...plan, refusals: [{ code: 'pool-not-joined', message }] };
  }
  const more = code.filter(({ file }) => !generated.has(file));
  const isByHand = obstacle !== null && call === 'registerDatabase';
  if (obstacle !== null && !isByHand) {
    const message = `The pool of '${service.name}' cannot share the outbox's transaction yet: ${obstacle}. Until it does, there is no recovery, more handlers are refused, and rewrites wrap each query in 'enlist'. Before the first rewrite, run '${joinCommand(service)}', and add the call that it names.`;
    return { ...plan, followUps: [...plan.followUps, { code: 'pool-not-joined', message }] };
  }
  const added = more
    .filter(({ file }) => workspace.read(file) === null)
    .map(({ file, content }) => ({ file, before: null, after: content }));
  return {
    ...plan,
    changes: chain([...plan.changes, ...added], changes),
    code: [...plan.code, ...more],
    poolExport: exported,
    joinedIn: changes
      .filter(({ before, after }) => before !== null && hasPoolCall(after ?? '', '%'))
      .map(({ file }) => file),
    followUps: [...plan.followUps, ...notes, ...(isByHand ? [toRegisterByHand(service, obstacle, place)] : [])],
  };
}
