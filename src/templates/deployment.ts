import path from 'node:path';
import type { ServiceConfig } from '../core/config.js';
import type { NewFile } from '../core/outcome.js';
import { parseLooseJson, toObject, toStrings } from '../workspace/json.js';
import { joinPath } from '../workspace/paths.js';
import type { Workspace } from '../workspace/workspace.js';
import { codeStyleOf, compilerOptionsOf } from './code-style.js';
import { readTemplate, withDatabaseVariable } from './files.js';
import { withFileNames } from './javascript/convert.js';
import { extensionOf, outboxLanguage } from './language.js';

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
  const entry =
    language === 'ts' && !runsUncompiled(workspace, service)
      ? compiledEntry(workspace, service)
      : path.posix.relative(service.root, joinPath(service.outbox, `relay/main${extensionOf(language)}`));
  const fill = (text: string): string =>
    withDatabaseVariable(withFileNames(text, { language }), service)
      .replaceAll('example-service', unitName(service.name))
      .replaceAll('dist/outbox/relay/main.js', () => entry);
  return [
    ...units.map((unit) => ({
      file: joinPath(service.root, 'deploy', unit),
      content: fill(readTemplate(`deploy/${unit}`)),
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

/** The compiler emits nothing for `.ts` imports unless it is told to rewrite them. */
function runsUncompiled(workspace: Workspace, service: ServiceConfig): boolean {
  return (
    codeStyleOf(workspace, service).importExtension === '.ts' &&
    compilerOptionsOf(workspace, service.root)['rewriteRelativeImportExtensions'] !== true
  );
}

/** Where the compiler puts the relay's entry, relative to the service. */
function compiledEntry(workspace: Workspace, service: ServiceConfig): string {
  const text = workspace.read(joinPath(service.root, 'tsconfig.json')) ?? workspace.read('tsconfig.json') ?? '';
  const { compilerOptions, include } = toObject(parseLooseJson(text));
  const { outDir, rootDir } = toObject(compilerOptions);
  const inService = path.posix.relative(service.root, service.outbox);
  // Without a rootDir, the output begins at the folder that all sources have in common.
  const folders = new Set(toStrings(include).map((pattern) => joinPath(pattern).split('/')[0]));
  const [own = '.', ...below] = inService.split('/');
  const source = typeof rootDir === 'string' ? joinPath(rootDir) : folders.size > 1 || below.length === 0 ? '.' : own;
  const inside = path.posix.relative(source, inService);
  return joinPath(
    typeof outDir === 'string' ? outDir : 'dist',
    inside.startsWith('..') ? inService : inside,
    'relay/main.js',
  );
}
