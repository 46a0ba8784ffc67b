// The registry of the broker clients that the service lends to recovery.

/**
 * The `send` function that an `OpenClient` receives. Call it with your client. It resolves when recovery has finished
 * with the client, and never rejects.
 */
export type UseClient = (client: unknown) => Promise<void>;

/**
 * The callback of `recoverWith`. It gets or connects a client, awaits `send(client)`, and then closes anything that it
 * has opened.
 */
export type OpenClient = (send: UseClient) => unknown;

/** One for the process: each service in it may have its own instance of this file. */
const clientsKey = Symbol.for('outboxify.clients.v1');
const shared = globalThis as unknown as { [clientsKey]?: Map<string, OpenClient[]> };
const clients = (shared[clientsKey] ??= new Map<string, OpenClient[]>());

/** A class may be constructed for each request. The first and the last entries are kept. */
const maxEntries = 100;

/**
 * Tells recovery how to reach a broker's client. `name` is the one that routes give to `recoverRoute`. A process sends a
 * route's rows only after this call. A route with `takesNewestClient` uses the client of the last such publish until then,
 * so after a restart its rows wait for one. That is wrong for clients that differ by tenant.
 */
export function recoverWith(name: string, open: OpenClient): void {
  const entries = clients.get(name) ?? [];
  clients.set(name, entries);
  if (entries.push(open) > maxEntries) entries.splice(maxEntries / 2, 1);
}

/** Returns the entries of a name, the newest first. */
export function findClients(name: string): readonly OpenClient[] {
  return [...(clients.get(name) ?? [])].reverse();
}

/** Guesses from its source whether `open` creates a client. If `send` is its only call, it passes an existing one. */
export function makesClient(open: OpenClient): boolean {
  return (String(open).match(/[\w$)\]]\(/g) ?? []).length !== 1;
}
