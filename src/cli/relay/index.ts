import path from 'node:path';
import { platformOf } from '../../adapters/orms.js';
import type { ServiceConfig } from '../../core/config.js';
import { ToolError, UsageError } from '../../core/errors.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import type { Subscriber } from '../../core/finding.js';
import { refused, type ChangeOutcome, type Reason } from '../../core/outcome.js';
import type { ScanResult } from '../../core/report.js';
import { readCapturedNeeds } from '../../plan/connector-needs.js';
import { connectorReasons } from '../../plan/connector.js';
import { handlersOf, subscribersOfStored } from '../../plan/handlers.js';
import { distinctRoutes, findMissingRoutes } from '../../plan/missing-routes.js';
import { findUnconfirmedRoutes } from '../../plan/unconfirmed-routes.js';
import { formatNewChanges } from '../../editing/format.js';
import { isAsRecorded } from '../../editing/same-code.js';
import { readRouteFiles, toRouteEntry } from '../../outbox-code/node/captured-routes.js';
import { codeFile, findCodeFile } from '../../outbox-code/common/language.js';
import { readRecovery } from '../../outbox-code/node/recovery.js';
import { planRelaySettings } from '../../set-up/relay/settings.js';
import { markStoredCalls } from '../../plan/stored-call-routes.js';
import { listCopies } from '../../plan/copies.js';
import { hasTableCode } from '../../outbox-code/node/table-code.js';
import { readRoutes, type RouteEntry } from '../../outbox-code/node/routes.js';
import { hasSymfonyCode } from '../../outbox-code/common/php-application.js';
import { hasCodeFor } from '../../outbox-code/node/variants.js';
import { writeGenerated } from '../../workspace/generated.js';
import { isInFolder, joinPath } from '../../workspace/paths.js';
import { resolveServices } from '../../workspace/services.js';
import { assertServices, openContext, type CommandContext } from '../context.js';
import { assertRuntimeVersion } from '../runtime-version.js';
import { withExemptions } from '../exemptions.js';
import { saveChanges } from '../git/save.js';
import { relaySummary } from '../git/summaries.js';
import type { RelayOptions } from '../options.js';
import { nameOne, serviceNamed } from '../service.js';
import { externalSubscribers } from '../subscribers.js';
import { runConnector, type Delivery } from './cdc.js';
import { findMissingIds } from '../../plan/missing-ids.js';
import { withJobNames } from '../../plan/route-subscribers.js';
import { withHeaderReading } from '../../plan/unread-ids.js';
import { relayGate } from './gate.js';
import { generateRelay, type Generated } from '../../set-up/relay/generate.js';
import { runInsideRelay } from './inside.js';
import { connectorGate, planRepeat, type Audience, type RepeatPlan } from './repeat.js';
import { report } from './report.js';
import { runSymfonyRelay } from './symfony.js';
import { analyseProject } from '../analyse.js';

/** `outboxify relay`: the relay, its whitelist as recorded by the rewrites, and its deployment units. */
export async function runRelay(options: RelayOptions): Promise<ExitCode> {
  const context = await openContext(options);
  assertServices(context);
  assertRuntimeVersion(context);
  const isConnector = options.cdc !== undefined || options.switch !== undefined;
  const service = chooseService(context, options.service, isConnector);
  if (platformOf(service) === 'symfony') return runSymfonyRelay(context, options, service);
  if (isConnector) return runConnector(context, options, await deliveryOf(context, service));
  const routes = routesOf(context, service);
  // Who names a transport can have the types of its routes first, and write them down then.
  const { result } = await analyseProject(context);
  const repeats = planRepeat(context.workspace, options, await readAudience(context, service, routes, result));
  const reasons = repeats.gate.filter(({ code }) => code !== 'no-routes' || options.transport === undefined);
  const staysInside = repeats.isAdjustment && readRecovery(context.workspace, service)?.relay === 'inside';
  if (options.inside === true || staysInside) return runInsideRelay(context, options, service, repeats);
  const { module, transport, leader, deploy } = options;
  const open = [...(options.force === undefined ? reasons : []), ...repeats.obstacles];
  const generated =
    open.length > 0
      ? null
      : await generateRelay(context, {
          service,
          routes,
          module,
          transport,
          leader,
          deploy,
          with: options.with,
          repeatsOnRequest: repeats.repeat !== 'all',
        });
  const outcome =
    generated === null ? refused(open) : await apply(context, options, { service, ...generated }, repeats);
  report(context, options, {
    outcome,
    service,
    repeats,
    passed: options.force ? reasons : [],
    warnings: [...findWarnings(context, service, result), ...(generated?.warnings ?? [])],
    steps: generated?.steps ?? [],
    needsCutOver: generated?.needsCutOver ?? true,
    hasModule: generated?.generated.files.has('relay/relay.module.ts') === true,
  });
  return outcome.outcome === 'refused' ? exitCode.findings : exitCode.ok;
}

