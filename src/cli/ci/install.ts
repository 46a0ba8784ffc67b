import type { Reason } from '../../core/outcome.js';
import { readBytes } from '../../workspace/folder.js';
import { parseLooseJson, toObject } from '../../workspace/json.js';
import { findPackageManager, yarnMajor, type PackageManager } from '../../workspace/package-manager.js';
import { readCheckout, type Checkout } from './checkout.js';

/** How a CI job gets outboxify and the project's dependencies. */
export interface Installation {
  /** The commit that the job builds outside the project. Null: the job runs the project's own copy. */
  readonly checkout: Checkout | null;
  /** Shell command that installs the dependencies from the lockfile, dev dependencies included. Null: there is nothing to install. */
  readonly command: string | null;
  /** The same with the packages' install scripts, which tests may need. */
  readonly withScripts: string | null;
  /** What the user has to change before the job can pass. */
  readonly warnings: readonly Reason[];
}

/** The jobs run the installed file itself, so that no package manager can look the name up. */
export function toolCommand(checkout: Checkout | null, folder: string): string {
  return checkout === null ? 'node_modules/.bin/outboxify' : `node "${folder}/bin/outboxify.js"`;
}

/** Shell lines that stop the job with an explanation, before a package manager fails without one. */
export const dependencyGuard: readonly string[] = [
  `if ! grep -qs '"outboxify" *:' package.json; then`,
  '  echo "outboxify is not a dependency in package.json. Add its tarball as a dev dependency and commit the lockfile." >&2',
  '  exit 2',
  'fi',
];

/** Reads the package manager and the source of outboxify from the project's manifest and lockfile. */
export function readInstallation(root: string): Installation {
  // A lockfile may exceed the workspace's size limit.
  const read = (file: string): string | null => readBytes(root, file)?.toString() ?? null;
  const manifestText = read('package.json');
  const manifest = toObject(parseLooseJson(manifestText ?? '{}'));
  const manager = findPackageManager(read);
  const lock = read(manager.lockfile);
  const source = ['devDependencies', 'dependencies', 'optionalDependencies']
    .map((field) => toObject(manifest[field])['outboxify'])
    .find((value): value is string => typeof value === 'string');
  // A tarball is built already. Without scripts, no code of the dependencies runs in the job.
  const needsBuild = source !== undefined && !/\.(?:tgz|tar\.gz)$/.test(source) && !isRegistryRange(source);
  const checkout = source === undefined ? readCheckout() : null;
  const allowance = manager.name === 'npm' ? allowSource(source ?? '', { lock, npmrc: read('.npmrc') }) : '';
  const install = (runsScripts: boolean): string | null => {
    if (checkout === null || lock !== null)
      return (
        installCommand(manager, { version: manager.version, lock: lock ?? '', needsBuild: runsScripts }) + allowance
      );
    return manifestText === null
      ? null
      : `npm install --include=dev --no-package-lock${runsScripts ? '' : ' --ignore-scripts'}`;
  };
  return {
    checkout,
    command: install(needsBuild),
    withScripts: install(true),
    warnings: checkout?.warnings ?? findWarnings(manager, { hasManifest: manifestText !== null, source, lock }),
  };
}

/** Says why a job that was written earlier would fail. */
export function jobWarnings(root: string, job: string | null): readonly string[] {
  if (job === null) return [];
  const { checkout, warnings } = readInstallation(root);
  const messages = warnings.map(({ message }) => message);
  if (!job.includes(toolCommand(null, ''))) return checkout !== null && job.includes(checkout.commit) ? messages : [];
  return checkout === null
    ? messages
    : ["The job will fail: it needs outboxify in package.json. Run 'outboxify ci --write' for a job that does not."];
}

function isRegistryRange(source: string): boolean {
  return !/[:/]/.test(source);
}

