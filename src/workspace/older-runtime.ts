// Tells from a service's record which runtime it has. Commands work only with that of their own version.
import path from 'node:path';
import type { ServiceConfig } from '../core/config.js';
import { bundleFolder } from './bundle.js';
import { hasGeneratedCode, peekRecord } from './generated.js';
import { libraryOutboxes } from './library-outboxes.js';
import { version } from './package.js';
import { joinPath } from './paths.js';
import { packageName } from './runtime-package.js';
import type { Workspace } from './workspace.js';

export type OtherRuntime =
  /** The package or the bundle, of another version. */
  | { readonly kind: 'older' }
  | { readonly kind: 'newer'; readonly version: string }
  /** Source code in a folder of the project, which several services may share. */
  | { readonly kind: 'copy'; readonly folder: string }
  /** Source code among the team's own files. */
  | { readonly kind: 'flat' };

/** Returns null for a service that has the runtime of this version, or no generated code. */
export function findOtherRuntime(workspace: Workspace, service: Pick<ServiceConfig, 'outbox'>): OtherRuntime | null {
  const { schemaVersion, version: written, orm, runtime, runtimeImport } = peekRecord(workspace, service);
  if (!hasGeneratedCode(workspace, service) || written === version()) return null;
  if (typeof written === 'string')
    return written.localeCompare(version(), 'en', { numeric: true }) > 0
      ? { kind: 'newer', version: written }
      : { kind: 'older' };
  if (schemaVersion === 1 && !libraryOutboxes(workspace).includes(service.outbox)) return { kind: 'flat' };
  const usual = orm === 'doctrine' ? 'Runtime' : 'runtime';
  const folder = joinPath(service.outbox, typeof runtime === 'string' ? runtime : usual);
  const isDependency = runtimeImport === packageName || path.posix.basename(folder) === bundleFolder;
  return schemaVersion === 2 && !isDependency ? { kind: 'copy', folder } : { kind: 'older' };
}
