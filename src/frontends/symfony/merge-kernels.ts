import type { ReportProblem } from './config-value.js';
import type {
  KernelRouting,
  MessengerSettings,
  MessengerTransport,
  SymfonySettings,
} from '../../ir/symfony-settings.js';

export type KernelSettings = Omit<SymfonySettings, 'root' | 'problems' | 'ambiguousAliases' | 'routings'> &
  Pick<KernelRouting, 'folder'>;

/** The kinds of transport, the one that promises least first. */
const CAUTION: readonly MessengerTransport['kind'][] = ['broker', 'unknown', 'doctrine', 'sync'];

/** Combines kernels that share their code. Where they differ, the result is the one that calls less code safe. */
export function mergeKernels(
  kernels: readonly KernelSettings[],
  report: ReportProblem,
): Omit<SymfonySettings, 'root' | 'problems'> {
  const aliases = mapValues(gather(kernels.map((kernel) => kernel.aliases)), unique);
  // A kernel that does not configure Messenger has no say in it.
  const configured = kernels.filter(({ messenger }) => isConfigured(messenger));
  const using = configured.length > 0 ? configured : kernels;
  return {
    files: unique(kernels.flatMap(({ files }) => files)),
    messenger: mergeMessenger(using, report),
    routings: using.map(({ folder, messenger: { routing, transports } }) => ({ folder, routing, transports })),
    mail: {
      // A library sends at once only if it does so in every kernel.
      buses: new Map(
        [...firstOf(kernels.map(({ mail }) => mail.buses))].filter(
          ([library, bus]) => bus !== false || kernels.every(({ mail }) => mail.buses.get(library) === false),
        ),
      ),
      channels: unique(kernels.flatMap(({ mail }) => mail.channels)),
    },
    services: firstOf(kernels.map(({ services }) => services)),
    aliases: firstOf(kernels.map((kernel) => kernel.aliases)),
    ambiguousAliases: new Map([...aliases].filter(([, targets]) => targets.length > 1)),
    bindings: firstOf(kernels.map(({ bindings }) => bindings)),
    instanceTags: mapValues(gather(kernels.map(({ instanceTags }) => instanceTags)), (tags) => unique(tags.flat())),
    resourceTags: unique(kernels.flatMap(({ resourceTags }) => resourceTags)),
    connections: unique(kernels.flatMap(({ connections }) => connections)),
    entityManagers: unique(kernels.flatMap(({ entityManagers }) => entityManagers)),
  };
}

function mergeMessenger(kernels: readonly KernelSettings[], report: ReportProblem): MessengerSettings {
  const all = kernels.map(({ messenger }) => messenger);
  const buses = firstOf(all.map((each) => each.buses));
  for (const { messenger, files } of kernels) {
    const hasTransaction = (list?: readonly string[]): boolean => list?.includes('doctrine_transaction') === true;
    const [bus] =
      [...messenger.buses].find(([name, list]) => hasTransaction(list) !== hasTransaction(buses.get(name))) ?? [];
    const file = files.findLast((each) => each.includes('messenger')) ?? files.at(-1) ?? '';
    if (bus !== undefined)
      report({ file, line: 1 }, `the bus '${bus}' has 'doctrine_transaction' in only some of the kernels`);
  }
  const byCaution = (a: MessengerTransport, b: MessengerTransport): MessengerTransport =>
    CAUTION.indexOf(b.kind) < CAUTION.indexOf(a.kind) ? b : a;
  return {
    defaultBus: all[0]?.defaultBus ?? '',
    buses,
    transactionManagers: firstOf(all.map((each) => each.transactionManagers)),
    transports: mapValues(gather(all.map((each) => each.transports)), (transports) => transports.reduce(byCaution)),
    routing: mapValues(gather(all.map((each) => each.routing)), (senders) => unique(senders.flat())),
  };
}

function isConfigured({ transports, buses }: MessengerSettings): boolean {
  return transports.size > 0 || buses.size > 1 || [...buses.values()].some((middleware) => middleware.length > 0);
}

function gather<T>(maps: readonly ReadonlyMap<string, T>[]): ReadonlyMap<string, readonly T[]> {
  const gathered = new Map<string, T[]>();
  for (const [key, value] of maps.flatMap((map) => [...map])) gathered.set(key, [...(gathered.get(key) ?? []), value]);
  return gathered;
}

function firstOf<T>(maps: readonly ReadonlyMap<string, T>[]): ReadonlyMap<string, T> {
  return mapValues(gather(maps), (values) => values.reduce((first) => first));
}

function mapValues<T, U>(map: ReadonlyMap<string, T>, change: (value: T) => U): ReadonlyMap<string, U> {
  return new Map([...map].map(([key, value]) => [key, change(value)]));
}

function unique<T>(values: readonly T[]): readonly T[] {
  return [...new Map(values.map((value) => [JSON.stringify(value), value])).values()];
}
