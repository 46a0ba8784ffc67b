import path from 'node:path';
import type { ServiceConfig, TablesConfig } from '../../core/config.js';
import type { NewFile } from '../../core/outcome.js';
import type { AppModule } from './app-module.js';
import { withBrokerVariables, type BrokerVariables } from './broker-variables.js';
import { whitelistName, withRouteFiles, type RouteFile } from './captured-routes.js';
import type { CodeStyle } from './code-style.js';
import { readTemplate } from '../common/files.js';
import { inLanguage, withFileNames } from './javascript/convert.js';
import { TEAM_FILES } from '../../workspace/layout.js';
import { inLayout, withoutExtension } from './layout.js';
import type { RelayLeader } from '../common/leaders.js';
import { onlyPublishers, type RelayTransport } from './publishers.js';
import { renderParts, type RelayPart } from './relay-parts.js';
import { openDatabaseTemplate, relayDriver } from './variants.js';
import { adapt, importsOf, placeTemplate } from './place.js';
import { dataLayerOf } from '../../workspace/typeorm-mongodb.js';

/** A relay runs in a Nest application with its database and clients, with its clients alone, or by itself. */
type RelayHost = 'nest' | 'nest-clients' | 'standalone';

/** What the relay's files need to know besides the service. */
export interface RelayPlan {
  readonly style: CodeStyle;
  /** Transports that the routes use; at least one. */
  readonly transports: readonly RelayTransport[];
  /** Servers by which relays can agree on who leads. */
  readonly leaders?: readonly RelayLeader[];
  readonly parts?: readonly RelayPart[];
  readonly isOrdered?: boolean;
  readonly skipsCutOver?: boolean;
  readonly repeatsOnRequest?: boolean;
  /** The application's root module: its file, relative to the project root, and the exported class. Null: the relay opens the database by itself. */
  readonly appModule: AppModule | null;
  readonly variables?: BrokerVariables;
  /** The files in `routes/`. */
  readonly routeFiles?: readonly RouteFile[];
}

/** Only TypeORM's connection can be taken from a Nest application; for any other ORM the relay opens its own. */
export function relayFrame(service: Pick<ServiceConfig, 'orm' | 'database'>, appModule: AppModule | null): RelayHost {
  if (appModule === null) return 'standalone';
  return dataLayerOf(service) === 'typeorm' ? 'nest' : 'nest-clients';
}

/** Returns the relay's entry and the team's files in `relay/` that it imports. */
export function renderRelayFiles(service: ServiceConfig, tables: TablesConfig, plan: RelayPlan): NewFile[] {
  const { style, appModule, parts = [] } = plan;
  const hasModule = relayFrame(service, appModule) === 'nest' && parts.includes('module');
  const files: NewFile[] = [];
  // The loop also visits the names that it adds.
  const targets = new Set(['relay/main.ts', ...(hasModule ? ['relay/relay.module.ts'] : [])]);
  for (const target of targets) {
    const placed = placeRelayFile({ service, tables }, plan, target);
    const file = relayDriver(service) === null ? placed : withOwnDatabase(placed);
    for (const name of importsOf(target, file.content))
      if (name.startsWith('relay/') && TEAM_FILES.test(withoutExtension(name))) targets.add(name);
    files.push(target === 'relay/main.ts' && appModule !== null ? withAppModule(file, appModule, style) : file);
  }
  files.sort((a, b) => (a.file < b.file ? -1 : 1));
  return inLayout(service, inLanguage(files, style), style);
}

function placeRelayFile(
  { service, tables }: { readonly service: ServiceConfig; readonly tables: TablesConfig },
  plan: RelayPlan,
  target: string,
): NewFile {
  const { style, leaders = [], parts = [], routeFiles = [] } = plan;
  const template = templateOf(service, plan, target);
  const { file, content } = placeTemplate({ service, tables, style }, { template, target });
  switch (target) {
    case 'relay/publishers.ts':
      return { file, content: withBrokerVariables(onlyPublishers(content, plan.transports), plan.variables ?? {}) };
    case `${whitelistName}.ts`:
      return {
        file,
        content: adapt(withRouteFiles(withFileNames(readTemplate(template), style), service, routeFiles), style),
      };
    case 'relay/parts.ts':
      return {
        file,
        content: adapt(renderParts(service, { ...plan, parts, leaders }), style),
      };
    default:
      return { file, content };
  }
}

function templateOf(service: ServiceConfig, { appModule, style }: RelayPlan, target: string): string {
  if (target === 'relay/main.ts') return `outbox/relay/entry.${relayFrame(service, appModule)}.ts`;
  return target === 'relay/open-database.ts' ? openDatabaseTemplate(service, style.mysqlDriver) : `outbox/${target}`;
}

/** A relay that goes through the driver has the package's `relay/database`, and not the `database` of the ORM. */
function withOwnDatabase({ file, content }: NewFile): NewFile {
  return { file, content: content.replace(/(from ['"])\.\.\/database/g, '$1./database') };
}

function withAppModule({ file, content }: NewFile, appModule: AppModule, style: CodeStyle): NewFile {
  const relative = path.posix.relative(path.posix.dirname(file), appModule.file.replace(/\.ts$/, ''));
  const specifier = `${relative.startsWith('.') ? relative : `./${relative}`}${style.importExtension}`;
  const filled = content
    .replace(/(['"])\.\.\/\.\.\/app\.module(?:\.[jt]s)?\1/, (_, quote: string) => `${quote}${specifier}${quote}`)
    .replaceAll(/\bAppModule\b/g, () => appModule.name);
  return { file, content: filled };
}
