import path from 'node:path';
import { factsOf } from '../../adapters/orms.js';
import type { ServiceConfig } from '../../core/config.js';
import { ToolError, UsageError } from '../../core/errors.js';
import { withLineEndsOf } from '../../core/line-ends.js';
import type { Reason } from '../../core/outcome.js';
import { formatChanges, formatNewFiles } from '../../editing/format.js';
import { isSameCode, isUnedited } from '../../editing/same-code.js';
import { findAppModule, type AppModule } from '../../outbox-code/node/app-module.js';
import { findBrokerVariables } from '../../outbox-code/node/broker-variables.js';
import { isWhitelist, readRouteFiles } from '../../outbox-code/node/captured-routes.js';
import { codeStyleOf } from '../../outbox-code/node/code-style.js';
import { linesOfConnections } from '../../outbox-code/node/connections.js';
import { renderDeploymentFiles } from '../../outbox-code/node/deployment.js';
import { withFileNames } from '../../outbox-code/node/javascript/convert.js';
import { codeFile, extensionOf, outboxLanguage, readCodeFile } from '../../outbox-code/common/language.js';
import { chooseLeaders, leaders, type LeaderServer } from '../../outbox-code/common/leaders.js';
import { linesOfPublishers, withLines, withPublishers } from '../../outbox-code/node/own-publishers.js';
import { relayFrame, renderRelayFiles } from '../../outbox-code/node/relay-files.js';
import { publishers, publishersIn, settingsIn, type RelayTransport } from '../../outbox-code/node/publishers.js';
import { relayBuildStep } from '../../outbox-code/node/relay-entry.js';
import { findParts, relayParts, withRepeatOnRequest } from '../../outbox-code/node/relay-parts.js';
import { withChosenUnits, type UnitWishes } from '../../outbox-code/common/relay-units.js';
import { packageName } from '../../workspace/runtime-package.js';
import { relayDriver } from '../../outbox-code/node/variants.js';
import { renderMissingFiles } from '../../outbox-code/node/support-files.js';
import type { RouteEntry } from '../../outbox-code/node/routes.js';
import { readGenerated, tablesOf, type GeneratedCode } from '../../workspace/generated.js';
import { findManifests } from '../../workspace/manifests.js';
import { isInFolder } from '../../workspace/paths.js';
import { toLintedText } from '../../workspace/eslint.js';
import type { Change } from '../../workspace/sink.js';
import type { Project } from '../project.js';
import { recordFiles } from '../update/record.js';
import { describeOrder, findOrderedKinds } from './order.js';
import { assertParts, possibleParts } from './parts.js';
import { findProducerOptions } from './producer-options.js';
import { readServiceRecovery } from './service-recovery.js';
import { chooseTransports, findPeers } from './transports.js';
import { dataLayerOf } from '../../workspace/typeorm-mongodb.js';
import { findMissingClients } from './missing-clients.js';

/** What a relay is to be made for. */
export interface Wanted extends UnitWishes {
  readonly service: ServiceConfig;
  readonly routes: readonly RouteEntry[];
  /** Root module as the user names it. */
  readonly module: string | undefined;
  /** Clients of brokers as the user names them. */
  readonly transport: readonly string[] | undefined;
  /** Server by which relays can agree on who leads. */
  readonly leader: LeaderServer | undefined;
  readonly repeatsOnRequest?: boolean;
}

export interface Generated {
  /** Files of ours. What is there stays; it has to be as it was written, but for edits. */
  readonly files: readonly Change[];
  /** Files that are there to be edited, with what they lack. */
  readonly additions: readonly Change[];
  /** What has to be added by hand to a file that the user has arranged otherwise. */
  readonly byHand: readonly Reason[];
  /** What the user has to do for its brokers. */
  readonly steps: readonly string[];
  readonly warnings: readonly Reason[];
  readonly needsCutOver: boolean;
  /** The record of what the service was given, with these files. */
  readonly generated: GeneratedCode;
}

