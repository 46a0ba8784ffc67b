import type { ServiceConfig, TablesConfig } from '../../core/config.js';
import type { Workspace } from '../../workspace/workspace.js';

export interface WiringFile {
  readonly file: string;
  /** The id of the service to autowire as the entity manager; null if the project has set that up. */
  readonly entityManager: string | null;
}

/** A Symfony service, and the tables that its code is written for. */
export interface SymfonyTarget {
  readonly workspace: Workspace;
  readonly service: ServiceConfig;
  readonly tables: TablesConfig;
  /** The files in its record of generated code. */
  readonly recorded?: ReadonlyMap<string, string>;
}
