import path from 'node:path';
import type { ServiceConfig } from '../../core/config.js';
import { ToolError, UsageError } from '../../core/errors.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import { bearsCopies, type Subscriber } from '../../core/finding.js';
import { refused, type ChangeOutcome, type Reason } from '../../core/outcome.js';
import type { ScanResult } from '../../core/report.js';
import { readSymfonySettings } from '../../frontends/symfony/read-settings.js';
import { handlersOf, subscribersOfStored } from '../../plan/handlers.js';
import { isSubscribed, readServiceRoutes, readStoredRoutes } from '../../plan/route-subscribers.js';
import { distinctRoutes, findMissingRoutes } from '../../plan/missing-routes.js';
import { formatNewChanges, formatNewFiles } from '../../editing/format.js';
import { isSameCode } from '../../editing/same-code.js';
import { hasSymfonyCode } from '../../outbox-code/common/php-application.js';
import { nameIdStamp } from '../../outbox-code/symfony/sendable-stamp.js';
import { renderSymfonyRelay } from '../../outbox-code/symfony/place.js';
import { planRelaySettings } from '../../set-up/relay/settings.js';
import { listCopies } from '../../plan/copies.js';
import { readSymfonyRoutes } from '../../outbox-code/symfony/whitelist.js';
import { MISSING_OUTBOX } from '../../outbox-code/common/php-layout.js';
import { composerPackages } from '../../workspace/composer.js';
import { readGenerated, tablesOf, writeGenerated } from '../../workspace/generated.js';
import { joinPath } from '../../workspace/paths.js';
import { resolveServices } from '../../workspace/services.js';
import type { CommandContext } from '../context.js';
import { withExemptions } from '../exemptions.js';
import { saveChanges } from '../git/save.js';
import { relaySummary } from '../git/summaries.js';
import type { RelayOptions } from '../options.js';
import { externalSubscribers } from '../subscribers.js';
import { recordFiles } from '../../set-up/update/record.js';
import { runConnector } from './cdc.js';
import { withoutInbox } from './gate.js';
import { describeOrder, findOrderedKinds } from '../../set-up/relay/order.js';
import { runInsideRelay } from './inside.js';
import { connectorGate, planRepeat, type Audience, type RepeatPlan } from './repeat.js';
import { report } from './report.js';
import { symfonyDelivery } from './symfony-cdc.js';
import { readServiceRecovery } from '../../set-up/relay/service-recovery.js';
import { assertParts } from '../../set-up/relay/parts.js';
import { analyseProject } from '../analyse.js';

