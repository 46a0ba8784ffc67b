import path from 'node:path';
import { platformOf } from '../../adapters/orms.js';
import { usualLineEnd } from '../../core/line-ends.js';
import type { Reason } from '../../core/outcome.js';
import { isSameCode } from '../../editing/same-code.js';
import { hasSymfonyCode } from '../../outbox-code/common/php-application.js';
import { classFile } from '../../outbox-code/common/php-layout.js';
import { describeStampRisk, hasSendableStamp } from '../../outbox-code/symfony/sendable-stamp.js';
import { bundleNamespace } from '../../workspace/bundle.js';
import { readGenerated } from '../../workspace/generated.js';
import { isInFolder } from '../../workspace/paths.js';
import type { MigrationPlan, MigrationRequest } from './plan.js';
import { planWiring } from '../../outbox-code/symfony/plan-wiring.js';
import type { Change } from '../../workspace/sink.js';
import { readBundleOptions } from '../../outbox-code/common/bundle-config.js';
import { chain, withChanges } from '../../workspace/changes.js';
import { planConfiguration, planInstallation, type Installation } from '../bundle/install.js';
import { toFirstOptions } from '../bundle/options.js';
import { bundleClass, planRegistration } from '../bundle/registration.js';
import { hasOwnBundleSource } from '../../outbox-code/symfony/bundle-files.js';
import type { WiringFile } from '../../outbox-code/common/php-target.js';

interface Checked {
  /** Edits of the project's own configuration. */
  readonly changes: readonly Change[];
  readonly refusals: readonly Reason[];
  readonly followUps: readonly Reason[];
}

export const WHERE_RECOVERY_RUNS = {
  code: 'recovery-in-workers',
  message:
    "Recovery runs in your Messenger workers, and sends each stored message whose send was not confirmed within 30 seconds. If this application has no worker, run 'bin/console app:outbox:dispatch', or the same with '--once' from cron.",
};

export const CONFIRMS_ARE_ON = {
  code: 'confirms-on',
  message:
    "On a transport whose DSN is 'amqp://' or 'amqps://', a stored message is marked as sent once RabbitMQ has confirmed it. Its send waits up to a second for that, and throws nothing if the confirm is missing. Other messages wait for none, and a 'confirm_timeout' of your own still applies.",
};

/** Returns what stands against the generated PHP, what wires it in, and what is left to do by hand. */
export function checkSymfonyCode(request: MigrationRequest, plan: MigrationPlan): Checked {
  if (platformOf(request.service) === 'node' || plan.code.length === 0)
    return { changes: [], refusals: [], followUps: [] };
  const { changes, problems, kernels, files } = planWiring(request.workspace, request.service);
  const skipped = kernels.flatMap(({ lack }) =>
    lack === null
      ? []
      : { code: 'kernel-skipped', message: `One kernel gets no ${request.role}: ${lack.text}, if it needs one.` },
  );
  const settings = planSettings({ ...request, workspace: withChanges(request.workspace, changes) }, plan, files);
  return {
    changes: [...chain(changes, settings.changes), ...planKeptStamp(request)],
    refusals: [...foreignFiles(request, plan), ...foreignConfigs(request, files), ...findUnlistedKernels(request)],
    followUps: [...settings.steps, ...problems, ...skipped, ...findManualSteps(request, plan)],
  };
}

/** A stamp that was kept for queued messages takes its ids from the bundle, since the class beside it is gone. */
function planKeptStamp({ workspace, service }: MigrationRequest): Change[] {
  const file = classFile(service, 'EventIdStamp.php');
  const before = workspace.read(file);
  if (before === null || before.includes(bundleNamespace) || !before.includes(' EventId::generate(')) return [];
  const after = before.replace(/^use /m, () => `use ${bundleNamespace}\\EventId;${usualLineEnd(before)}use `);
  return [{ file, before, after }];
}

function planSettings(
  { workspace, service, config: { tables }, role }: MigrationRequest,
  { isThere }: MigrationPlan,
  files: readonly WiringFile[],
): Installation {
  const target = { workspace, service, tables };
  const isNew = !hasSymfonyCode(workspace, service, role);
  const options = isNew
    ? toFirstOptions(target, role, { stated: readBundleOptions(workspace, service), hasTable: isThere })
    : {};
  const configuration = planConfiguration(workspace, service, files, options);
  // A new version is left to `update`, which replaces the bundle's files too.
  const { changes, steps } = planInstallation(workspace, service, { keepsVersion: true });
  return { changes: [...configuration, ...changes], steps };
}

/** A kernel without the bundle would not boot with its configuration. */
export function findUnlistedKernels({ workspace, service }: Pick<MigrationRequest, 'workspace' | 'service'>): Reason[] {
  const { unlisted } = hasOwnBundleSource(workspace, service) ? { unlisted: [] } : planRegistration(workspace, service);
  return unlisted.map((name) => ({
    code: 'wire-by-hand',
    message: `The list of bundles of '${name}' was not found. Add '${bundleClass}' in its class or its bundles.php, and run this again.`,
  }));
}

function foreignConfigs({ workspace }: MigrationRequest, files: readonly WiringFile[]): readonly Reason[] {
  return files
    .filter(({ file }) => workspace.read(file)?.includes('stamp_class') === false)
    .map(({ file }) => ({
      code: 'file-exists',
      message: `'${file}' exists, and outboxify did not write it. Rename it.`,
    }));
}

function findManualSteps(
  { workspace, service, config, role }: MigrationRequest,
  plan: MigrationPlan,
): readonly Reason[] {
  const addsCode = plan.changes.some(({ file }) => isInFolder(file, service.outbox));
  if (!addsCode && hasSymfonyCode(workspace, service, role)) return [];
  const after = withChanges(workspace, plan.changes);
  const deployFirst = hasSendableStamp(after, service)
    ? [{ code: 'deploy-stamp-first', message: describeStampRisk(after, service) }]
    : [];
  const ofInbox = [
    {
      code: 'message-without-id',
      message:
        "An inbox does nothing for a message without an id. This application's messages get one. Another application needs this set-up too, or an 'eventId' that is a UUID, and a serializer of your own has to keep the stamps.",
    },
  ];
  const ofOutbox = [
    ...(readBundleOptions(workspace, service)['mode'] === null ? [] : [WHERE_RECOVERY_RUNS]),
    CONFIRMS_ARE_ON,
    ...(config.tables.traceparent === true
      ? [
          {
            code: 'traceparent-not-filled',
            message:
              "The PHP code leaves the column 'traceparent' empty. A trace context that travels in a stamp is kept.",
          },
        ]
      : []),
  ];
  return [...deployFirst, ...(role === 'outbox' ? ofOutbox : ofInbox)];
}

/** A generated file that was edited stays. One that outboxify never wrote would leave the other classes broken. */
function foreignFiles({ workspace, service }: MigrationRequest, { code }: MigrationPlan): readonly Reason[] {
  const recorded = readGenerated(workspace, service)?.files;
  return code
    .filter(({ file, content }) => {
      const present = workspace.read(file);
      const isRecorded = recorded?.has(path.posix.relative(service.outbox, file)) === true;
      // Queued messages name this class, so a folder that is generated again keeps it.
      const isKept = file.endsWith('/EventIdStamp.php') && present?.includes('function getEventId(') === true;
      return present !== null && !isRecorded && !isKept && !isSameCode(file, present, content);
    })
    .map(({ file }) => ({
      code: 'file-exists',
      message: `'${file}' exists, and outboxify did not write it. Rename it, or name another folder as 'outbox' of the service in outboxify.json.`,
    }));
}
