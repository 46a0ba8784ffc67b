import path from 'node:path';
import type { ServiceConfig } from '../../core/config.js';
import type { NewFile } from '../../core/outcome.js';
import { joinPath } from '../../workspace/paths.js';
import { filesIn, type Workspace } from '../../workspace/workspace.js';
import { readTemplate } from '../code/files.js';
import { outboxNamespace } from './application.js';
import { withRuntimeNames } from './split.js';

/** A configuration file that registers the generated services. */
export interface WiringFile {
  readonly file: string;
  /** The id of the service to autowire as the entity manager; null if the project has set that up. */
  readonly entityManager: string | null;
}

/** Returns config/packages/outbox.yaml, or outbox.php for a project without YAML, which may lack the Yaml component. */
export function usualWiring(workspace: Workspace, { root }: ServiceConfig): WiringFile {
  const folder = joinPath(root, 'config/packages');
  return {
    file: joinPath(folder, usesPhpConfig(workspace, folder) ? 'outbox.php' : 'outbox.yaml'),
    entityManager: null,
  };
}

export function renderWiring(
  workspace: Workspace,
  service: ServiceConfig,
  { file, entityManager }: WiringFile,
): NewFile {
  const folder = path.posix.dirname(file);
  const namespace = outboxNamespace(workspace, service) ?? 'App\\Outbox';
  const resource = `${path.posix.relative(folder, service.outbox)}/`;
  if (!file.endsWith('.php')) {
    const content = readWiring(service, 'symfony/outbox.yaml')
      .replaceAll('App\\Outbox', () => namespace)
      .replaceAll('../../src/Outbox/', () => resource.replaceAll("'", "''"));
    const alias = entityManager === null ? '' : `    Doctrine\\ORM\\EntityManagerInterface: '@${entityManager}'\n`;
    return { file, content: content + alias };
  }
  const content = readWiring(service, 'symfony/outbox.config.php')
    .replaceAll('use App\\Outbox', () => `use ${namespace}`)
    .replace('App\\\\Outbox', () => namespace.replaceAll('\\', '\\\\'))
    .replaceAll('../../src/Outbox/', () => resource.replaceAll("'", "\\'"));
  const alias =
    entityManager === null
      ? ''
      : `    $services->alias(Doctrine\\ORM\\EntityManagerInterface::class, '${entityManager}');\n`;
  return { file, content: content.replace(/^\};$/m, (end) => alias + end) };
}

function readWiring({ runtime }: ServiceConfig, template: string): string {
  const text = readTemplate(template);
  return runtime === undefined ? text : withRuntimeNames(text).replace('/Testing/', '/Runtime/Testing/');
}

function usesPhpConfig(workspace: Workspace, folder: string): boolean {
  const files = filesIn(workspace, folder);
  if (files.includes(joinPath(folder, 'outbox.php'))) return true;
  return files.some((file) => file.endsWith('.php')) && !files.some((file) => /\.ya?ml$/.test(file));
}