/** `outboxify relay` for a Symfony service: `app:outbox:dispatch`, the commands beside it, and the deployment units. */
export async function runSymfonyRelay(
  context: CommandContext,
  options: RelayOptions,
  service: ServiceConfig,
): Promise<ExitCode> {
  assertOptions(options, service);
  assertParts(service, options.with, ['leader', 'ordering', 'low-priority', 'monitoring']);
  if (!hasSymfonyCode(context.workspace, service, 'outbox')) {
    throw new ToolError(`The service '${service.name}' has no outbox. ${MISSING_OUTBOX}.`, {
      code: 'outbox-missing',
      hint: "Run 'outboxify migration outbox --write', then bring a handler to dual-publish.",
    });
  }
  const { result } = await analyseProject(context);
  const audience = readAudience(context, service, {
    ...result,
    subscribers: [...result.subscribers, ...externalSubscribers(context)],
  });
  if (options.cdc !== undefined || options.switch !== undefined)
    return runConnector(context, options, {
      ...symfonyDelivery(context, options, service),
      open: connectorGate(context.workspace, audience),
    });
  const repeats = planRepeat(context.workspace, options, audience);
  if (options.inside === true || repeats.isAdjustment) return runInsideRelay(context, options, service, repeats);
  const reasons = repeats.gate;
  const open = [...(options.force === undefined ? reasons : []), ...repeats.obstacles];
  const orderedKinds = findOrderedKinds(context.workspace, service, [{ transport: 'messenger' }]);
  const parts = [...(options.with ?? []), ...(orderedKinds.length > 0 ? ['ordering'] : [])];
  const outcome = open.length > 0 ? refused(open) : await write(context, { ...options, with: parts }, service, repeats);
  const recovery = readServiceRecovery(context.workspace, service);
  const hasRecovery = recovery !== null;
  report(context, options, {
    outcome,
    service,
    repeats,
    passed: options.force === undefined ? [] : reasons,
    warnings: [...findWarnings(context, service, result), ...describeOrder(orderedKinds, false)],
    steps: [
      ...(hasRecovery ? [] : ["install PHP's pcntl extension, so that SIGTERM lets the relay finish its message"]),
      ...(options.with?.includes('leader') === true && !hasLock(context, service)
        ? ['composer require symfony/lock']
        : []),
      'bin/console app:outbox:test   tests commit, rollback, duplicate and relay on your database',
      ...(options.leader === undefined
        ? []
        : [
            'install symfony/lock, and the redis extension or predis/predis; set OUTBOX_LEADER=redis and OUTBOX_LEADER_URL',
          ]),
    ],
    hasModule: false,
    needsCutOver: recovery?.needsCutOver ?? true,
    ...(hasRecovery ? { startSteps: listStartSteps(service, parts, options) } : {}),
  });
  return outcome.outcome === 'refused' ? exitCode.findings : exitCode.ok;
}

/** With recovery, the relay runs already, and only its mode changes. */
function listStartSteps(service: ServiceConfig, parts: readonly string[], options: RelayOptions): readonly string[] {
  const command = `'bin/console app:outbox:dispatch' (units in ${joinPath(service.root, 'deploy')})`;
  const hasLeader = parts.includes('leader') || options.leader !== undefined;
  return [
    ...(parts.includes('ordering') && !hasLeader ? ['set OUTBOX_ORDER for every worker and command alike'] : []),
    hasLeader
      ? `start ${command}, and give the Messenger workers OUTBOX_RECOVERY=off: a worker cannot lead`
      : `deploy this, clear the cache, and restart the Messenger workers, which then relay too; without workers, run ${command}`,
    "unless 'keep_inbox_days' is set, schedule the purge of the inbox with an outbox-purge unit, and set INBOX_MESSAGE_DAYS and INBOX_RETRY_DAYS for it",
  ];
}

function assertOptions(options: RelayOptions, { name }: ServiceConfig): void {
  if (options.leader === 'etcd') {
    throw new UsageError(`'--leader etcd' does not apply to '${name}': Symfony's Lock has no store for etcd.`, {
      code: 'unsupported-stack',
      hint: "Use '--leader redis', or '--with leader' and OUTBOX_LEADER=on, which needs only the outbox.",
    });
  }
  const flag = (['module', 'transport'] as const).find((key) => options[key] !== undefined);
  if (flag === undefined) return;
  throw new UsageError(`'--${flag}' does not apply to '${name}', which is a Symfony service.`, {
    code: 'unsupported-stack',
    hint: "Leave it out: the relay is the command 'app:outbox:dispatch', and sends through Messenger's own transports.",
  });
}

function readAudience(context: CommandContext, service: ServiceConfig, result: ScanResult): Audience {
  const { workspace, config } = context;
  const { subscribers } = result;
  const handlers = handlersOf(result, resolveServices(workspace, config)).filter(
    (each) => each.service === service.name,
  );
  const copies = listCopies({ routes: readStoredRoutes(workspace, service, result), handlers }, subscribers);
  return { service, subscribers, copies, missingIds: [], gate: gate(context, service, result) };
}