/** Returns the flag without which npm 12 fetches nothing from git or from a URL, unless the project has its own setting. */
function allowSource(source: string, { lock, npmrc }: Readonly<Record<'lock' | 'npmrc', string | null>>): string {
  if (isRegistryRange(source) || /^(?:file:|link:|npm:|[.~/])/.test(source)) return '';
  const kind = /^https?:(?!.*\.git(?:#|$))(?!\/\/(?:github\.com|gitlab\.com)\/[^/]+\/[^/]+$)/.test(source)
    ? 'remote'
    : 'git';
  if (new RegExp(`^\\s*allow-${kind}\\s*=`, 'm').test(npmrc ?? '')) return '';
  // Earlier versions allow every source by default, and `root` would make them refuse those of other packages.
  const mayHaveOthers = kind === 'remote' || (lock?.match(/"resolved": "git/g)?.length ?? 0) > 1;
  return ` --allow-${kind}=${mayHaveOthers ? 'all' : 'root'}`;
}

/** pnpm and Yarn come through npx: Corepack is not part of every Node release. */
function installCommand(
  { name }: PackageManager,
  {
    version,
    lock,
    needsBuild,
  }: { readonly version: string | undefined; readonly lock: string; readonly needsBuild: boolean },
): string {
  const scripts = needsBuild ? '' : ' --ignore-scripts';
  if (name === 'npm') return `npm ci --include=dev${scripts}`;
  if (name === 'pnpm')
    return `npx --yes pnpm@${version ?? pnpmMajor(lock)} install --frozen-lockfile --prod=false${scripts}`;
  const yarn = version ?? yarnMajor(lock);
  if (Number.parseInt(yarn, 10) === 1)
    return `npx --yes yarn@${yarn} install --frozen-lockfile --production=false${scripts}`;
  const skipBuild = Number.parseInt(yarn, 10) === 2 ? ' --skip-builds' : ' --mode=skip-build';
  // Plug'n'Play would leave no node_modules/.bin. The linker does not affect the lockfile.
  return `YARN_NODE_LINKER=node-modules npx --yes --package @yarnpkg/cli-dist@${yarn} yarn install --immutable${needsBuild ? '' : skipBuild}`;
}

/** Returns the major version of pnpm that writes this lockfile format. */
function pnpmMajor(lock: string): string {
  const format = /^lockfileVersion: ['"]?(\d+)/m.exec(lock)?.[1];
  if (format === '5') return '7';
  return format === '6' ? '8' : '10';
}

function findWarnings(
  { name, lockfile }: PackageManager,
  {
    hasManifest,
    source,
    lock,
  }: { readonly hasManifest: boolean; readonly source: string | undefined; readonly lock: string | null },
): readonly Reason[] {
  const add = `${name === 'npm' ? 'npm install' : `${name} add`} -D <tarball of outboxify>`;
  const finish = `commit package.json and ${lockfile}, and run 'outboxify ci --write' again`;
  const warning = (code: string, message: string): readonly Reason[] => [{ code, message }];
  if (source === undefined)
    return warning(
      'not-a-dependency',
      `The job will fail: it has nowhere to get outboxify from. This copy is not a git clone with a remote 'origin', and the project does not depend on it. Run 'outboxify ci --write' again with a clone whose origin the runner can read. Or run ${hasManifest ? '' : "'npm init --yes' and "}'${add}', ${finish}.`,
    );
  if (isRegistryRange(source))
    return warning(
      'registry-dependency',
      `package.json takes outboxify '${source}' from a registry, but outboxify is not published on npm: a package of that name there is somebody else's. Unless the registry is your own, run '${add}', ${finish}.`,
    );
  if (lock?.includes('outboxify') !== true)
    return warning(
      'not-in-lockfile',
      `The job will fail: it installs from ${lockfile}, which ${lock === null ? 'does not exist' : 'does not list outboxify'}. Run '${name} install', ${finish}.`,
    );
  if (/^(?:(?:git\+)?file:|link:)?(?:\/|~\/|\.\.\/|[A-Za-z]:[\\/])/.test(source))
    return warning(
      'local-dependency',
      `package.json takes outboxify from '${source}', which is outside the repository, so a CI runner will not find it. Copy the tarball into the repository, install it from there, ${finish}.`,
    );
  return [];
}
