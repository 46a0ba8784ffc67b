import { type PoolCall } from '../../core/scope-names.js';
import type { Analysis } from '../../analysis/analysis.js';
import type { Config, ServiceConfig } from '../../core/config.js';
import type { NewFile, Reason } from '../../core/outcome.js';
import { toPoolExport } from '../../outbox-code/node/join.js';
import { contextFor } from '../../rewrite/engine/context.js';
import { guarded } from '../../rewrite/engine/refusal.js';
import { Verdict } from '../../rewrite/engine/verdict.js';
import { toChanges } from '../../rewrite/engine/verification.js';
import { Code } from '../../rewrite/typescript/reading/code/code.js';
import { describe, fileOf } from '../../rewrite/typescript/reading/code/steps.js';
import { ScopeEdits } from '../../rewrite/typescript/writing/edits/scope-edits.js';
import { suggestPool } from '../../rewrite/typescript/reading/pools/handle-choice.js';
import { choosePool, findUnjoinedReplicas } from '../../rewrite/typescript/reading/pools/pool-choice.js';
import { findOtherKindOf } from '../../rewrite/typescript/reading/pools/pool-kinds.js';
import { findTenantDatabases } from '../../rewrite/typescript/reading/pools/tenant-pools.js';
import { isRuntimeFile } from '../../workspace/layout.js';
import { canImportOutbox } from '../../workspace/libraries.js';
import { isInFolder } from '../../workspace/paths.js';
import type { Change } from '../../workspace/sink.js';
import type { Workspace } from '../../workspace/workspace.js';
import { addCall, callsGetter, toPoolText } from './add-call.js';
import { withoutCovered } from './covered-modules.js';
import { findSharing, findSitesOfRunner } from './sharing.js';
import { findHandleSites, findSites, type Site } from './sites.js';
import { findTestSites } from './test-sites.js';

interface Project {
  readonly workspace: Workspace;
  readonly config: Config;
  readonly analysis: Analysis;
}

/** What joins the pool of a service. */
export interface JoinPlan {
  /** Of the project's own code. */
  readonly changes: readonly Change[];
  /** Generated files for the library that makes the pool. */
  readonly libraryFiles: () => readonly NewFile[];
  /** The name of the pool, if other packages use it too. */
  readonly sharedPool: string | null;
  /** The function that gets the pool. One that another package has passed to `joinPool` stays joined. */
  readonly call: PoolCall;
  /** The call gets a name that holds the pool, and does not wrap the place that makes it. */
  readonly isByName: boolean;
  readonly notes: readonly Reason[];
}

/** Returns the edits that join or register a service's pool, or why there are none. */
export function planJoin(project: Project, service: ServiceConfig, wanted: PoolCall = 'joinPool'): JoinPlan | string {
  if (service.orm === null) return 'its ORM has no pool that joinPool supports';
  const code = new Code({ ...contextFor(project, service.outbox, {}), service });
  const sites = chooseSites(code);
  if (typeof sites === 'string') return sites;
  const sharing = findSharing(code, sites);
  if (typeof sharing === 'string') return sharing;
  const call = sharing.isJoined ? 'joinPool' : wanted;
  const getter = sites.find(callsGetter);
  if (getter !== undefined && (call === 'joinPool' || sharing.pool !== null))
    return `the pool of ${describe(getter.node)} may not exist at once`;
  const needed = withoutCovered(code, sharing.open);
  const verdict = new Verdict({});
  const edits = new ScopeEdits(code, verdict);
  const result = guarded(() => {
    const replicas = findUnjoinedReplicas(code, null).map((node): Site => ({ kind: 'value', node }));
    for (const site of [...needed, ...replicas]) {
      const isOwn = canImportOutbox(project.workspace, service, fileOf(site.node));
      addCall(edits.set, site, call);
      edits.need(site.node, call, toPoolExport(call, isOwn && sharing.pool !== null).stem);
    }
    return { kind: 'edits', edits: edits.finish(), followUps: [] };
  });
  const [reason] = result.kind === 'skip' ? [result.reason] : verdict.reasons;
  if (result.kind !== 'edits' || reason !== undefined) return reason?.message.replace(/\.$/, '') ?? '';
  const isInNest = sharing.pool === null && sites.some(({ kind }) => kind === 'module');
  return {
    changes: [...toChanges(project.workspace, result.edits), ...(isInNest ? joinTests(code, sites, call) : [])],
    libraryFiles: () =>
      sharing.pool === null
        ? []
        : edits.supportFiles().filter(({ file }) => !isInFolder(file, service.outbox) && !isRuntimeFile(service, file)),
    sharedPool: sharing.pool,
    call,
    isByName: sites.some((site) => 'path' in site),
    notes: notesOn(code, needed, sharing.pool, call),
  };
}