/** If each event arrives a second time, every subscriber of a stored event needs its inbox first. */
function gate({ workspace, config }: CommandContext, service: ServiceConfig, result: ScanResult): readonly Reason[] {
  const routes = readServiceRoutes(workspace, service);
  if (routes.length === 0) {
    const message = `'${service.outbox}/Routes' allows no message: bring a handler to dual-publish first, with 'outboxify rewrite <handler> --to dual-publish --write', or add a class that implements Route for each message that you store.`;
    return [{ code: 'no-routes', message }];
  }
  const ofHandlers = subscribersOfStored(handlersOf(result, resolveServices(workspace, config)), service.name);
  const getsEvent = (subscriber: Subscriber): boolean =>
    routes.some((route) => isSubscribed(subscriber, route)) || ofHandlers.includes(subscriber);
  return result.subscribers
    .filter((subscriber) => !bearsCopies(subscriber) && getsEvent(subscriber))
    .map((subscriber) => withoutInbox(subscriber, result.subscribers, 'the whitelist'));
}

function findWarnings(
  { workspace, config }: CommandContext,
  service: ServiceConfig,
  { stored = [] }: ScanResult,
): readonly Reason[] {
  const missing = findMissingRoutes(workspace, service, { stored, services: resolveServices(workspace, config) });
  const routes = distinctRoutes(missing).map(({ message }) => ({ code: 'missing-route', message }));
  // Both paths have to deliver the event id, or the inbox takes the second copy for a new message.
  const stamp = nameIdStamp(workspace, service);
  const serializers = [...readSymfonySettings(workspace, service.root).messenger.transports]
    .filter(
      ([, { serializer }]) =>
        serializer !== null && !/^messenger\.transport\.\w+_serializer$|\\DebeziumSerializer$/.test(serializer),
    )
    .map(([name, { serializer }]) => ({
      code: 'custom-serializer',
      message: `The transport '${name}' uses the serializer '${serializer ?? ''}'. Check that it encodes and decodes '${stamp}': without it, the inbox recognises a copy only by the message's own 'eventId'.`,
    }));
  const ports = readSymfonyRoutes(workspace, service)
    .filter(({ kind }) => kind === 'port')
    .map(({ type }) => ({
      code: 'unconfirmed-transport',
      message: `A row counts as sent when '${type}' returns. Make it wait for the broker's confirmation, throw when it fails, and send an id of the message for the inbox.`,
    }));
  return [...routes, ...serializers, ...ports];
}

async function write(
  context: CommandContext,
  options: RelayOptions,
  service: ServiceConfig,
  repeats: RepeatPlan,
): Promise<ChangeOutcome> {
  const { workspace, config } = context;
  const known = readGenerated(workspace, service);
  const tables = tablesOf(config, known);
  const wishes = { deploy: options.deploy, with: options.with };
  const files = await formatNewFiles(workspace, renderSymfonyRelay({ workspace, service, tables }, wishes));
  const foreign = files.filter(({ file, content }) => {
    const present = workspace.read(file);
    const isRecorded = known?.files.has(path.posix.relative(service.outbox, file)) === true;
    return present !== null && !isRecorded && !isSameCode(file, present, content);
  });
  if (foreign.length > 0) {
    const message = (file: string): string => `'${file}' exists, and outboxify did not write it. Move it away.`;
    return refused(foreign.map(({ file }) => ({ code: 'file-exists', message: message(file) })));
  }
  const changes = files
    .filter(({ file }) => workspace.read(file) === null)
    .map(({ file, content }) => ({ file, before: null, after: content }));
  const generated = recordFiles(workspace, { ...service, ...known?.stack }, { files, tables });
  const records = options.write === true ? [writeGenerated(workspace, service, generated)] : [];
  const formatted = await formatNewChanges(workspace, [...changes, ...records]);
  const settings = await planRelaySettings(workspace, service, { relay: 'process', repeat: repeats.repeat });
  const all = await withExemptions(context, [...settings, ...formatted]);
  return {
    ...(await saveChanges(context, options, all, relaySummary(service.name, 'relay', options.force, repeats))),
    reasons: [],
  };
}

function hasLock({ workspace }: CommandContext, { root }: ServiceConfig): boolean {
  return composerPackages(workspace, root, ['require']).has('symfony/lock');
}