/** The relay's files for the publishers that it needs. */
export async function generateRelay(
  context: Project,
  { service: given, routes, module, transport = [], leader, repeatsOnRequest = false, ...wishes }: Wanted,
): Promise<Generated> {
  const { workspace, config } = context;
  const known = readGenerated(workspace, given);
  const service = { ...given, ...known?.stack };
  const tables = tablesOf(config, known);
  const publishersFile = codeFile(workspace, service, 'relay/publishers');
  const own = workspace.read(publishersFile);
  const packages = new Set(
    findManifests(workspace)
      .filter(({ root }) => isInFolder(service.root, root))
      .flatMap(({ dependencies }) => [...dependencies]),
  );
  const transports = chooseTransports({
    routes,
    asked: transport,
    present: own === null ? [] : publishersIn(own),
    packages,
    hasNest:
      module !== undefined ||
      packages.has('@nestjs/core') ||
      packages.has('@nestjs/common') ||
      packages.has('@nestjs/microservices') ||
      findAppModule(workspace, service) !== null,
  });
  const style = codeStyleOf(workspace, service);
  const present = findParts(
    (name) => readCodeFile(workspace, service, name) ?? known?.files.get(name + extensionOf(style.language)),
  );
  const leading = chooseLeaders(present.leaders, leader, packages);
  const orderedKinds = findOrderedKinds(workspace, service, routes);
  const isOrdered = present.isOrdered === true || (orderedKinds.length > 0 && canChooseParts(context, service, known));
  const parts = [...present.parts, ...(wishes.with ?? []), ...(isOrdered ? ['ordering'] : [])];
  const skipsCutOver =
    present.skipsCutOver === true ||
    (readServiceRecovery(workspace, service)?.needsCutOver === false && canChooseParts(context, service, known));
  const hasOwnParts = !canChooseParts(context, service, known);
  const recorded = findParts((name) => known?.files.get(name + extensionOf(style.language)));
  const plan = {
    style,
    transports,
    leaders: leading,
    parts: relayParts.filter((part) => parts.includes(part)),
    isOrdered,
    skipsCutOver,
    repeatsOnRequest: hasOwnParts ? recorded.repeatsOnRequest === true : repeatsOnRequest,
    appModule: appModuleFor(context, { service, module: module ?? known?.module ?? undefined, transports }),
    variables: findBrokerVariables(
      workspace,
      service,
      known?.files.get(path.posix.relative(service.outbox, publishersFile)) ?? own ?? '',
    ),
    routeFiles: readRouteFiles(workspace, service),
  };

  assertParts(service, wishes.with, possibleParts(service, plan.appModule));
  const rendered = [
    ...renderRelayFiles(service, tables, plan),
    ...renderMissingFiles(workspace, service, ['routes']),
    ...withChosenUnits(workspace, service, renderDeploymentFiles(workspace, service), wishes),
  ];
  const formatted = await formatNewFiles(workspace, rendered);
  const fresh = rendered.find(({ file }) => file === publishersFile)?.content ?? '';
  // These lines stay out of the record, so that `update` keeps them as it keeps the user's own.
  const withConnections = (text: string | null): string | null =>
    text === null ? null : withLines(text, linesOfConnections(text, plan, fresh));
  const first = withConnections(fresh) ?? fresh;
  const connected = first === fresh ? [] : await formatNewFiles(workspace, [{ file: publishersFile, content: first }]);
  const contents = new Map([...formatted, ...connected].map(({ file, content }) => [file, content]));
  const files = [...contents].map(([file, content]): Change => ({
    file,
    before: workspace.read(file),
    after: content,
  }));
  const replaced = files.filter((change) =>
    isToReplace(workspace, change, known?.files.get(path.posix.relative(service.outbox, change.file))),
  );
  // Without its export, it is another file that happens to have this name.
  const isOwn = own?.includes('createPublishers') === true;
  const extended = own === null ? null : withConnections(withPublishers(own, transports, fresh));
  const lines =
    isOwn && extended === null
      ? [linesOfPublishers(own, transports, fresh), linesOfConnections(own, plan, fresh)]
      : null;
  const additions: readonly Change[] = [
    ...(extended === null ? [] : [{ file: publishersFile, before: own, after: extended }]),
    ...replaced
      .filter(({ file }) => file !== publishersFile)
      .map((change) => ({ ...change, after: toLintedText(workspace, change.file, change.after ?? '') })),
    ...(hasOwnParts && repeatsOnRequest ? editOwnParts(context, service) : []),
  ];
  const opensDatabase = relayFrame(service, plan.appModule) !== 'nest';
  const driver = opensDatabase ? relayDriver(service) : null;
  const afresh = [
    ...(extended === null && lines === null ? [] : [{ file: publishersFile, content: fresh }]),
    ...rendered.filter(({ file }) => file !== publishersFile && replaced.some((change) => change.file === file)),
  ];
  const led = leading.find((name) => leaders[name].server === leader);
  const needed = [
    ...(led === undefined ? [] : [leaders[led].client]),
    ...transports.flatMap((name) => publishers[name].packages),
    ...findPeers(workspace, service, transports),
    ...(driver === null ? [] : [driver]),
    ...(service.database === 'postgresql' ? [factsOf(service.orm).relayPostgresPackage ?? []].flat() : []),
  ];
  return {
    files: files.filter(
      (change) =>
        !replaced.includes(change) && ((extended === null && lines === null) || change.file !== publishersFile),
    ),
    additions: await formatChanges(
      workspace,
      additions
        .filter(({ before, after }) => before !== after)
        .map((change) => ({ ...change, after: withLineEndsOf(change.before, change.after ?? '') })),
    ),
    byHand:
      lines === null
        ? []
        : [
            {
              code: 'publisher-by-hand',
              message: `'${publishersFile}' has no list of publishers to add to. Add by hand, the last of it to what createPublishers answers:\n${[...lines.flatMap(({ imports }) => imports), ...lines.flatMap(({ entries }) => entries)].join('\n')}`,
            },
          ],
    needsCutOver: !skipsCutOver,
    warnings: [
      ...findMissingClients(workspace, plan.routeFiles),
      ...describeOrder(orderedKinds, isOrdered),
      ...findProducerOptions(workspace, service, extended ?? own ?? first),
    ],
    steps: stepsFor({
      settings: settingsIn(extended ?? first),
      missing: [...new Set(needed)].filter((name) => !packages.has(name)),
      isEmpty: routes.length === 0,
      build: relayBuildStep(workspace, service),
      packageFolder: `node_modules/${style.packageName ?? packageName}`,
      leader,
      variable: opensDatabase ? service.databaseUrlEnv : null,
      appModule: plan.appModule,
    }).map((step) => withFileNames(step, style)),
    generated: recordFiles(workspace, service, {
      files: formatted,
      tables,
      extended: await formatNewFiles(workspace, afresh),
      module: plan.appModule === null ? null : `${plan.appModule.file}#${plan.appModule.name}`,
    }),
  };
}

