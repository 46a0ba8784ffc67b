import { ormRewriters } from '../../adapters/orms.js';
import type { Config, ServiceConfig } from '../../core/config.js';
import { isForOutbox } from '../../core/finding.js';
import type { ScanResult } from '../../core/report.js';
import { generatedFile } from '../../workspace/generated.js';
import { findWrappedOrm } from '../../workspace/handles.js';
import { completeServices, ormsOf, serviceOf } from '../../workspace/services.js';
import type { Workspace } from '../../workspace/workspace.js';

/** Whether a service declares several ORMs or drivers or none, and neither the configuration nor generated code says which has the outbox. */
export function hasOpenOrm(workspace: Workspace, config: Pick<Config, 'services'>, service: ServiceConfig): boolean {
  return (
    config.services.length === 0 &&
    workspace.read(generatedFile(service)) === null &&
    ormsOf(workspace, service).length !== 1
  );
}

/** Gives each service with an open choice the ORM or driver through which most of its handlers write. */
export function withWrittenOrms(
  { workspace, config }: { readonly workspace: Workspace; readonly config: Pick<Config, 'services'> },
  services: readonly ServiceConfig[],
  { findings }: ScanResult,
): readonly ServiceConfig[] {
  return services.map((service) => {
    if (!hasOpenOrm(workspace, config, service)) return service;
    const own = findings.filter((each) => isForOutbox(each) && serviceOf(services, each.handler.file) === service);
    const countHandlers = (orm: ServiceConfig['orm']): number => {
      const modules = ormRewriters.filter(({ id }) => id === orm).flatMap((each) => each.modules);
      const names = [orm, ...modules].map((name) => name?.replace(/2$/, ''));
      const writing = own.filter(({ writes }) => writes.some((write) => names.includes(write.orm)));
      return new Set(writing.map(({ handler }) => `${handler.file}:${handler.line}`)).size;
    };
    // A service may get its ORM from a package that is not in the project.
    const declared = ormsOf(workspace, service);
    const orm = (declared.length > 0 ? declared : ormRewriters.map(({ id }) => id)).reduce(
      (best, each) => (countHandlers(each) > countHandlers(best) ? each : best),
      service.orm ?? (own.length > 0 ? findWrappedOrm(workspace, service.root) : null),
    );
    const { name, root } = service;
    return orm === service.orm ? service : (completeServices(workspace, [{ name, root, orm }])[0] ?? service);
  });
}
