import { oncePerText } from '../core/memo.js';
import path from 'node:path';
import { ts } from '../core/typescript.js';
import type { ServiceConfig, TablesConfig } from '../core/config.js';
import type { NewFile } from '../core/outcome.js';
import { tableName } from '../schema/identifiers.js';
import { withOwnColumns } from '../schema/tables.js';
import type { AppModule } from './app-module.js';
import { withBrokerVariables, type BrokerVariables } from './broker-variables.js';
import { whitelistName, withRouteFiles, type RouteFile } from './captured-routes.js';
import { forLibraries, type CodeStyle } from './code-style.js';
import { withDeliveryClaim } from './delivery.js';
import { unitName } from './deployment.js';
import { downlevel, importDriverTypes, importGlobals } from './downlevel.js';
import { readTemplate, withDatabaseVariable, withImports } from './files.js';
import { inLanguage, withFileNames } from './javascript/convert.js';
import { leaders, onlyLeaders, type RelayLeader } from './leaders.js';
import { withTypedNulls } from './loose-nulls.js';
import { forNode14 } from './node-14.js';
import { withoutParameterProperties } from './parameter-properties.js';
import { onlyPublishers, publisherFiles, settingsIn, type RelayTransport } from './publishers.js';
import { onlyRouteTypes } from './route-types.js';
import { withTraceContext } from './trace-context.js';
import { hasScopeFor, relayDriver, variantOf } from './variants.js';
import { forOldTypeorm } from './old-typeorm.js';

/** Where a shipped template file goes, relative to the outbox directory of the service. */
export interface TemplateFile {
  /** Relative to `templates/`. */
  readonly template: string;
  readonly target: string;
}

/** What a template is filled in from. */
interface Surroundings {
  readonly service: ServiceConfig;
  readonly tables: TablesConfig;
  readonly style: CodeStyle;
  /** Whether the relay's claim may select the column `delivery`. */
  readonly hasDelivery?: boolean;
}

/** What store and inbox stand on: the ORM's handle of a transaction, and the statements of the database. */
const sharedFiles = ['types.ts', 'database.ts', 'rows.ts'] as const;

const outboxFiles = [...sharedFiles, 'integration-event.ts', 'store.ts', 'routes.ts'] as const;
const scopeFiles = ['scope.ts', 'enlist.ts', 'capture.ts', 'delivery-column.ts'] as const;
/** What a rewrite adds for `withInbox`, and an outbox has, too. */
const inboxScopeFiles = [
  'aggregate-id.ts',
  'capture.ts',
  'conflicts.ts',
  'delivery.ts',
  'driver-types.ts',
  'driver.ts',
  'enlist.ts',
  'integration-event.ts',
  'legacy-send.ts',
  'note-rows.ts',
  'run.ts',
  'scope-metrics.ts',
  'scope-reports.ts',
  'scope-transaction.ts',
  'scope.ts',
  'send-notes.ts',
] as const;
const inboxFiles = [...sharedFiles, 'inbox.ts', 'inbox-metrics.ts'] as const;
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

/** The code of the publishing side: events, store, routes, and `withOutbox` for a table with the column `delivery`. */
export function renderOutboxFiles(
  service: ServiceConfig,
  tables: TablesConfig,
  style: CodeStyle,
  { hasDelivery = true }: { readonly hasDelivery?: boolean } = {},
): NewFile[] {
  const names = [...outboxFiles, ...(hasDelivery && hasScopeFor(service) ? scopeFiles : [])];
  const files = placeWithImports({ service, tables, style }, names).map(({ file, content }) => ({
    file,
    content: file.endsWith('/routes.ts') ? renderRoutes(style, []) : content,
  }));
  return inLanguage(files, style);
}

/** Places templates, named as in the outbox folder, and all that they import. The result is TypeScript. */
export function placeWithImports(surroundings: Surroundings, names: readonly string[]): NewFile[] {
  const files: NewFile[] = [];
  // The loop also visits the names that it adds.
  const targets = new Set(names);
  for (const target of targets) {
    const placed = placeTemplate(surroundings, {
      template: `outbox/${variantOf(target, surroundings.service)}`,
      target,
    });
    files.push(placed);
    for (const name of importsOf(target, placed.content)) targets.add(name);
  }
  return files;
}

/** Returns the generated files that a file imports; all paths are relative to the outbox folder. */
export function importsOf(target: string, content: string): readonly string[] {
  return [...content.matchAll(/^(?:import|export|\}) .*?from ['"](\.{1,2}\/[^'"]+?)(?:\.[jt]s)?['"]/gm)].map(
    ([, specifier = '']) => path.posix.join(path.posix.dirname(target), `${specifier}.ts`),
  );
}

/** `routes.ts` as it begins: no route yet, and the types of those that go by these transports. */
export function renderRoutes(style: CodeStyle, transports: readonly string[]): string {
  const text = adapt(readTemplate('outbox/routes.ts'), style);
  return transports.length === 0 ? withoutRouteTypes(text) : onlyRouteTypes(text, transports);
}