/** The owner's word comes first, then the place that makes the pool, and then the name under which the code gets it. */
function chooseSites(code: Code): readonly Site[] | string {
  if (code.context.service.pool !== undefined) return findHandleSites(code);
  const own = findSites(code);
  const made = own.length === 0 ? findSitesOfRunner(code) : own;
  if (typeof made !== 'string') return made;
  const held = findHandleSites(code);
  return held.length === 0 || (typeof held === 'string' && own.length > 0) ? made : held;
}

/** A test that cannot be edited stays as it is, and does not keep the service from being joined. */
function joinTests(code: Code, joined: readonly Site[], call: PoolCall): readonly Change[] {
  const needed = withoutCovered(code, findTestSites(code), joined);
  return [...Map.groupBy(needed, ({ node }) => fileOf(node)).values()].flatMap((sites) => {
    const verdict = new Verdict({});
    const edits = new ScopeEdits(code, verdict);
    const result = guarded(() => {
      for (const site of sites) {
        addCall(edits.set, site, call);
        edits.need(site.node, call, toPoolExport(call, false).stem);
      }
      return { kind: 'edits', edits: edits.finish(), followUps: [] };
    });
    return result.kind === 'edits' && verdict.reasons.length === 0
      ? toChanges(code.context.workspace, result.edits)
      : [];
  });
}

/** Returns the object that a service's queries go through, as a value for `--pool`, or null. */
export function findPoolPlace(project: Project, service: ServiceConfig): string | null {
  return suggestPool(new Code({ ...contextFor(project, service.outbox, {}), service }));
}

/** Returns why a service cannot have the outbox as it is configured, or null. */
export function findUnsupported(project: Project, service: ServiceConfig): string | null {
  const code = new Code({ ...contextFor(project, service.outbox, {}), service });
  return findTenantDatabases(code, null) ?? findWrongKind(code);
}

function findWrongKind(code: Code): string | null {
  const { name, database } = code.context.service;
  const [pool] = choosePool(code).chosen;
  const kind = pool === undefined ? null : findOtherKindOf(code, pool.maker);
  if (pool === undefined || kind === null) return null;
  return `'${name}' writes to ${kind}, through ${describe(pool.at)}, and its outbox would be for ${database ?? ''}. Run this again with '--database ${kind}', and check 'migrations' of the service in outboxify.json.`;
}

function notesOn(code: Code, joined: readonly Site[], sharedPool: string | null, call: PoolCall): readonly Reason[] {
  const { name, root, pool } = code.context.service;
  const {
    chosen: [first],
    others,
  } = choosePool(code);
  const module = joined.find(({ kind }) => kind === 'module');
  const notes: Reason[] = [];
  const [held] = joined.flatMap((site) => ('path' in site ? site : []));
  if (held !== undefined && pool === undefined)
    notes.push({
      code: 'pool-chosen',
      message: `'${name}' does not show where its pool is made, so '${toPoolText(held)}' of '${fileOf(held.node)}' is passed to '${call}'. Run the migration on that database, or move '${call}' to the right one.`,
    });
  else if (held === undefined && first !== undefined && others.length > 0)
    notes.push({
      code: 'pool-chosen',
      message: `The source of '${name}' has several connections, and ${module === undefined ? describe(first.at) : `the default connection of '${fileOf(module.node)}'`} is passed to '${call}'. Run the migration on its database, or move '${call}' to the right pool.`,
    });
  if (sharedPool !== null && sharedPool !== root)
    notes.push({
      code: 'pool-shared',
      message: `'${name}' gets its pool from '${sharedPool}'. Rebuild that package. Services on one database share its tables.`,
    });
  return notes;
}