/** A `relay/parts` that the team has edited stays as it is. */
function canChooseParts({ workspace }: Project, service: ServiceConfig, known: GeneratedCode | null): boolean {
  const file = codeFile(workspace, service, 'relay/parts');
  const text = workspace.read(file);
  const written = known?.files.get(path.posix.relative(service.outbox, file)) ?? '';
  return text === null || isUnedited({ workspace, file }, written, text);
}

function editOwnParts({ workspace }: Project, service: ServiceConfig): readonly Change[] {
  const file = codeFile(workspace, service, 'relay/parts');
  const before = workspace.read(file);
  return before === null ? [] : [{ file, before, after: withRepeatOnRequest(before) }];
}

/** A file that is as it was written, and would be written otherwise now. The whitelist is replaced even if it was edited. */
function isToReplace(
  workspace: Project['workspace'],
  { file, before, after }: Change,
  written: string | undefined,
): boolean {
  if (before === null || isSameCode(file, before, after ?? '')) return false;
  if (isWhitelist(file)) return true;
  return (
    written !== undefined && !isSameCode(file, written, after ?? '') && isUnedited({ workspace, file }, written, before)
  );
}

function stepsFor({
  settings,
  missing,
  isEmpty,
  build,
  packageFolder,
  leader,
  variable,
  appModule,
}: {
  readonly settings: readonly string[];
  readonly missing: readonly string[];
  readonly isEmpty: boolean;
  readonly build: string | null;
  readonly packageFolder: string;
  readonly leader: LeaderServer | undefined;
  readonly variable: string | null;
  readonly appModule: AppModule | null;
}): readonly string[] {
  return [
    ...(isEmpty ? ['say in routes.ts where each type of message goes'] : []),
    ...(build === null ? [] : [build]),
    ...(missing.length > 0
      ? [`before the next build, add what the relay imports to the dependencies: ${missing.join(', ')}`]
      : []),
    ...(variable === null
      ? []
      : [`set ${variable} to the URL of the service's database: the relay opens its own connection`]),
    ...(appModule === null
      ? []
      : [
          `check that ${appModule.file} starts no timer or consumer on import, or in ${variable === null ? 'the DataSource, ' : ''}the broker clients or the constructors of their dependencies: the relay's process runs that code too, and creates no other provider`,
        ]),
    ...(settings.length > 0
      ? [`set ${settings.join(' and ')}; relay/publishers.ts has the place for passwords, certificates and the like`]
      : []),
    ...(leader === undefined
      ? []
      : [`set OUTBOX_LEADER=${leader}, and OUTBOX_LEADER_URL to its address, for every relay`]),
    `test commit, rollback and relay on your database: ${packageFolder}/README.md has the command`,
  ];
}

/** The clients of Nest are the application's; a relay that needs none of it, and finds no TypeORM there, stands by itself: null. */
function appModuleFor(
  context: Project,
  {
    service,
    module,
    transports,
  }: {
    readonly service: ServiceConfig;
    readonly module: string | undefined;
    readonly transports: readonly RelayTransport[];
  },
): AppModule | null {
  const isAlone =
    module === undefined &&
    !transports.includes('nest') &&
    (dataLayerOf(service) !== 'typeorm' || findAppModule(context.workspace, service) === null);
  if (isAlone) return null;
  if (outboxLanguage(context.workspace, service) !== 'ts')
    throw new ToolError(
      `There is no relay for '${service.name}': it would run inside Nest, and the service is in JavaScript.`,
      {
        code: 'unsupported-stack',
        hint: "Inside an application of Nest, the relay is written in TypeScript. Name the broker's own client with '--transport'.",
      },
    );
  return appModuleOf(context, service, module);
}

function appModuleOf({ workspace }: Project, service: ServiceConfig, named: string | undefined): AppModule {
  if (named === undefined) {
    const found = findAppModule(workspace, service);
    if (found !== null) return found;
  } else {
    const [file = '', name = 'AppModule'] = named.split('#');
    if (workspace.read(file) !== null && file.endsWith('.ts')) return { file, name };
  }
  const what =
    named === undefined
      ? `The root module of '${service.name}' was not found`
      : `'${named}' is not a TypeScript file of the project`;
  throw new UsageError(`${what}; the relay's process takes its database and broker clients from it.`, {
    code: 'app-module-missing',
    hint: "Name it with '--module <file>#<class>', such as '--module src/app.module.ts#AppModule'.",
  });
}
