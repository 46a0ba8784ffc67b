// Nobody can install a published package's dependency on a tarball from a registry, so it has to carry the runtime itself.
// npm and pnpm take it from the bundled dependency, and Yarn from the tarball beside the manifest.
import { editJson, manifestIn, toObject, toStrings } from '../../workspace/json.js';
import { joinPath } from '../../workspace/paths.js';
import type { Change } from '../../workspace/sink.js';
import type { Workspace } from '../../workspace/workspace.js';
import { unignore } from './tarball.js';
import { tarballName } from '../../workspace/runtime-package.js';

/** Returns the edits after which the package in `home` is packed with the runtime of this name. */
export function planBundling(workspace: Workspace, home: string, name: string): Change[] {
  const file = joinPath(home, 'package.json');
  const manifest = manifestIn(workspace, home);
  const before = workspace.read(file) ?? '{}';
  let after = before;
  const key = 'bundledDependencies' in manifest ? 'bundledDependencies' : 'bundleDependencies';
  const bundled = toStrings(manifest[key]);
  if (manifest[key] !== true && !bundled.includes(name)) after = editJson(after, [key], [...bundled, name]);
  const tarballs = tarballName(name).replace(/[\d.]+(?=\.tgz$)/, '*');
  const files = toStrings(manifest['files']);
  if ('files' in manifest && !files.includes(tarballs)) after = editJson(after, ['files'], [...files, tarballs]);
  const step = `node -r ${name}/prepack -e 0`;
  const steps = toStrings([toObject(manifest['scripts'])['prepack']]);
  if (!steps.some((each) => each.includes(step)))
    after = editJson(after, ['scripts', 'prepack'], [...steps, step].join(' && '));
  return [{ file, before, after }, ...unignore(workspace, joinPath(home, '.npmignore'), tarballs)];
}
