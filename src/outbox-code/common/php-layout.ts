// A class is named by its path in the bundle's sources or in the outbox folder, such as `Relay/Relay.php`.
import type { ServiceConfig } from '../../core/config.js';
import { joinPath } from '../../workspace/paths.js';
import type { Workspace } from '../../workspace/workspace.js';
import { bundleFolder } from '../../workspace/bundle.js';
import { readBundleOptions } from './bundle-config.js';
import { hasPackageFile, readPackageFile } from '../../workspace/package.js';

export type Placed = Pick<ServiceConfig, 'root' | 'outbox'>;

/** The team's classes, and those that rows or messages name. */
const IN_APPLICATION = /^(?:Routes|Events|BeforeCommit|ClientCall|EventIdStamp)\b/;

const OF_OUTBOX = /^(?:Outbox\.php|Relay\/)/;

/** Says what shows that a service has no outbox, as a sentence without its full stop. */
export const MISSING_OUTBOX = "No outbox.yaml sets the bundle's 'outbox_table'";

export function isInBundle(name: string): boolean {
  return !IN_APPLICATION.test(name);
}

export function classFile({ root, outbox }: Placed, name: string): string {
  return isInBundle(name) ? joinPath(root, bundleFolder, 'src', name) : joinPath(outbox, name);
}

/** Returns null if the service lacks the class. The bundle need not be installed, so its classes are read from outboxify. */
export function readClass(workspace: Pick<Workspace, 'read' | 'files'>, service: Placed, name: string): string | null {
  if (!isInBundle(name)) return workspace.read(classFile(service, name));
  const option = name === 'Inbox.php' ? 'inbox_table' : OF_OUTBOX.test(name) ? 'outbox_table' : 'stamp_class';
  const source = `packages/runtime-php/src/${name}`;
  const isOn = Object.entries(readBundleOptions(workspace, service)).some(
    ([key, value]) => key === option && value !== null,
  );
  return isOn && hasPackageFile(source) ? readPackageFile(source) : null;
}
