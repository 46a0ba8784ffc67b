import type { ServiceConfig } from '../core/config.js';
import type { NewFile } from '../core/outcome.js';
import { joinPath } from '../workspace/paths.js';
import type { Workspace } from '../workspace/workspace.js';
import { readTemplate, withDatabaseVariable } from './files.js';
import { withFileNames } from './javascript/convert.js';
import { outboxLanguage } from './language.js';
import { relayEntry } from './relay-entry.js';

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
  const entry = relayEntry(workspace, service);
  const scopeAlerts = readTemplate('deploy/outbox-scopes.alerts.yaml');
  const fill = (text: string): string =>
    withDatabaseVariable(withFileNames(text, { language }), service)
      .replaceAll('example-service', unitName(service.name))
      .replaceAll('dist/outbox/relay/main.js', () => entry);
  return [
    ...units.map((unit) => ({
      file: joinPath(service.root, 'deploy', unit),
      content: fill(readTemplate(`deploy/${unit}`) + (unit.endsWith('.alerts.yaml') ? scopeAlerts : '')),
    })),
    { file: joinPath(service.outbox, 'README.md'), content: fill(readTemplate('outbox/README.md')) },
  ];
}

/** The name of a service as units and labels may have it. */
export function unitName(name: string): string {
  const kebab = name
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
    .replaceAll(/^[^a-z]+|-+$/g, '');
  return kebab.slice(0, longestName).replace(/-+$/, '') || 'service';
}
