import type { ServiceConfig } from '../../../core/config.js';
import { serviceOf } from '../../../workspace/services.js';
import type { Code } from './code.js';
import { oncePerService, sourcesOf } from './sources.js';
import { isInFolder } from '../../../workspace/paths.js';

/** Returns the other services with the same ORM. */
export function peersOf(code: Code): readonly Code[] {
  const { service, services } = code.context;
  return services
    .filter(({ root, orm, outbox }) => root !== service.root && outbox !== service.outbox && orm === service.orm)
    .map((peer) => code.withLibraries(peer));
}

export function loads(code: Code, { root }: ServiceConfig): boolean {
  return sourcesOf(code.withLibraries()).some(
    ({ file }) => isInFolder(file, root) && serviceOf(code.context.services, file)?.root === root,
  );
}

/** Returns the services that import this one. */
export const findImportingServices = oncePerService((code, _: null) =>
  peersOf(code).filter((peer) => loads(peer, code.context.service)),
);
