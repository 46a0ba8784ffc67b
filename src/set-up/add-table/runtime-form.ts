import type { ServiceConfig } from '../../core/config.js';
import type { Reason } from '../../core/outcome.js';
import { listCopyNeeds, refuseCopy } from '../../outbox-code/node/copy-limits.js';
import { findOldPlatform } from '../../outbox-code/node/floor.js';
import { hasCodeFor } from '../../outbox-code/node/variants.js';
import { packagePlace, usesPackage } from '../../workspace/runtime-package.js';
import { resolveServices } from '../../workspace/services.js';
import type { Project } from '../project.js';
import { listImages } from '../sharing/build-context.js';
import { onlyWritesManifest } from '../sharing/deploy-scripts.js';
import { findPackageObstacle, planDependency } from '../sharing/runtime-dependency.js';
import { withPlace } from '../sharing/shared-runtime.js';

export interface TakenPackage {
  readonly service: ServiceConfig;
  /** Why a copy would not do, as a clause. */
  readonly cause: string;
}

type Context = Pick<Project, 'workspace' | 'config'>;

/** Returns the service with the package in place of a copy, or null if it has the package or cannot have it. */
export function takePackage(
  { workspace, config }: Context,
  service: ServiceConfig,
  cause: string,
): TakenPackage | null {
  if (!hasCodeFor(service) || usesPackage(service)) return null;
  if (findPackageObstacle(workspace, service, resolveServices(workspace, config)) !== null) return null;
  return { service: withPlace(service, packagePlace), cause };
}

/** Like `takePackage`, where the service's versions or settings rule a copy out. */
export function takePackageIfNeeded(project: Context, service: ServiceConfig): TakenPackage | null {
  const needs = hasCodeFor(service) ? listCopyNeeds(project.workspace, service) : [];
  return needs.length === 0 ? null : takePackage(project, service, `a copy would need ${needs.join(' and ')}`);
}

export interface RuntimeChoice {
  readonly form: 'package' | 'copy';
  /** One line for the user. */
  readonly explanation: string;
}

/** Chooses the package only if every install can be shown to find it. Null without a Node service. */
export function chooseRuntime(workspace: Context['workspace'], all: readonly ServiceConfig[]): RuntimeChoice | null {
  const services = all.filter(hasCodeFor);
  if (services.length === 0) return null;
  const obstacles = services.map((service) => findPackageObstacle(workspace, service, all));
  const able = services.filter((_, index) => obstacles[index] === null);
  if (able.length === 0) return { form: 'copy', explanation: `The runtime comes as a copy: ${obstacles[0] ?? ''}` };
  const asPackage = (cause: string): RuntimeChoice => ({
    form: 'package',
    explanation: `The runtime comes as a package, because ${cause}.`,
  });
  const [first, ...more] = new Set(able.flatMap((service) => listDoubtfulInstalls(workspace, service)));
  if (first === undefined) return asPackage('every install in this repository will find it');
  const needs = able.map((service) => listCopyNeeds(workspace, service));
  if (needs.every((each) => each.length > 0))
    return asPackage(`a copy would need ${[...new Set(needs.flat())].join(' and ')}`);
  const places = `'${first}'${more.length === 0 ? '' : ` and ${more.length} more`}`;
  return {
    form: 'copy',
    explanation: `The runtime comes as a copy, because ${places} may install without a package's tarball.`,
  };
}

/** Where the repository has the images, they show whether anything installs from a package.json that a build writes. */
function listDoubtfulInstalls(workspace: Context['workspace'], service: ServiceConfig): readonly string[] {
  const { homes, unmended = [] } = planDependency(workspace, service);
  const hasImage = homes.some((home) => listImages(workspace, home).length > 0);
  return unmended.filter((file) => !hasImage || !onlyWritesManifest(workspace, file));
}

/** Returns why set-up refuses a service's Node or compiler. */
export function findPlatformRefusals(project: Context, given: ServiceConfig): Reason[] {
  if (!hasCodeFor(given)) return [];
  const old = findOldPlatform(project.workspace, given);
  if (old.length > 0) return old;
  return refuseCopy(project.workspace, takePackageIfNeeded(project, given)?.service ?? given);
}
