/**
 * A project that was set up before 0.13.0 has an `EventIdStamp` that travels with its messages, so each consumer needs
 * that class. The project keeps it, since the inboxes of those releases read no other id.
 */
import type { ServiceConfig } from '../../core/config.js';
import type { Workspace } from '../../workspace/workspace.js';
import { outboxNamespace } from '../common/php-application.js';
import { readClass, type Placed } from '../common/php-layout.js';

export function hasSendableStamp(workspace: Workspace, service: Placed): boolean {
  const text = readClass(workspace, service, 'EventIdStamp.php');
  return text !== null && !/\bimplements\s[^{]*\bNonSendableStampInterface\b/.test(text);
}

/** Turns today's template into that class. */
export function toSendableStamp(template: string): string {
  const about =
    'Identifies an event for the inbox. Every application that consumes it needs this class, under this name.';
  return template
    .replaceAll('NonSendableStampInterface', 'StampInterface')
    .replace(/^\/\*\*[^]*?\*\//m, `/** ${about} */`);
}

/** Returns the class in which a message's id travels. */
export function nameIdStamp(workspace: Workspace, service: ServiceConfig): string {
  return hasSendableStamp(workspace, service)
    ? `${outboxNamespace(workspace, service) ?? ''}\\EventIdStamp`
    : 'Symfony\\Component\\Messenger\\Stamp\\BusNameStamp';
}

/** Says what to do before the code that stamps every message is deployed. */
export function describeStampRisk(workspace: Workspace, service: ServiceConfig): string {
  const stamp = nameIdStamp(workspace, service);
  return `Every message that goes to a transport now carries the stamp '${stamp}'. A worker that cannot load that class rejects the message, which is then lost. Deploy the class to every worker, also those of other applications, before this code; or list their transports in 'outboxify.skipped_transports' until a handler that sends to them goes to dual-publish.`;
}
