import { fromPackage } from './service-scope.js';

/** Records each direct publish of a client on its event's row. In a process without an outbox it returns the client. */
export function noteSend<Client>(client: Client): Client {
  const forward = fromPackage<typeof noteSend>('noteSend');
  return forward === undefined ? client : forward(client);
}
