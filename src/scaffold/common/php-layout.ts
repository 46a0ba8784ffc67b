// A class is named by its path without `Runtime/`, such as `Relay/Relay.php`.
import type { ServiceConfig } from '../../core/config.js';
import { joinPath } from '../../workspace/paths.js';
import type { Workspace } from '../../workspace/workspace.js';

export type Placed = Pick<ServiceConfig, 'root' | 'outbox' | 'runtime'>;

/** The team's classes, those that handlers import, and those that rows or messages name. */
const OUTSIDE_RUNTIME =
  /^(?:Routes|Events|(?:Outbox|Storage|Recovery)Settings|OutboxInterface|InboxInterface|BeforeCommit|ClientCall|EventIdStamp)\b/;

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
