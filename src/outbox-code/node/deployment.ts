import path from 'node:path';
import type { ServiceConfig } from '../../core/config.js';
import { shellWord } from '../../core/invocation.js';
import type { NewFile } from '../../core/outcome.js';
import { joinPath } from '../../workspace/paths.js';
import type { Workspace } from '../../workspace/workspace.js';
import { readTemplate, withDatabaseVariable } from '../common/files.js';
import { unitName, renderPurgeUnits } from '../common/units.js';
import { withFileNames } from './javascript/convert.js';
import { outboxLanguage } from '../common/language.js';
import { relayCommand } from './relay-command.js';
import { packageOf } from './relay-entry.js';

const units = [
  'outbox-relay.service',
  'outbox-relay.supervisord.conf',
  'outbox-relay.yaml',
  'outbox-relay.alerts.yaml',
  'outbox-relay.dashboard.json',
] as const;

/** Units for systemd, supervisord and Kubernetes, alert rules and a dashboard for Grafana in the service's `deploy` directory. */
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
  ];
}

/** Alert rules over the metrics that a service with recovery exports itself, so they need no relay. */
export function renderRecoveryAlerts(service: ServiceConfig): NewFile {
  const rules = readTemplate('deploy/outbox-recovery.alerts.yaml') + readTemplate('deploy/outbox-scopes.alerts.yaml');
  return {
    file: joinPath(service.root, 'deploy', 'outbox-recovery.alerts.yaml'),
    content: rules.replaceAll('example-service', unitName(service.name)),
  };
}

function purgeScript(workspace: Workspace, service: ServiceConfig, relay: readonly string[]): string {
  const template = readTemplate('deploy/outbox-purge.sh');
  return withDatabaseVariable(template, service)
    .replace('example-home', path.posix.relative(joinPath(service.root, 'deploy'), packageOf(workspace, service)))
    .replaceAll('example-relay', () => relay.map(shellWord).join(' '))
    .replaceAll('example-name', () => shellWord(service.name));
}
