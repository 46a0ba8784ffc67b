// What the deployment files of Node and Symfony services have in common.
import path from 'node:path';
import { platformOf } from '../../adapters/orms.js';
import type { ServiceConfig } from '../../core/config.js';
import type { NewFile } from '../../core/outcome.js';
import { joinPath } from '../../workspace/paths.js';
import { readTemplate } from './files.js';

/** Kubernetes allows 63 characters, and `-outbox-relay` is added. */
const longestName = 50;

/** Returns the script that purges both tables, and the units that run it daily from `home`, as the relay's do. */
export function renderPurgeUnits({ root, name, orm }: ServiceConfig, script: string, home = root): NewFile[] {
  const scriptPath = path.posix.relative(home, joinPath(root, 'deploy/outbox-purge.sh'));
  // The name of a CronJob may have 52 characters.
  const job = unitName(unitName(name).slice(0, 52 - '-outbox-purge'.length));
  const withUser = (text: string): string =>
    platformOf({ orm }) === 'symfony'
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

/** The name of a service as units and labels may have it. */
export function unitName(name: string): string {
  const kebab = name
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
    .replaceAll(/^[^a-z]+|-+$/g, '');
  return kebab.slice(0, longestName).replace(/-+$/, '') || 'service';
}
