// Keeps the client of the newest publish to each destination, for routes whose client no code can name at start-up.
import { processWide } from '../../common/process-wide.js';
import type { OpenClient } from './recover-with.js';

interface Entry {
  readonly client: unknown;
  readonly open: OpenClient;
}

/** By message type, and then by destination, the least recently used first. */
const newest = processWide('newestClients', new Map<string, Map<string, Entry>>());

/** A destination may contain an id. */
const maxDestinations = 1_000;

export function keepNewestClient(type: string, destination: string, client: unknown): void {
  const entries = newest.get(type) ?? new Map<string, Entry>();
  const known = entries.get(destination);
  newest.set(type, entries);
  entries.delete(destination);
  entries.set(
    destination,
    known !== undefined && known.client === client ? known : { client, open: (send) => send(client) },
  );
  if (entries.size > maxDestinations) entries.delete(String(entries.keys().next().value));
}

export function hasNewestClient(type: string): boolean {
  return newest.has(type);
}

export function findNewestClient(type: string, destination: string): readonly OpenClient[] {
  const entry = newest.get(type)?.get(destination);
  return entry === undefined ? [] : [entry.open];
}
