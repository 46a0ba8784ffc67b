import { UsageError } from '../../core/errors.js';
import { publishers, relayTransports, serves, type RelayTransport } from '../../templates/publishers.js';
import type { RouteEntry } from '../../templates/routes.js';

/** What tells how a relay reaches its brokers. */
interface Signs {
  readonly routes: readonly RouteEntry[];
  /** As `--transport` names them: publishers, their clients, or transports of routes. */
  readonly asked: readonly string[];
  /** The publishers that the relay has. */
  readonly present: readonly RelayTransport[];
  /** What the service depends on. */
  readonly packages: ReadonlySet<string>;
}

/** The publishers for the routes that are there, those that are asked for, and those that the relay has; Nest's where nothing tells. */
export function chooseTransports({ routes, asked, present, packages }: Signs): readonly RelayTransport[] {
  const isInstalled = (transport: RelayTransport): boolean =>
    publishers[transport].packages.some((name) => packages.has(name));
  const chosen = new Set([...present, ...asked.map((name) => toTransport(name, isInstalled))]);
  for (const { transport } of routes) {
    const able = relayTransports.filter((name) => serves(name, transport));
    const best = able.find((name) => chosen.has(name)) ?? able.find(isInstalled) ?? able[0];
    if (best !== undefined) chosen.add(best);
  }
  return chosen.size === 0 ? ['nest'] : relayTransports.filter((name) => chosen.has(name));
}

function toTransport(name: string, isInstalled: (transport: RelayTransport) => boolean): RelayTransport {
  const able = relayTransports.filter(
    (transport) => [transport, ...publishers[transport].packages].includes(name) || serves(transport, name),
  );
  const found = able.find((transport) => transport === name) ?? able.find(isInstalled) ?? able[0];
  if (found !== undefined) return found;
  throw new UsageError(`'${name}' is no transport of the relay.`, {
    code: 'unknown-transport',
    hint: `There are ${relayTransports.join(', ')}. Another one is a class of your own in 'relay/publishers.ts'.`,
  });
}
