import type { ServiceConfig } from '../core/config.js';
import { oncePerObject } from '../core/memo.js';
import { joinPath } from './paths.js';
import type { Workspace } from './workspace.js';

type Folder = Pick<ServiceConfig, 'outbox'>;

const poolsOf = oncePerObject((workspace: Workspace) => {
  const pools = new Map<string, string>();
  for (const file of workspace.files().filter((each) => /\/pool-registry\.[jt]s$/.test(each))) {
    const name = /\bpoolName =\s+['"](.*)['"]/.exec(workspace.read(file) ?? '')?.[1];
    if (name !== undefined) pools.set(joinPath(file, '..').replace(/\/runtime$/, ''), name);
  }
  return pools;
});

/** Returns the name of the pool that a generated folder shares with others: the root of the package that makes it. */
export function sharedPoolOf(workspace: Workspace, { outbox }: Folder): string | null {
  return poolsOf(workspace).get(outbox) ?? null;
}

/** For a workspace that stands for the project after its set-up. */
export function assumeSharedPool(workspace: Workspace, { outbox }: Folder, name: string): void {
  poolsOf(workspace).set(outbox, name);
}

/** Returns the generated folders whose scopes and captures work together with those of this one. */
export function outboxesOnSamePool(workspace: Workspace, folder: Folder): readonly string[] {
  const own = sharedPoolOf(workspace, folder);
  return own === null ? [] : [...poolsOf(workspace)].flatMap(([outbox, name]) => (name === own ? outbox : []));
}
