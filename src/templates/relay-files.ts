import path from 'node:path';
import type { ServiceConfig, TablesConfig } from '../core/config.js';
import type { NewFile } from '../core/outcome.js';
import type { AppModule } from './app-module.js';
import { withBrokerVariables, type BrokerVariables } from './broker-variables.js';
import { whitelistName, withRouteFiles, type RouteFile } from './captured-routes.js';
import { type CodeStyle } from './code-style.js';
import { unitName } from './deployment.js';
import { readTemplate, withImports } from './files.js';
import { inLanguage } from './javascript/convert.js';
import { inLayout } from './layout.js';
import { leaders, onlyLeaders, type RelayLeader } from './leaders.js';
import { onlyPublishers, publisherFiles, settingsIn, type RelayTransport } from './publishers.js';
import { relayDriver, variantOf } from './variants.js';
import { adapt, placeTemplate, placeWithImports } from './place.js';

const relayFiles = [
  'back-pressure.ts',
  'batch.ts',
  'breaker.ts',
  'claimed-row.ts',
  'destinations.ts',
  'fault.ts',
  'frontier.ts',
  'in-order.ts',
  'leader.ts',
  'listen.ts',
  'log.ts',
  'metrics.ts',
  'monitoring.ts',
  'options.ts',
  'process.ts',
  'publisher.ts',
  'relay.ts',
  'rows.ts',
  'turns.ts',
] as const;
/** Around them: the relay in an application of Nest, with its database and its clients or with its clients alone, or by itself. */
const frames = {
  nest: [
    ['create-relay.ts', 'create-relay.ts'],
    ['find-database.ts', 'find-database.ts'],
    ['main.ts', 'main.ts'],
    ['nest-providers.ts', 'nest-providers.ts'],
    ['relay.module.ts', 'relay.module.ts'],
    ['wake-on-commit.ts', 'wake-on-commit.ts'],
  ],
  'nest-clients': [
    ['open-database.ts', 'open-database.ts'],
    ['nest-providers.ts', 'nest-providers.ts'],
    ['main.nest-clients.ts', 'main.ts'],
  ],
  standalone: [
    ['open-database.ts', 'open-database.ts'],
    ['main.standalone.ts', 'main.ts'],
  ],
} as const;

/** What the relay's files need to know besides the service. */
export interface RelayPlan {
  readonly style: CodeStyle;
  /** Transports that the routes use; at least one. */
  readonly transports: readonly RelayTransport[];
  /** Servers by which relays can agree on who leads. */
  readonly leaders?: readonly RelayLeader[];
  /** The application's root module: its file, relative to the project root, and the exported class. Null: the relay opens the database by itself. */
  readonly appModule: AppModule | null;
  /** Whether the table has the column `delivery`; missing: it may not. */
  readonly hasDelivery?: boolean;
  readonly variables?: BrokerVariables;
  /** The files in `routes/`. */
  readonly routeFiles?: readonly RouteFile[];
}

/** Only TypeORM's connection can be taken from a Nest application; for any other ORM the relay opens its own. */
export function relayFrame({ orm }: Pick<ServiceConfig, 'orm'>, appModule: AppModule | null): keyof typeof frames {
  if (appModule === null) return 'standalone';
  return orm === 'typeorm' ? 'nest' : 'nest-clients';
}

/** The relay, in the `relay` directory of the outbox. */
export function renderRelayFiles(service: ServiceConfig, tables: TablesConfig, plan: RelayPlan): NewFile[] {
  const { style, transports, leaders: led = [], hasDelivery = false, routeFiles = [] } = plan;
  const frame = relayFrame(service, plan.appModule);
  const driver = frame !== 'nest' ? relayDriver(service) : null;
  const stack = driver === null ? service : { ...service, orm: driver };
  const place = (name: string, target = name): NewFile =>
    placeTemplate(
      { service, tables, style, hasDelivery },
      { template: `outbox/relay/${variantOf(name, stack)}`, target: `relay/${target}` },
    );
  const template = place('publishers.ts');
  const createPublishers = {
    ...template,
    content: withBrokerVariables(onlyPublishers(template.content, transports), plan.variables ?? {}),
  };
  const hasSettings = frame !== 'nest' || settingsIn(createPublishers.content).length > 0;
  const shared = new Set<string>(relayFiles);
  const files = [
    ...[...relayFiles, ...(tables.traceparent === true ? ['traced-route.ts'] : [])].map((name) => place(name)),
    ...frames[frame].map(([name, target]) => place(name, target)),
    ...withImports([...publisherFiles(transports), ...led.map((name) => leaders[name].file)], shared).map((name) =>
      place(name),
    ),
    createPublishers,
    // An outbox without the code of withOutbox does not have this file yet.
    ...placeWithImports({ service, tables, style }, ['delivery.ts']),
    {
      file: path.posix.join(service.outbox, `${whitelistName}.ts`),
      content: adapt(withRouteFiles(readTemplate(`outbox/${whitelistName}.ts`), service, routeFiles), style),
    },
    ...(hasSettings ? [place('setting.ts')] : []),
    ...(driver === null
      ? []
      : [
          placeTemplate(
            { service, tables, style },
            { template: `outbox/${variantOf('database.ts', stack)}`, target: 'relay/database.ts' },
          ),
        ]),
  ];
  const { appModule } = plan;
  const placed = (driver === null ? files : files.map(withOwnDatabase)).map((file) =>
    file.file.endsWith('/relay/leader.ts') ? withLeaders(file, led, service) : file,
  );
  const complete = placed
    .map((file) =>
      file.file.endsWith('/relay/main.ts') && appModule !== null ? withAppModule(file, appModule, style) : file,
    )
    .sort((a, b) => (a.file < b.file ? -1 : 1));
  return inLayout(service, inLanguage(complete, style));
}

function withLeaders({ file, content }: NewFile, chosen: readonly RelayLeader[], { name }: ServiceConfig): NewFile {
  return { file, content: onlyLeaders(content, chosen).replaceAll('example-service', unitName(name)) };
}

/** The file, for a relay that has a `database.ts` beside it, and not that of store and inbox. */
function withOwnDatabase({ file, content }: NewFile): NewFile {
  const types = file.endsWith('/relay/database.ts') ? content.replace(/(from ['"])\.\/types/g, '$1../types') : content;
  return { file, content: types.replace(/(from ['"])\.\.\/database/g, '$1./database') };
}

function withAppModule({ file, content }: NewFile, appModule: AppModule, style: CodeStyle): NewFile {
  const relative = path.posix.relative(path.posix.dirname(file), appModule.file.replace(/\.ts$/, ''));
  const specifier = `${relative.startsWith('.') ? relative : `./${relative}`}${style.importExtension}`;
  const filled = content
    .replace(/(['"])\.\.\/\.\.\/app\.module(?:\.[jt]s)?\1/, (_, quote: string) => `${quote}${specifier}${quote}`)
    .replaceAll(/\bAppModule\b/g, () => appModule.name);
  return { file, content: filled };
}