const withoutRouteTypes = oncePerText((text) => onlyRouteTypes(text, []));

/** The same as a file of the service, in its language. */
export function renderRoutesFile(service: ServiceConfig, style: CodeStyle, transports: readonly string[]): NewFile[] {
  return inLanguage(
    [{ file: path.posix.join(service.outbox, 'routes.ts'), content: renderRoutes(style, transports) }],
    style,
  );
}

/** Whether a file belongs to outbox and inbox alike: the second finds that of the first, as the project has formatted it. */
export function isShared(file: string): boolean {
  return [...sharedFiles, ...inboxScopeFiles, 'trace-context.ts'].some(
    (name) => path.posix.basename(file).replace(/\.js$/, '.ts') === name,
  );
}

/** The code of the subscribing side: the inbox guard. */
export function renderInboxFiles(service: ServiceConfig, tables: TablesConfig, style: CodeStyle): NewFile[] {
  return inLanguage(placeWithImports({ service, tables, style }, inboxFiles), style);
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
  return inLanguage(complete, style);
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

/** One shipped TypeScript file, filled in for a service. Every replaced text is in the template as it stands, so it compiles there, too. */
export function placeTemplate(
  { service, tables, style, hasDelivery }: Surroundings,
  { template, target }: TemplateFile,
): NewFile {
  const shipped = readTemplate(forLibraries(template, style));
  // A variant names the one that it is for; in the service there is one only.
  const text = withTraceContext(
    hasDelivery === true ? withDeliveryClaim(shipped, template) : shipped,
    template,
    tables,
  ).replaceAll(/'(\.{1,2}\/(?:(?:open-)?database|rows|driver))\.[\w-]+\.js'/g, "'$1.js'");
  return {
    file: path.posix.join(service.outbox, target),
    content: adapt(withDatabaseVariable(fillTables(withFileNames(text, style), tables), service), style),
  };
}

/** Table names are validated and quoted, and hold no single quote: they fit into a single-quoted TypeScript string. */
function fillTables(text: string, tables: TablesConfig): string {
  const names = (['outbox', 'inbox'] as const).map((role) => [role, tableName(tables, role)] as const);
  const isOutbox = /'["`]outbox["`]'/.test(text);
  // MongoDB's names have no quotes of their own.
  const collections = text.replaceAll(
    /^(const (outbox|inbox) = )'\2';$/gm,
    (_, head: string, role: 'outbox' | 'inbox') => `${head}'${tables[role]}';`,
  );
  const named = names.reduce(
    (filled, [role, name]) =>
      filled
        .replaceAll(`'"${role}"'`, () => `'${name}'`)
        .replaceAll(`'\`${role}\`'`, () => `'${name.replaceAll('"', '`')}'`),
    collections,
  );
  // The inbox keeps its column names, whatever the outbox calls its own.
  const rename = (line: string): string => (line.includes('INTO ${inbox}') ? line : withOwnColumns(line, tables));
  return isOutbox ? named.split('\n').map(rename).join('\n') : named;
}

/** Takes over import extension and quotes of the code around. Code with `.ts` imports gets only syntax that Node can strip. */
export function adapt(text: string, style: CodeStyle): string {
  const worded = style.hasOldTypeorm === true ? forOldTypeorm(text) : text;
  const imports = worded.replaceAll(/(from '\.{1,2}\/[^'\n]+)\.js'/g, `$1${style.importExtension}'`);
  const annotated = style.widensNulls === true ? withTypedNulls(imports) : imports;
  const typed = style.hasMongoose6 === true ? importDriverTypes(annotated) : annotated;
  const declared = style.hasOldNodeTypes === true ? importGlobals(typed) : typed;
  const complete = style.hasNode14Types === true ? forNode14(declared) : declared;
  const lowered = style.typescript === undefined ? complete : downlevel(complete, style.typescript);
  const code = style.importExtension === '.ts' ? withoutParameterProperties(lowered) : lowered;
  return style.quotes === 'single' ? code : withDoubleQuotes(code);
}

/** Single-quoted strings become double-quoted, except where that would need an escape (what Prettier does, too). */
const withDoubleQuotes = oncePerText((text: string): string => {
  const source = ts.createSourceFile('template.ts', text, ts.ScriptTarget.Latest, true, ts.ScriptKind.TS);
  const starts: { readonly start: number; readonly end: number }[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isStringLiteral(node) && text[node.getStart(source)] === "'")
      starts.push({ start: node.getStart(source), end: node.getEnd() });
    ts.forEachChild(node, visit);
  };
  visit(source);
  let result = text;
  for (const { start, end } of starts.reverse()) {
    const inner = result.slice(start + 1, end - 1);
    if (!inner.includes('"')) result = `${result.slice(0, start)}"${inner.replaceAll("\\'", "'")}"${result.slice(end)}`;
  }
  return result;
});
