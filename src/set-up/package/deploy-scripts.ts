// Finds what installs from a part of the repository, other than a Dockerfile. outboxify cannot mend these.
import path from 'node:path';
import { manifestIn } from '../../workspace/json.js';
import { findInstallFolder } from '../../workspace/package-manager.js';
import { foldersUp, isInFolder, isOfTests, joinPath } from '../../workspace/paths.js';
import { listRepositoryFiles, readRepositoryFile } from '../../workspace/repository-files.js';
import { isBeside, type Workspace } from '../../workspace/workspace.js';
import { isDockerfile } from '../../workspace/dockerfile.js';

const SCRIPT =
  /\.(?:sh|bash|ps1|bat|cmd|mk|ya?ml|toml|tf|nix)$|(?:^|\/)(?:[\w-]+|(?:package|project|workspace|angular|nx)\.json)$/;
const BUILD_CODE =
  /(?:^|\/)(?:(?:gulp|grunt|shipit|fab)file|webpack|rspack|rollup|esbuild|deploy|build|scripts\/|tools\/|infra\/)[^/]*\.(?:[cm]?[jt]s|py|rb)$/i;
const MANIFEST = /\bpackage(?:(?:-lock|\{[^}]*\})?\.json|\*)|\byarn\.lock|\bpnpm-lock\.yaml|(?<![\w/])\*\.json/;
const COPIES =
  /\b(?:[sn]?cp[xy]?|cpSync|mv|rsync|zip|tar|archive|x?copy\w*|put|upload)\b|\b(?:src|source|from|path|include\w*)\s*[:=(]/i;
const LISTS = /^\s*(?:- )?["']?[\w./*-]+(?::\/\S+)?["']?,?\s*$/;
const REPACKAGES = /\bturbo\S* prune\b|\bprune-lockfile\b|AWS::Serverless::Function/;
/** Nx's builds write a package.json into their output. */
const WRITES_MANIFEST = /^(?!\s*\/\/).*generatePackageJson["']?\s*:\s*true/m;
/** These tools install in their own way, or have a lock file that outboxify does not update. */
const OTHER_INSTALLER = /(?:^|\/)(?:serverless\.(?:ya?ml|[jt]s|json)|bun\.lockb?|deno\.lock|rush\.json)$/;
/** The triggers and cache keys of a CI job name manifests without copying them. */
const CI_SETTING = /^( *)(?:on|changes|cache|cache-dependency-path|key):.*(?:\n\1[ -].*|\n(?=\n))*/gm;

/** Returns the files that may install the package in `home` without the rest of its repository. */
export function findPartialInstalls(workspace: Workspace, home: string): string[] {
  const root = findInstallFolder(workspace.root, home);
  return listRepositoryFiles(workspace).filter((file) => {
    const isOuterImage = isBeside(file) && isDockerfile(file);
    if (!isDeployScript(file) && !isOuterImage) return false;
    const text = readScript(workspace, file);
    if (text.includes('outboxify-runtime')) return false;
    // A module of that name need not be the framework's configuration.
    if (/\bserverless\.[jt]s$/.test(file) && !/\bprovider\b|\bfunctions\s*[:,]/.test(text)) return false;
    if (!isOuterImage && !OTHER_INSTALLER.test(file) && !copiesManifest(text) && !WRITES_MANIFEST.test(text))
      return false;
    if (isBeside(file)) return text.includes(path.basename(workspace.root)) || /^(?:\.\.\/)+[^/]+$/.test(file);
    const owner = foldersUp(joinPath(file, '..')).find(
      (each) => workspace.read(joinPath(each, 'package.json')) !== null,
    );
    return owner === undefined || isInFolder(home, owner) || findInstallFolder(workspace.root, owner) === root;
  });
}

/** True for the settings of a build that writes a package.json, and installs nothing itself. */
export function onlyWritesManifest(workspace: Workspace, file: string): boolean {
  const text = isDeployScript(file) ? readScript(workspace, file) : '';
  return WRITES_MANIFEST.test(text) && !OTHER_INSTALLER.test(file) && !copiesManifest(text);
}

export function isDeployScript(file: string): boolean {
  if (isDockerfile(file) || isOfTests(file) || file.endsWith('-lock.yaml')) return false;
  return [SCRIPT, BUILD_CODE, OTHER_INSTALLER].some((name) => name.test(file));
}

function readScript(workspace: Workspace, file: string): string {
  return path.posix.basename(file) === 'package.json'
    ? JSON.stringify(manifestIn(workspace, joinPath(file, '..'))['scripts'] ?? {}, null, 1)
    : readRepositoryFile(workspace, file);
}

function copiesManifest(text: string): boolean {
  return text
    .replaceAll('\r', '')
    .replaceAll('\\\n', ' ')
    .replace(CI_SETTING, '')
    .split('\n')
    .filter((line) => !/^\s*(?:#|\/\/)/.test(line))
    .some((line) => REPACKAGES.test(line) || (MANIFEST.test(line) && (COPIES.test(line) || LISTS.test(line))));
}
