import path from 'node:path';
import type { ServiceConfig } from '../../core/config.js';
import type { NewFile } from '../../core/outcome.js';
import { joinPath } from '../../workspace/paths.js';
import { filesIn, type Workspace } from '../../workspace/workspace.js';
import { readTemplate } from '../common/files.js';
import { outboxNamespace } from '../common/php-application.js';
import { mustReplace } from '../common/php-sources.js';
import type { WiringFile } from '../common/php-target.js';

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
  const isPhp = file.endsWith('.php');
  let text = readTemplate(`symfony/bundle.${isPhp ? 'config.php' : 'yaml'}`);
  text = mustReplace(text, 'App\\Outbox', namespace);
  text = mustReplace(text, '../../src/Outbox/', resource.replaceAll("'", isPhp ? "\\'" : "''"));
  if (isPhp) text = mustReplace(text, 'App\\\\Outbox', namespace.replaceAll('\\', '\\\\'));
  if (entityManager === null) return { file, content: text };
  const type = 'Doctrine\\ORM\\EntityManagerInterface';
  const content = isPhp
    ? mustReplace(text, /^\};$/m, `    $services->alias(${type}::class, '${entityManager}');\n};`)
    : `${text}    ${type}: '@${entityManager}'\n`;
  return { file, content };
}

function usesPhpConfig(workspace: Workspace, folder: string): boolean {
  const files = filesIn(workspace, folder);
  if (files.includes(joinPath(folder, 'outbox.php'))) return true;
  return files.some((file) => file.endsWith('.php')) && !files.some((file) => /\.ya?ml$/.test(file));
}
