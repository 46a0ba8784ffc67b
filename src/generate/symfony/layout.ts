// The templates are written for the flat layout of earlier releases. A class is named here by its path in that layout,
// such as `Relay/Relay.php`.
import type { ServiceConfig } from '../../core/config.js';
import { joinPath } from '../../workspace/paths.js';
import type { Workspace } from '../../workspace/workspace.js';

export type Placed = Pick<ServiceConfig, 'root' | 'outbox' | 'runtime'>;

/** What is the same in both layouts: the team's classes, those that handlers import, and those that rows or messages name. */
const OUTSIDE_RUNTIME =
  /^(?:Routes|Events|OutboxSettings|OutboxInterface|InboxInterface|BeforeCommit|ClientCall|EventIdStamp)\b/;

export function isRuntimeClass(name: string): boolean {
  return !OUTSIDE_RUNTIME.test(name);
}

/** Returns a class's path relative to the outbox folder. */
export function placedName({ runtime }: Placed, name: string): string {
  return runtime !== undefined && isRuntimeClass(name) ? `Runtime/${name}` : name;
}

export function classFile(service: Placed, name: string): string {
  return joinPath(service.outbox, placedName(service, name));
}

export function readClass(workspace: Pick<Workspace, 'read'>, service: Placed, name: string): string | null {
  return workspace.read(classFile(service, name));
}

/** Returns the file that defines `SKIPPED_TRANSPORTS`. */
export function skippedTransportsFile(service: Placed): string {
  return classFile(service, service.runtime === undefined ? 'Messenger/EventIdSubscriber.php' : 'OutboxSettings.php');
}
