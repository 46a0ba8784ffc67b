import { readSymfonySettings } from '../frontends/symfony/read-settings.js';
import type { MessengerSettings } from '../ir/symfony-settings.js';
import type { Workspace } from '../workspace/workspace.js';

export type MessengerRouting = Pick<MessengerSettings, 'routing' | 'transports'>;

/** Returns Messenger's routing and transports, with each serializer as its class where the configuration names one. */
export function readMessengerRouting(workspace: Workspace, root: string): MessengerRouting {
  const { messenger, services } = readSymfonySettings(workspace, root);
  const transports = [...messenger.transports].map(([name, transport]) => {
    const serializer = services.get(transport.serializer ?? '')?.className ?? transport.serializer;
    return [name, { ...transport, serializer }] as const;
  });
  return { routing: messenger.routing, transports: new Map(transports) };
}
