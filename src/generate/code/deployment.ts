import path from 'node:path';
import type { ServiceConfig } from '../../core/config.js';
import { shellWord } from '../../core/invocation.js';
import type { NewFile } from '../../core/outcome.js';
import { joinPath } from '../../workspace/paths.js';
import type { Workspace } from '../../workspace/workspace.js';
import { readTemplate, withDatabaseVariable } from './files.js';
import { withFileNames } from './javascript/convert.js';
import { outboxLanguage } from './language.js';
import { relayCommand } from './relay-command.js';
import { packageOf } from './relay-entry.js';
import { isPackageSource } from '../../workspace/runtime-package.js';

const units = [
  'outbox-relay.service',
  'outbox-relay.supervisord.conf',
  'outbox-relay.yaml',
  'outbox-relay.alerts.yaml',
  'outbox-relay.dashboard.json',
] as const;
/** Kubernetes allows 63 characters, and `-outbox-relay` is added. */
const longestName = 50;

/** Units for systemd, supervisord and Kubernetes, alert rules and a dashboard for Grafana in the service's `deploy` directory, and the README beside the code. */
export function renderDeploymentFiles(workspace: Workspace, service: ServiceConfig): NewFile[] {
  const language = outboxLanguage(workspace, service);
  const words = relayCommand(workspace, service);
  const line = words.map((word) => (/[\s'"\\;]/.test(word) ? JSON.stringify(word) : word)).join(' ');
  const scopeAlerts = readTemplate('deploy/outbox-scopes.alerts.yaml');
  const fill = (text: string): string =>
    withDatabaseVariable(withFileNames(text, { language }), service)
      .replaceAll('example-service', unitName(service.name))
      .replace('"node", "dist/outbox/relay/main.js"', () => words.map((word) => JSON.stringify(word)).join(', '))
      .replace('node dist/outbox/relay/main.js', () => line)
      .replace('/usr/bin/env env ', '/usr/bin/env ');
  return [
    ...units.map((unit) => ({
      file: joinPath(service.root, 'deploy', unit),
      content: fill(readTemplate(`deploy/${unit}`) + (unit.endsWith('.alerts.yaml') ? scopeAlerts : '')),
    })),
    ...renderPurgeUnits(service, purgeScript(workspace, service, words), packageOf(workspace, service)),
    service.runtime === undefined
      ? { file: joinPath(service.outbox, 'README.md'), content: fill(readTemplate('legacy/README.md')) }
      : {
          file: joinPath(service.runtime, 'relay/README.md'),
          content: withFileNames(readTemplate('outbox/relay/README.md'), { language }),
        },
  ].filter(({ file }) => !isPackageSource(file));
}

/** Returns the script that purges both tables, and the units that run it daily from `home`, as the relay's do. */
export function renderPurgeUnits({ root, name, orm }: ServiceConfig, script: string, home = root): NewFile[] {
  const scriptPath = path.posix.relative(home, joinPath(root, 'deploy/outbox-purge.sh'));
  // The name of a CronJob may have 52 characters.
  const job = unitName(unitName(name).slice(0, 52 - '-outbox-purge'.length));
  const withUser = (text: string): string =>
    orm === 'doctrine'
      ? text
      : text
          .replace('User=www-data', 'DynamicUser=yes')
          .replace('user=www-data', 'user=nobody')
          .replace('runAsUser: 33', 'runAsUser: 1000');
  return ['sh', 'service', 'timer', 'supervisord.conf', 'yaml'].map((ending) => ({
    file: joinPath(root, 'deploy', `outbox-purge.${ending}`),
    content: (ending === 'sh' ? script : withUser(readTemplate(`deploy/outbox-purge.${ending}`)))
      .replaceAll('example-service', unitName(name))
      .replaceAll('deploy/outbox-purge.sh', () => scriptPath)
      .replace('example-job', job),
  }));
}

/** The relay's entry in the flat layout cannot purge, so that script calls outboxify. */
function purgeScript(workspace: Workspace, service: ServiceConfig, relay: readonly string[]): string {
  const template = readTemplate(`${service.runtime === undefined ? 'legacy' : 'deploy'}/outbox-purge.sh`);
  return withDatabaseVariable(template, service)
    .replace('example-home', path.posix.relative(joinPath(service.root, 'deploy'), packageOf(workspace, service)))
    .replaceAll('example-relay', () => relay.map(shellWord).join(' '))
    .replaceAll('example-name', () => shellWord(service.name));
}

/** The name of a service as units and labels may have it. */
export function unitName(name: string): string {
  const kebab = name
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
    .replaceAll(/^[^a-z]+|-+$/g, '');
  return kebab.slice(0, longestName).replace(/-+$/, '') || 'service';
}
