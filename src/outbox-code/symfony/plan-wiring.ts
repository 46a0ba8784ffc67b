import { posix } from 'node:path';
import type { ServiceConfig } from '../../core/config.js';
import { isCoveredBy } from '../../core/glob.js';
import type { Reason } from '../../core/outcome.js';
import { findResources, isForProduction } from '../../frontends/symfony/containers.js';
import { findFiles, globBase, isGlob } from '../../frontends/symfony/glob.js';
import { usualWiring } from './wiring.js';
import { classFile } from '../common/php-layout.js';
import { readGenerated } from '../../workspace/generated.js';
import { joinPath } from '../../workspace/paths.js';
import type { Change } from '../../workspace/sink.js';
import { isBeside, type Workspace } from '../../workspace/workspace.js';
import { addExclusion, addImport } from '../../editing/symfony/config-edits.js';
import { checkKernels, type CheckedKernel } from './kernel-needs.js';
import type { WiringFile } from '../common/php-target.js';
import { findBundleConfigs } from '../common/bundle-config.js';

/** How the generated services get into every kernel that can run them, and stay out of the others. */
export interface WiringPlan {
  readonly kernels: readonly CheckedKernel[];
  /** The generated configuration, whether it exists or not. */
  readonly files: readonly WiringFile[];
  /** Imports and exclusions that the project's own files lack. */
  readonly changes: readonly Change[];
  /** Those that have to be added by hand. */
  readonly problems: readonly Reason[];
}

interface Draft {
  readonly workspace: Workspace;
  readonly service: ServiceConfig;
  readonly kernels: readonly CheckedKernel[];
  readonly files: Map<string, WiringFile>;
  readonly texts: Map<string, string>;
  readonly problems: Set<string>;
}

export function planWiring(workspace: Workspace, service: ServiceConfig): WiringPlan {
  const kernels = checkKernels(workspace, service.root);
  const draft: Draft = { workspace, service, kernels, files: new Map(), texts: new Map(), problems: new Set() };
  keepExisting(draft);
  for (const kernel of kernels) if (kernel.lack === null && !isWired(kernel)) wire(draft, kernel);
  for (const kernel of kernels) if (kernel.lack === null) importIfAssumed(draft, kernel);
  excludeFromResources(draft);
  return {
    kernels,
    files: [...draft.files.values()],
    changes: [...draft.texts].map(([file, after]) => ({ file, before: workspace.read(file), after })),
    problems: [...draft.problems].map((message) => ({ code: 'wire-by-hand', message })),
  };
}

/** A file in `packages` is read by convention, even where no kernel loads that folder. */
function isWired(kernel: CheckedKernel): boolean {
  return kernel.wiringFiles.some((file) => loads(kernel, file) || !/\/packages\/outbox\.\w+$/.test(file));
}

function loads({ patterns }: Pick<CheckedKernel, 'patterns'>, file: string): boolean {
  // A wildcard does not descend into the folders that it matches.
  const isDeeper = (glob: string): boolean =>
    isGlob(glob) && !glob.includes('**') && isCoveredBy(posix.dirname(file), glob);
  return patterns.some((pattern) => isCoveredBy(file, pattern) && !isDeeper(pattern));
}

/** A generated file stays where it is: the project may import it in a way that is not read. */
function keepExisting({ workspace, service, kernels, files }: Draft): void {
  const recorded = [...(readGenerated(workspace, service)?.files.keys() ?? [])]
    .map((name) => joinPath(service.outbox, name))
    .filter((file) => /(?:^|\/)outbox[\w-]*\.(?:ya?ml|php)$/.test(file));
  for (const file of [...recorded, ...findBundleConfigs(workspace, service), usualWiring(workspace, service).file]) {
    if (!/outbox\.senders_locator|stamp_class/.test(workspace.read(file) ?? '')) continue;
    const user = kernels.find(({ wiringFiles }) => wiringFiles.includes(file));
    files.set(file, { file, entityManager: user?.entityManager ?? null });
  }
}

function wire(draft: Draft, kernel: CheckedKernel): void {
  const { workspace, service, files } = draft;
  const { entityManager } = kernel;
  const isDone =
    [...files.keys()].some((file) => loads(kernel, file)) || hostsOf(kernel).some((host) => draft.texts.has(host));
  if (isDone) return;
  const unfit = draft.kernels.filter((other) => other.lack !== null || other.entityManager !== entityManager);
  const fits = (file: string): boolean =>
    !isBeside(file) &&
    !/(?:^|\/)vendor\//.test(file) &&
    !unfit.some((other) => loads(other, file)) &&
    (!files.has(file) || files.get(file)?.entityManager === entityManager);
  const hosts = hostsOf(kernel).filter((host) => !unfit.some((other) => hostsOf(other).includes(host)));
  const file = findLoadedPlaces(kernel).find(fits) ?? importInto(draft, hosts, fits);
  const place = file ?? usualWiring(workspace, service).file;
  const fallback = fits(place) ? place : joinPath(place, '../..', posix.basename(place));
  files.set(fallback, { file: fallback, entityManager });
  if (file === undefined)
    draft.problems.add(
      `No place was found where '${kernel.name}' would load '${fallback}'. Import that file in its configuration.`,
    );
}