function findWarnings(
  { workspace, config }: CommandContext,
  service: ServiceConfig,
  { stored = [] }: ScanResult,
): readonly Reason[] {
  const missing = findMissingRoutes(workspace, service, { stored, services: resolveServices(workspace, config) });
  return [
    ...distinctRoutes(missing).map(({ message }) => ({ code: 'missing-route', message })),
    ...findUnconfirmedRoutes(workspace, service).map(({ message }) => ({ code: 'unconfirmed-transport', message })),
  ];
}

/** A connector needs nothing of the service but its table. */
function chooseService(
  { workspace, config }: CommandContext,
  name: string | undefined,
  isConnector: boolean,
): ServiceConfig {
  const services = resolveServices(workspace, config);
  const publishing = services.filter(
    (service) =>
      findCodeFile(workspace, service, 'routes') !== null ||
      hasTableCode(workspace, service, 'outbox') ||
      hasSymfonyCode(workspace, service, 'outbox'),
  );
  const candidates =
    name !== undefined ? [serviceNamed(workspace, services, name)] : publishing.length > 0 ? publishing : services;
  const [service, second] = candidates;
  if (service === undefined || second !== undefined)
    throw new UsageError('Several services can have a relay.', { code: 'service-needed', hint: nameOne(candidates) });
  if (
    (!hasCodeFor(service) && platformOf(service) === 'node' && !isConnector) ||
    service.database === 'sqlite' ||
    (service.database === 'mongodb' && isConnector)
  ) {
    throw new ToolError(
      `There is no ${isConnector ? 'connector' : 'relay'} for the service '${service.name}': it uses ${service.orm ?? 'no known ORM'} on ${service.database ?? 'an unknown database'}.`,
      {
        code: 'unsupported-stack',
        hint: isConnector
          ? 'It is written for PostgreSQL, MySQL and MariaDB.'
          : 'The relay is written for TypeORM, MikroORM, Prisma, Sequelize, Drizzle, Kysely, Knex, pg, mysql2 and Doctrine, on PostgreSQL, MySQL and MariaDB, and for MongoDB.',
      },
    );
  }
  return service;
}

function routesOf({ workspace }: CommandContext, service: ServiceConfig): readonly RouteEntry[] {
  const file = codeFile(workspace, service, 'routes');
  const text = workspace.read(file);
  if (text === null && !hasTableCode(workspace, service, 'outbox')) {
    throw new ToolError(`The service '${service.name}' has no outbox.`, {
      code: 'outbox-missing',
      hint: "Run 'outboxify migration outbox --write', then bring a handler to dual-publish.",
      file,
    });
  }
  const routes = text === null ? [] : readRoutes(text);
  if (routes === null) {
    throw new ToolError(`'${file}' exports no object 'routes'.`, {
      code: 'routes-unreadable',
      hint: "Write the routes as 'export const routes = { … } satisfies Record<string, Route>;', in JavaScript as 'const routes = { … };'.",
      file,
    });
  }
  return [...routes, ...readRouteFiles(workspace, service).map(toRouteEntry)];
}

