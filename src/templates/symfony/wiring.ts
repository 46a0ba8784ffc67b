import path from 'node:path';
import type { ServiceConfig } from '../../core/config.js';
import type { NewFile } from '../../core/outcome.js';
import { joinPath } from '../../workspace/paths.js';
import { filesIn, type Workspace } from '../../workspace/workspace.js';
import { readTemplate } from '../files.js';
import { outboxNamespace } from './application.js';

/** Returns config/packages/outbox.yaml, or outbox.php for a project without YAML, which may lack the Yaml component. */
export function renderWiring(workspace: Workspace, service: ServiceConfig): NewFile {
  const folder = joinPath(service.root, 'config/packages');
  const namespace = outboxNamespace(workspace, service) ?? 'App\\Outbox';
  const resource = `${path.posix.relative(folder, service.outbox)}/`;
  if (!usesPhpConfig(workspace, folder)) {
    const content = readTemplate('symfony/outbox.yaml')
      .replaceAll('App\\Outbox', () => namespace)
      .replaceAll('../../src/Outbox/', () => resource.replaceAll("'", "''"));
    return { file: joinPath(folder, 'outbox.yaml'), content };
  }
  const content = readTemplate('symfony/outbox.config.php')
    .replaceAll('use App\\Outbox', () => `use ${namespace}`)
    .replace('App\\\\Outbox', () => namespace.replaceAll('\\', '\\\\'))
    .replaceAll('../../src/Outbox/', () => resource.replaceAll("'", "\\'"));
  return { file: joinPath(folder, 'outbox.php'), content };
}

function usesPhpConfig(workspace: Workspace, folder: string): boolean {
  const files = filesIn(workspace, folder);
  if (files.includes(joinPath(folder, 'outbox.php'))) return true;
  return files.some((file) => file.endsWith('.php')) && !files.some((file) => /\.ya?ml$/.test(file));
}
