import { manifestIn, toObject } from './json.js';
import { joinPath } from './paths.js';
import { listRepositoryFiles } from './repository-files.js';
import type { Workspace } from './workspace.js';

const PUBLISH = /\b(?:p?npm|yarn|lerna|changeset)(?: -\S+)*[ -]publish\b/;

/** True for a package that others may install from a registry. Many applications lack `private`, so that alone does not tell. */
export function mayBePublished(workspace: Workspace, home: string): boolean {
  const manifest = manifestIn(workspace, home);
  if (String(manifest['private']) === 'true' || manifest['name'] === undefined) return false;
  const scripts = toObject(manifest['scripts']);
  if (['publishConfig', 'files', 'bin', 'peerDependencies', 'types', 'typings'].some((key) => key in manifest))
    return true;
  if (['prepublish', 'prepublishOnly', 'prepack'].some((key) => key in scripts)) return true;
  const has = (name: string): boolean => workspace.read(joinPath(home, name)) !== null;
  const hasEntry =
    ['main', 'module', 'exports'].some((key) => key in manifest) || ('version' in manifest && has('index.js'));
  const isStarted =
    Object.keys(scripts).some((name) => /^start\b/.test(name)) || ['Dockerfile', 'Containerfile', 'Procfile'].some(has);
  if (hasEntry && !isStarted) return true;
  const jobs = listRepositoryFiles(workspace).filter((file) => /^\.\w.*\.ya?ml$/.test(file));
  const commands = [scripts, manifestIn(workspace, '.')['scripts'], ...jobs.map((file) => workspace.read(file))];
  return commands.some((each) => PUBLISH.test(typeof each === 'string' ? each : JSON.stringify(each ?? '')));
}