/** Imports the configuration by name where a kernel is only assumed to load its folder. Loading it twice is harmless. */
function importIfAssumed(draft: Draft, kernel: CheckedKernel): void {
  const { seen } = kernel;
  const file = [...draft.files.keys()].find((each) => loads(kernel, each));
  if (seen === null || file === undefined || loads(seen, file)) return;
  if (appearsLoaded(draft.workspace, kernel, file)) return;
  const unfit = draft.kernels.filter((other) => other.lack !== null || other.entityManager !== kernel.entityManager);
  const isImported = hostsOf(kernel)
    .filter((host) => !unfit.some((other) => hostsOf(other).includes(host)))
    .some(
      (host) => draft.texts.has(host) || edit(draft, host, (text) => addImport(host, text, relativeTo(host, file))),
    );
  if (!isImported)
    draft.problems.add(
      `What '${kernel.name}' loads is only known at run time. Import '${file}' in its configuration, or the container may not compile.`,
    );
}

/** Code that names the folder `packages` as a whole, or runs Symfony's default, which loads it. */
const LOADS_PACKAGES =
  /\bpackages\}?(?:\/\*|\/?['"])|(?:parent::(?:configureContainer|registerContainerConfiguration)|(?:configureContainer|registerContainerConfiguration)\s+as)\b/;

/** Whether the configuration of an earlier set-up appears to be loaded, so that it needs no further import. */
function appearsLoaded(workspace: Workspace, { kernel }: CheckedKernel, file: string): boolean {
  if (workspace.read(file) === null) return false;
  if (kernel.classFiles.some((each) => LOADS_PACKAGES.test(workspace.read(each) ?? ''))) return true;
  return [...kernel.classFiles, ...findFiles(workspace, `${kernel.configDir}/**/*.{php,xml,yaml,yml}`)].some(
    (each) => each !== file && workspace.read(each)?.includes(posix.basename(file)) === true,
  );
}

/** Returns the new files that a kernel would load as it is, the most conventional first. */
function findLoadedPlaces(kernel: CheckedKernel): readonly string[] {
  const folders = kernel.patterns.map((pattern) => globBase(pattern.replace(/\{(\w+)\}/g, '$1')));
  const rank = (folder: string): number => Number(!folder.endsWith('/packages'));
  return folders
    .filter((folder) => !/\.(?:php|xml|ya?ml)$/.test(folder))
    .sort((a, b) => rank(a) - rank(b))
    .flatMap((folder) => {
      // A project without YAML may lack the Yaml component.
      const beside = kernel.files.filter((file) => posix.dirname(file) === folder);
      const isPhp = beside.length > 0 && beside.every((file) => file.endsWith('.php'));
      return [...(isPhp ? [] : ['yaml', 'yml']), 'php'].map((extension) => joinPath(folder, `outbox.${extension}`));
    })
    .filter((file) => loads(kernel, file));
}

/** Returns the files that could import the configuration for all environments, the best first. */
function hostsOf({ files, seen, kernel }: CheckedKernel): readonly string[] {
  const main = (seen?.files ?? files)
    .filter(
      (file) =>
        /(?:^|\/)(?:services|config)\.\w+$/.test(file) && !isForProduction(file) && !file.includes('/Resources/'),
    )
    .reverse();
  return [...main, ...(kernel.configuringFile === null ? [] : [kernel.configuringFile])];
}

function importInto(draft: Draft, hosts: readonly string[], fits: (file: string) => boolean): string | undefined {
  for (const host of hosts) {
    // Beside a kernel class, a PHP file would be taken for a class.
    const folder =
      draft.kernels.find(({ kernel }) => kernel.configuringFile === host)?.kernel.configDir ?? posix.dirname(host);
    const extension = host.endsWith('.php') ? 'php' : 'yaml';
    const names = ['outbox', `outbox_${posix.parse(host).name.toLowerCase()}`];
    const file = [...draft.files.keys(), ...names.map((name) => joinPath(folder, `${name}.${extension}`))].find(fits);
    if (file !== undefined && edit(draft, host, (text) => addImport(host, text, relativeTo(host, file)))) return file;
  }
  return undefined;
}

/** The last definition of a class wins, and a kernel that registers the classes without their wiring does not compile. */
function excludeFromResources(draft: Draft): void {
  const { outbox } = draft.service;
  const resources = draft.kernels.flatMap((kernel) =>
    findResources(kernel, classFile(draft.service, 'Routes/AnyRoute.php')).filter(
      ({ file, isAutomatic }) => !kernel.wiringFiles.includes(file) && (kernel.lack !== null || !isAutomatic),
    ),
  );
  for (const { file, id } of new Map(resources.map((each) => [`${each.file}:${each.id}`, each])).values()) {
    const path = `${relativeTo(file, outbox)}/`;
    if (!edit(draft, file, (text) => addExclusion(file, text, id, path)))
      draft.problems.add(
        `'${file}' registers the classes in '${outbox}' without what they need. Add '${path}' to the 'exclude' of '${id}'.`,
      );
  }
}

function edit({ workspace, texts }: Draft, file: string, change: (text: string) => string | null): boolean {
  const after = isBeside(file) ? null : change(texts.get(file) ?? workspace.read(file) ?? '');
  if (after !== null) texts.set(file, after);
  return after !== null;
}

function relativeTo(file: string, target: string): string {
  return posix.relative(posix.dirname(file), target);
}