const capturedWarning: Reason = {
  code: 'connector-limit',
  message:
    "The connector sends every stored row, even if its handler got the send's error. It chooses a key's partition as KafkaJS 2 does by default, so another partitioner's keys move.",
};

async function deliveryOf(context: CommandContext, service: ServiceConfig): Promise<Delivery> {
  const { workspace, config } = context;
  const routes = routesOf(context, service);
  const explicit = routes.filter(({ captured }) => captured === undefined);
  const { headers, problems } = readCapturedNeeds(workspace, service, resolveServices(workspace, config));
  return {
    service,
    topics: new Map(explicit.map(({ type, destination }) => [type, destination ?? type])),
    headers,
    obstacles: [...connectorReasons(service, routes), ...problems.map(({ code, message }) => ({ code, message }))],
    warnings: headers === undefined ? [] : [capturedWarning],
    open: connectorGate(
      workspace,
      await readAudience(context, service, routes, (await analyseProject(context)).result),
    ),
  };
}

async function readAudience(
  context: CommandContext,
  service: ServiceConfig,
  routes: readonly RouteEntry[],
  result: ScanResult,
): Promise<Audience> {
  const subscribers = [...result.subscribers, ...(await subscribersBeside(context)), ...externalSubscribers(context)];
  const handlers = handlersOf({ ...result, subscribers }, resolveServices(context.workspace, context.config));
  const missingIds = findMissingIds(context, result, subscribers);
  const stored = markStoredCalls(context.workspace, withJobNames(routes, result));
  const own = handlers.filter((handler) => handler.service === service.name);
  return {
    service,
    subscribers,
    missingIds,
    copies: listCopies({ routes: stored, handlers: own }, subscribers),
    gate: relayGate(stored, subscribers, missingIds, subscribersOfStored(handlers, service.name)),
  };
}

/** The relay of one member of a workspace delivers to the others, too. */
async function subscribersBeside({
  cwd,
  out,
  workspace: { surroundings },
}: CommandContext): Promise<readonly Subscriber[]> {
  if (surroundings === null) return [];
  const { workspace, config } = await openContext({ cwd: path.join(cwd, surroundings.root), quiet: true });
  const { result } = await analyseProject({ workspace, config, out });
  return withHeaderReading({ workspace, config }, result.subscribers)
    .filter(({ file }) => !isInFolder(file, surroundings.project))
    .map((subscriber) => ({ ...subscriber, file: joinPath(surroundings.root, subscriber.file) }));
}

async function apply(
  context: CommandContext,
  options: RelayOptions,
  { service, files, additions, generated, byHand }: Generated & { readonly service: ServiceConfig },
  repeats: RepeatPlan,
): Promise<ChangeOutcome> {
  // The record has what is there as it would be written today, whatever was edited since.
  const different = files.filter(
    ({ file, before, after }) =>
      before !== null &&
      !isAsRecorded(file, generated.files.get(path.posix.relative(service.outbox, file)) ?? '', after ?? ''),
  );
  if (different.length > 0) {
    return refused(
      different.map(({ file }) => ({
        code: 'file-exists',
        message: `'${file}' exists and differs: move your changes aside, or delete the file to generate it again.`,
      })),
    );
  }
  const changes = [...files.filter(({ before }) => before === null), ...additions];
  const { workspace } = context;
  const records = options.write === true ? [writeGenerated(workspace, service, generated)] : [];
  return {
    ...(await saveChanges(
      context,
      options,
      await withExemptions(context, [
        ...(await planRelaySettings(workspace, service, { relay: 'process', repeat: repeats.repeat })),
        ...(await formatNewChanges(workspace, [...changes, ...records])),
      ]),
      relaySummary(service.name, 'relay', options.force, repeats),
    )),
    reasons: byHand,
  };
}
