import type { ServiceConfig } from '../../core/config.js';
import type { Workspace } from '../../workspace/workspace.js';
import { readRouteFiles } from '../code/captured-routes.js';
import { readCodeFile } from '../code/language.js';
import { isRecovered, readRecovery, type Recovery } from '../code/recovery.js';
import { findParts } from '../code/relay-parts.js';
import { readRoutes } from '../code/routes.js';
import { needsSymfonyCutOver, readSymfonyRecoveryMode } from '../symfony/recovery.js';

/** The recovery of a service in either language. `needsCutOver` also covers rows that recovery leaves pending. */
export interface ServiceRecovery extends Recovery {
  /** The types that only a relay process can send. */
  readonly unrecoveredTypes: readonly string[];
}

/** Returns null for a service without recovery. */
export function readServiceRecovery(workspace: Workspace, service: ServiceConfig): ServiceRecovery | null {
  if (service.orm === 'doctrine') {
    const mode = readSymfonyRecoveryMode(workspace, service);
    if (mode === 'none') return null;
    const needsCutOver = needsSymfonyCutOver(workspace, service);
    return { relay: mode === 'relay' ? 'inside' : 'none', needsCutOver, unrecoveredTypes: [] };
  }
  const recovery = readRecovery(workspace, service);
  if (recovery === null) return null;
  const unrecoveredTypes = [
    ...(readRoutes(readCodeFile(workspace, service, 'routes') ?? '') ?? []).map(({ type }) => type),
    ...readRouteFiles(workspace, service)
      .filter(({ file }) => !isRecovered(workspace.read(file) ?? ''))
      .map(({ type, name }) => type ?? name),
  ];
  // Once a relay runs, a route that is added later has no backlog.
  const hasBacklog =
    recovery.relay === 'process'
      ? findParts((name) => readCodeFile(workspace, service, name)).skipsCutOver !== true
      : recovery.relay === 'none' && unrecoveredTypes.length > 0;
  return { relay: recovery.relay, needsCutOver: recovery.needsCutOver || hasBacklog, unrecoveredTypes };
}
